/** Tracks the users of disks on this host: the starts in progress, the started resources, and all guests in libvirt. */
import type { Clock, Millis } from '#src/base/ports.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { type DiskUse, guestDiskUses } from '#src/libvirt/disk-uses.ts';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { type DiskUser, guestOf } from '#src/preflight/disks/conflicts.ts';
import { type ConfiguredUser, isRecordedOn, recordedOn } from './recorded-users.ts';

export interface LocalUsersDeps {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly clock: Pick<Clock, 'now'>;
  readonly ledger: () => Ledger;
  /** Resolves with undefined if this host has no guests. */
  readonly libvirt: () => Promise<Virsh | undefined>;
  /** Reads the headers of a guest's images. Never rejects. */
  readonly dataFiles: (xml: string) => Promise<readonly DiskUse[]>;
}

export interface LocalUsers {
  /** Queries libvirt, unless the last result is younger than `maxAge`. Never rejects. */
  scan(maxAge: Millis): Promise<void>;
  /** Records a start in progress. Once it is admitted, `since` is the time from which it keeps its disks. */
  claim(user: DiskUser, since?: Millis): void;
  /** Since when a start that was recently admitted has kept the disk. Infinity for any other disk. */
  keptSince(source: string): Millis;
  /** Records that the start ends at that time. From then on, libvirt shows whether a guest is running. */
  settle(id: string, at: Millis): void;
  /** Records that a start was refused, or that the user has stopped. */
  release(user: Pick<DiskUser, 'id' | 'service'>, hasStopped?: boolean): void;
  /** Call this when the ledger has changed. */
  follow(): void;
  list(configured: readonly ConfiguredUser[]): readonly DiskUser[];
}

interface Claim {
  /** A released claim has no disks. It overrides the ledger until the service has left this node. */
  readonly user: DiskUser;
  readonly settledAt?: Millis;
}

/** This covers a takeover. A guest may have released a disk at any later time. */
const KEPT_MS: Millis = 20_000;

export function createLocalUsers({ self, clock, ledger, libvirt, dataFiles }: LocalUsersDeps): LocalUsers {
  const claims = new Map<string, Claim>();
  const kept = new Map<string, { readonly id: string; readonly since: Millis }>();
  let running = new Map<string, readonly DiskUse[]>();
  /** The data files by live XML. The headers are read only once, because their storage may hang. */
  let headers = new Map<string, Promise<readonly DiskUse[]>>();
  let lastScan = {
    began: Number.NEGATIVE_INFINITY,
    ended: Number.NEGATIVE_INFINITY,
    ledger: new Map() as Ledger,
  };
  let scanning: Promise<void> | undefined;

  /** If libvirt does not respond, its guests are assumed to keep running. */
  async function scanLibvirt(): Promise<void> {
    const before = { began: clock.now(), ledger: ledger() };
    const virsh = await libvirt();
    const listed = await virsh?.(['list', '--name']);
    if (listed !== undefined && listed.kind !== 'done') return;
    const found = new Map<string, string>();
    for (const guest of guestNames(listed?.stdout ?? '')) {
      const dumped = await virsh?.(['dumpxml', '--domain', guest]);
      if (dumped?.kind === 'silent') return;
      if (dumped?.kind === 'done') found.set(`vm:${guest}`, dumped.stdout);
    }
    headers = new Map([...found.values()].map((xml) => [xml, headers.get(xml) ?? dataFiles(xml)]));
    const uses: typeof running = new Map();
    for (const [id, xml] of found) uses.set(id, [...guestDiskUses(xml), ...((await headers.get(xml)) ?? [])]);
    running = uses;
    lastScan = { ...before, ended: clock.now() };
    prune();
  }

  function prune(): void {
    for (const [id, { user, settledAt }] of claims) {
      if (settledAt === undefined) continue;
      const isOver =
        guestOf(user) !== undefined && user.disks.length > 0
          ? lastScan.began > settledAt
          : !isRecordedOn(ledger(), user.service ?? '', self.id);
      if (isOver) claims.delete(id);
    }
  }

  return {
    async scan(maxAge) {
      if (clock.now() - lastScan.ended < maxAge) return;
      scanning ??= scanLibvirt().finally(() => {
        scanning = undefined;
      });
      await scanning;
    },
    claim(user, since) {
      claims.set(user.id, { user });
      if (since !== undefined) for (const { source } of user.disks) kept.set(source, { id: user.id, since });
    },
    keptSince(source) {
      const { since = -Infinity } = kept.get(source) ?? {};
      return clock.now() - since < KEPT_MS ? since : Infinity;
    },
    settle(id, at) {
      const { user } = claims.get(id) ?? {};
      if (user === undefined) return;
      const stage = guestOf(user) === undefined ? 'running' : 'assumed';
      claims.set(id, { user: { ...user, stage }, settledAt: at });
    },
    release({ id, service }, hasStopped = false) {
      claims.set(id, { user: { id, service, stage: 'assumed', disks: [] }, settledAt: clock.now() });
      if (hasStopped) running.delete(id);
      for (const [source, user] of kept) if (user.id === id) kept.delete(source);
      prune();
    },
    follow: prune,
    list(configured) {
      const services = new Map(configured.map(({ id, service }) => [id, service]));
      const hasMovedAway = (service = ''): boolean =>
        isRecordedOn(lastScan.ledger, service, self.id) && !isRecordedOn(ledger(), service, self.id);
      const guests = [...running]
        .filter(([id]) => !hasMovedAway(services.get(id)))
        .map(
          ([id, disks]): DiskUser => ({
            id,
            service: services.get(id),
            node: self.name,
            stage: 'running',
            disks,
          }),
        );
      // This covers what an earlier daemon has started, and a guest that has arrived since the last scan.
      const recorded = recordedOn(configured, ledger(), self).filter(
        ({ id, service }) =>
          !running.has(id) && !claims.has(id) && serviceEntry(ledger(), service)?.state !== 'starting',
      );
      return [...guests, ...[...claims.values()].map(({ user }) => user), ...recorded];
    },
  };
}
