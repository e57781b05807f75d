/**
 * Keeps what the page shows in addition to the status: the active cluster.xml, the DRBD state of all members, and the
 * devices of guests. These queries wait for other nodes, so the status never waits for them.
 */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { activeConfig } from '#src/apps/cli/shared/active-config.ts';
import { sameJson } from '#src/base/json.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import { forEachLimited } from '#src/base/queue.ts';
import { mapTexts, oneLine } from '#src/base/safe-text.ts';
import { memoryText } from '#src/conditions/format.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { GuestDisksView, GuestView } from '#src/views/web/model.ts';
import type { Details } from '#src/views/web/page-view.ts';
import { drbdResourcesOf } from '#src/views/web/storage.ts';

export interface DetailSource {
  readonly current: Details;
  /** Starts an update unless one is in progress. */
  refresh(status: StatusDocument): void;
  /** Rejects with ControlError if picketd does not respond. */
  guest(service: string): Promise<GuestView>;
  /** Rejects with ControlError if picketd does not respond. */
  disks(): Promise<GuestDisksView>;
}

/** The shortest interval between two queries of the same kind, however many browsers are open. */
const REPLICATION_MS: Millis = 2_000;
const GUEST_MS: Millis = 5_000;
const DISKS_MS: Millis = 30_000;
/** How many guests are queried concurrently for the list of all disks. Each query starts programs on the hosts. */
const CONCURRENCY = 3;
/** An older DRBD state is treated as unknown. */
const MAX_AGE_MS: Millis = 15_000;

export function createDetailSource(client: ControlClient, clock: Clock, changed: () => void): DetailSource {
  let current: Details = {};
  let loadedVersion = '';
  let nextUpdate: Millis = 0;
  let updatedAt: Millis = 0;
  const guests = new Map<string, Promise<GuestView>>();

  let disks: { readonly version: string; readonly query: Promise<GuestDisksView> } | undefined;

  const isExpired = (): boolean => clock.now() - updatedAt > MAX_AGE_MS;

  function set(next: Details, isForced = false): void {
    const isNew = next.config !== current.config || !sameJson(next.replication, current.replication);
    current = next;
    if (isNew || isForced) changed();
  }

  async function update({ configVersion, configDigest }: StatusDocument): Promise<void> {
    const version = `${configVersion} ${configDigest}`;
    try {
      if (version !== loadedVersion) {
        set({ ...current, config: await activeConfig(client) });
        loadedVersion = version;
      }
      if (current.config !== undefined && drbdResourcesOf(current.config).size > 0) {
        const replication = await client.replication();
        const wasExpired = isExpired();
        updatedAt = clock.now();
        set({ ...current, replication }, wasExpired);
      }
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      set({ config: current.config });
    }
    nextUpdate = clock.now() + REPLICATION_MS;
  }

  async function queryGuests(names: readonly string[]): Promise<GuestView> {
    const replies = await Promise.all(names.map((name) => client.guests.devices(name)));
    const found = replies.map(
      ({ nodes }) => nodes.find(({ running }) => running) ?? nodes.find(({ disks }) => disks.length > 0),
    );
    const failed = replies
      .flatMap(({ nodes }, index) => (found[index]?.running ? [] : nodes))
      .find(({ problem, absence }) => problem !== '' && absence !== 'not-member');
    const view = {
      addresses: found.flatMap((one) => one?.addresses ?? []),
      disks: names.flatMap((guest, index) =>
        (found[index]?.disks ?? []).map(({ bytes, ...disk }) => ({
          ...disk,
          guest,
          size: bytes === undefined ? '' : memoryText(Math.ceil(bytes / 2 ** 20)),
        })),
      ),
      problem: failed === undefined ? '' : `Cannot query ${failed.node}: ${failed.problem}`,
    };
    return mapTexts(view, oneLine);
  }

  function guest(service: string): Promise<GuestView> {
    const all = [...guestsOf(current.config ?? { services: [] })];
    const names = all.flatMap(([name, one]) => (one.service === service ? name : []));
    const query =
      guests.get(service) ??
      queryGuests(names).finally(() => clock.after(GUEST_MS, () => guests.delete(service)));
    if (names.length > 0) guests.set(service, query);
    return query;
  }

  async function queryDisks(): Promise<GuestDisksView> {
    const all = guestsOf(current.config ?? { services: [] }).values();
    const services: GuestDisksView['services'][number][] = [];
    await forEachLimited(new Set(all.map(({ service }) => service)), CONCURRENCY, async (id) => {
      const { disks: found, problem } = await guest(id);
      services.push({ id, disks: found.filter(({ source }) => source !== ''), problem });
    });
    return { services: services.sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true })) };
  }

  return {
    get current() {
      return isExpired() ? { config: current.config } : current;
    },
    refresh(status) {
      if (clock.now() < nextUpdate) return;
      nextUpdate = Number.POSITIVE_INFINITY;
      void update(status);
    },
    guest,
    disks() {
      if (disks?.version !== loadedVersion) {
        const query = queryDisks().finally(() =>
          clock.after(DISKS_MS, () => {
            if (disks?.query === query) disks = undefined;
          }),
        );
        disks = { version: loadedVersion, query };
      }
      return disks.query;
    },
  };
}
