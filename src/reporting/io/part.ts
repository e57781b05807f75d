/** The reporting part that detects failed and stalled disk requests of the KVM guests on this node. */
import { type Cancel, type Millis, readTextOrEmpty } from '#src/base/ports.ts';
import { healthRecord } from '#src/cluster/ledger/health-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { storageFaultOf } from '#src/cluster/ledger/storage-records.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { guestsOf } from '#src/config/guests.ts';
import { subscribe } from '#src/libvirt/domain-events.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { IO_ERRORS } from '#src/libvirt/io-errors.ts';
import { type Virsh, virshAt } from '#src/libvirt/virsh.ts';
import { lostAmong } from '#src/membership/ledger.ts';
import { type Part, type PartContext, POLL_MS } from '../part.ts';
import { hasStalledCopy } from '../stalled-copies.ts';
import { advance, faultOf, type History, type Sample } from './history.ts';
import {
  type BusyDevices,
  busyDevices,
  kernelPath,
  type LiveDisk,
  liveDisks,
  type Pending,
  pendingInQueues,
  pendingInThreads,
  pendingInThrottles,
} from './pending.ts';

/** Guests without a sign of trouble are sampled in turn, so the idle cost does not depend on their number. */
const PER_ROUND = 3;
const QUERY_MS: Millis = 3_000;
/** For an empty target, libvirt adds up the statistics of all disks. */
const UNIDENTIFIED = { index: '', target: '', isReadOnly: false };

export function createIoWatch(
  context: PartContext,
  virsh: Virsh = virshAt(context.ports, QEMU_URI, QUERY_MS),
  listen: typeof subscribe = subscribe,
): Part<'io'> {
  if (context.hasLibvirt !== true) return { methods: {} };
  const { self, config, ledger, ports, clock } = context;
  const memo = context.memo<readonly (readonly [string, History])[]>('histories');
  const histories = new Map(memo.get());
  /** The indexes of the disks that have failed since each guest's last sample. */
  const newErrors = new Map<string, Set<string>>();
  /** An unanswered query occupies a worker of libvirt, which a stop may need. These guests get no further one until then. */
  const silentUntil = new Map<string, Millis>();
  const devicePaths = new Map<string, string>();
  /** The in-flight count of each device while its guest had no request. Some drivers leak that count. */
  const leaks = new Map<string, number>();
  let busy: BusyDevices = new Map();
  let stuck: BusyDevices = new Map();
  let turn = 0;
  let unsubscribe: Cancel | undefined;
  let isStopped = false;

  const serviceOf = (guest: string): string => guestsOf(config()).get(guest)?.service ?? '';
  const isHere = (guest: string): boolean => serviceEntry(ledger(), serviceOf(guest))?.owner === self;
  const isStarted = (guest: string): boolean =>
    isHere(guest) && serviceEntry(ledger(), serviceOf(guest))?.state === 'started';

  /** Storage may be suspended until a lost node has been fenced. */
  function isExplained(guest: string): boolean {
    return (
      hasStalledCopy(context, serviceOf(guest)) ||
      lostAmong(config().nodes, ledger()).length > 0 ||
      storageFaultOf(healthRecord(ledger(), self), context.boot, serviceOf(guest)) !== undefined
    );
  }

  /** A standby listens too, because the first write after a failover may fail. */
  function listenIfNeeded(): void {
    if (guestsOf(config()).size === 0) return;
    const ended = (): void => {
      unsubscribe = undefined;
    };
    unsubscribe ??= listen(ports, QEMU_URI, IO_ERRORS, {
      ended,
      unavailable: ended,
      event({ guest, index, isPaused }) {
        // The guest's agent reports a pause.
        if (!isPaused) newErrors.set(guest, (newErrors.get(guest) ?? new Set<string>()).add(index));
      },
    });
  }

  /** For the queries that take libvirt's job lock. */
  function monitorOf(guest: string): Virsh {
    return async (args) => {
      if (!isStarted(guest) || clock.now() < (silentUntil.get(guest) ?? -Infinity))
        return { kind: 'silent', message: 'skipped', missing: false, late: false };
      const answer = await virsh(args);
      if (answer.kind === 'silent') silentUntil.set(guest, clock.now() + 6 * POLL_MS);
      return answer;
    };
  }

  async function pendingInDevices(guest: string, disks: readonly LiveDisk[]): Promise<readonly Pending[]> {
    const found: Pending[] = [];
    for (const disk of disks) {
      if (stuck.size === 0 || disk.blockDevice === undefined) continue;
      const path = devicePaths.get(disk.blockDevice) ?? (await kernelPath(ports.commands, disk.blockDevice));
      devicePaths.set(disk.blockDevice, path);
      const device = stuck.get(path);
      if (device === undefined) continue;
      const queued = disk.queues && (await pendingInQueues(monitorOf(guest), guest, [disk]));
      if (queued === 'unsupported' || queued?.length !== 0)
        found.push({ mark: device.mark, disk: { ...disk, delay: 0 } });
      // A real request may have completed just before the query.
      else if ((await busyDevices(ports.files)).get(path)?.mark === device.mark)
        leaks.set(path, device.count);
    }
    return found;
  }

  async function pendingOf(
    guest: string,
    pid: string,
    disks: readonly LiveDisk[],
  ): Promise<Sample['pending']> {
    const local = [
      ...pendingInThrottles(disks),
      ...(await pendingInDevices(guest, disks)),
      ...(await pendingInThreads(ports.files, pid)),
    ];
    const remote = disks.filter(({ isNetwork, queues }) => isNetwork && queues !== undefined);
    if (local.length + remote.length === 0) return [];
    // A paused guest keeps a failed request in its queue.
    const answer = await virsh(['domstate', guest]);
    if (answer.kind === 'done' && answer.state?.state !== 'running') return [];
    const queued = await pendingInQueues(monitorOf(guest), guest, remote);
    if (queued === 'unsupported') return local;
    return queued === undefined && local.length === 0 ? undefined : [...(queued ?? []), ...local];
  }

  async function failedOf(guest: string, disks: readonly LiveDisk[]): Promise<Sample['failed']> {
    const indexes = newErrors.get(guest);
    newErrors.delete(guest);
    const failed = [];
    for (const disk of [...disks, UNIDENTIFIED]) {
      const isNew = indexes?.has(disk.index) === true;
      if (!isNew && !histories.get(guest)?.errors.some(({ target }) => target === disk.target)) continue;
      const answer = await monitorOf(guest)(['domblkstat', guest, '--device', disk.target]);
      const writes = answer.kind === 'done' ? /wr_req (\d+)/.exec(answer.stdout)?.[1] : undefined;
      failed.push({ disk, isNew, writes: writes === undefined ? undefined : Number(writes) });
    }
    return failed;
  }

  async function sample(guest: string): Promise<void> {
    const pid = (await readTextOrEmpty(ports.files, `/run/libvirt/qemu/${guest}.pid`)).trim();
    const { live, isSilent } = context.state.guests.get(guest) ?? {};
    // The errors are kept until the core has read a guest that has just started.
    if (pid !== '' && (isSilent || live === undefined)) return;
    const disks = pid === '' ? [] : liveDisks(live ?? '');
    const pending = pid === '' ? [] : await pendingOf(guest, pid, disks);
    const failed = await failedOf(guest, disks);
    const history = advance(histories.get(guest), { pid, pending, failed, isExplained: isExplained(guest) });
    if (history === undefined) histories.delete(guest);
    else histories.set(guest, history);
  }

  async function poll(): Promise<void> {
    listenIfNeeded();
    for (const known of [histories, newErrors, silentUntil])
      for (const guest of known.keys()) if (!isHere(guest)) known.delete(guest);
    const guests = [...guestsOf(config()).keys()].filter(isStarted);
    const [before, wasStuck] = [busy, stuck];
    busy = guests.length === 0 ? new Map() : await busyDevices(ports.files);
    for (const [path, count] of leaks) if ((busy.get(path)?.count ?? 0) < count) leaks.delete(path);
    stuck = new Map(
      [...busy].filter(
        ([path, { mark, count }]) => before.get(path)?.mark === mark && count !== leaks.get(path),
      ),
    );
    if (stuck.size === 0) devicePaths.clear();
    // Guests often share their storage.
    const isSuspect =
      [...stuck.keys()].some((path) => !wasStuck.has(path)) ||
      [...histories.values()].some(({ waits }) => waits.some(({ age }) => age > 0));
    turn += PER_ROUND;
    const due = guests.filter(
      (guest, index) =>
        isSuspect ||
        histories.has(guest) ||
        newErrors.has(guest) ||
        (index + turn) % guests.length < PER_ROUND,
    );
    for (const guest of due) if (!isStopped) await sample(guest);
    const lasting = [...histories].filter(([guest, one]) => one.errors.length > 0 || faultOf(guest, one));
    if (lasting.length > 0 || memo.get()?.length) memo.set(lasting);
  }

  return {
    methods: {},
    start: listenIfNeeded,
    poll,
    stop() {
      isStopped = true;
      unsubscribe?.();
    },
    warnings() {
      const faults = [...histories].flatMap(([guest, history]) =>
        isHere(guest) && !isExplained(guest) ? (faultOf(guest, history) ?? []) : [],
      );
      const [limited] = [...histories].flatMap(([guest, { waits }]) =>
        waits.flatMap(({ disk }) =>
          disk?.stallingLimit && disk.delay === 0 ? [[guest, disk.target] as const] : [],
        ),
      );
      const node = context.nodeName(self);
      return faults.length === 0
        ? []
        : [condition('guest.io-fault', { node, faults: faults.toSorted(), limited })];
    },
  };
}
