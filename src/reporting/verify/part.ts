/**
 * The reporting part that compares the DRBD copies every `verify_interval`. DRBD verifies at its resync rate, and lowering that
 * would slow down the next resync. The part therefore verifies short slices, and pauses between them. It also reports the
 * differences that an operator's verification has logged.
 */
import { list } from '#src/api/types/schema.ts';
import { type DrbdResource, errorMessage, type Millis, readTextOrEmpty } from '#src/base/ports.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { inMaintenance } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { parseVerifyLog } from '#src/drbd/verify-log.ts';
import type { Part, PartContext } from '../part.ts';
import { hasStalledCopy } from '../stalled-copies.ts';
import {
  beginHere,
  type Device,
  isAnyVerifying,
  mayHaveMarks,
  ownDevices,
  readKernelLog,
  sizeOf,
  verifySlice,
} from './devices.ts';
import { publishDifferences, reportResolved, storeDifferences } from './differences.ts';
import {
  afterLog,
  afterSlice,
  differsAt,
  isOverdue,
  nextSlice,
  Progress,
  type Slice,
  type SliceResult,
} from './progress.ts';

const PAUSE_MS: Millis = 60_000;
const LIST_MS: Millis = 3_600_000;

export function createVerification(context: PartContext): Part<'verify'> {
  const { verifyPath: path = '', ports, clock, config, ledger, state, log } = context;
  const methods: Part<'verify'>['methods'] = {
    'drbd-differences': ({ resources }, { from }) => storeDifferences(context, from.id, resources),
    'drbd-verify': async ({ minor, ...range }) => ({
      failure: await beginHere(ports, { minor, version: 8 }, range),
    }),
  };
  if (path === '') return { methods };
  let all: readonly Progress[] = [];
  let devices: readonly Device[] = [];
  let listed = { at: -Infinity, digest: '' };
  let wasVerifying = false;
  const loop = createLoop(clock, round, PAUSE_MS);

  async function load(): Promise<void> {
    try {
      const stored: unknown = JSON.parse(await readTextOrEmpty(ports.files, path));
      if (conforms(list(Progress), stored)) all = stored;
    } catch {
      // Without a valid file, every pass starts again.
    }
  }

  function progressOf({ resource, minor }: Pick<Device, 'resource' | 'minor'>): Progress | undefined {
    return all.find((one) => one.resource === resource && one.minor === minor);
  }

  async function store(next: readonly Progress[]): Promise<void> {
    const text = JSON.stringify(next);
    if (text === JSON.stringify(all) || loop.stopped.aborted) return;
    for (const after of next) reportResolved(context, progressOf(after) ?? after, after);
    all = next;
    await ports.files
      .writeDurably(path, new TextEncoder().encode(text))
      .catch((error) =>
        log.warn({ error: errorMessage(error) }, 'cannot store the progress of the DRBD verification'),
      );
  }

  async function listDevices(): Promise<void> {
    if (listed.digest === state.configDigest && clock.now() - listed.at < LIST_MS) return;
    const attempt = { at: clock.now(), digest: state.configDigest };
    const found = await ownDevices(context);
    if (found === undefined) return;
    listed = attempt;
    devices = found;
    await store(
      found.map(({ resource, minor, isPeriodic }) => {
        const { added = clock.wall(), ...rest } = progressOf({ resource, minor }) ?? {
          resource,
          minor,
          tried: 0,
          offset: 0,
        };
        return isPeriodic ? { ...rest, added } : rest;
      }),
    );
  }

  /** Returns whether the kernel log has changed the findings. */
  async function followLog(): Promise<boolean> {
    const before = all;
    if (all.length === 0 || !(all.some(({ suspects }) => suspects?.length) || (await mayHaveMarks(ports))))
      return false;
    const lines = await readKernelLog(ports);
    const peersOf = ({ minor }: Progress): number =>
      devices.find((one) => one.minor === minor)?.peers ?? Infinity;
    await store(all.map((one) => afterLog(one, parseVerifyLog(lines, one.minor), peersOf(one))));
    return all !== before;
  }

  function isClusterBusy(): boolean {
    if (!state.mayAct || state.operations.length > 0 || state.leavers.length > 0 || inMaintenance(ledger()))
      return true;
    // A request that waits for a hung disk can block every other DRBD command.
    if (config().services.some(({ id }) => hasStalledCopy(context, id, ['hung', 'slow']))) return true;
    const backups = context.use('backups', (part) => part.shown().backups);
    if (backups?.guests.some(({ running }) => running !== null)) return true;
    return config().services.some(({ id }) =>
      ['starting', 'stopping', 'migrating'].includes(serviceEntry(ledger(), id)?.state ?? ''),
    );
  }

  function dueSlice(progress: Progress): Slice | undefined {
    return nextSlice(progress, config().verifyInterval ?? Infinity, clock.wall());
  }

  async function compare(device: Device, slice: Slice, size: number): Promise<SliceResult> {
    if (!(size > 0)) return { failure: `cannot read the size of /dev/drbd${device.minor}` };
    // The device may have been replaced by a smaller one.
    return slice.offset < size ? verifySlice(context, device, slice, loop.stopped) : { ranges: [] };
  }

  /** The devices take turns, so that a large one does not delay the others. */
  async function choose(): Promise<Progress | undefined> {
    const due = all.filter((one) => dueSlice(one) !== undefined);
    if (due.length === 0 || isClusterBusy()) return undefined;
    const resources = await context.core.drbdStatus();
    if ('problem' in resources || resources.some(isRecovering)) return undefined;
    return due
      .toSorted((a, b) => a.tried - b.tried)
      .find(({ resource }) => resources.some((one) => one.name === resource && isInSync(one)));
  }

  async function round(): Promise<Millis> {
    await listDevices();
    // The pause lets a guest complete its writes before the recheck.
    const delay = (await followLog()) ? PAUSE_MS : await verifyNext();
    if (!loop.stopped.aborted) await publishDifferences(context, all);
    return delay;
  }

  async function verifyNext(): Promise<Millis> {
    const before = await choose();
    const device = devices.find(({ minor }) => minor === before?.minor);
    const slice = before && dueSlice(before);
    if (before === undefined || device === undefined || slice === undefined) return PAUSE_MS;
    const size = await sizeOf(ports, device);
    // `picket disk verify` needs time to read its result from the kernel log.
    const mustWait = wasVerifying;
    wasVerifying = await isAnyVerifying(context, device);
    if (mustWait || wasVerifying || loop.stopped.aborted) return PAUSE_MS;
    const began = clock.now();
    const result = await compare(device, slice, size);
    const after = afterSlice(before, slice, result, size, clock.wall());
    if (after.passed !== before.passed)
      log.info(
        {},
        `the copies of DRBD ${device.resource} ${after.suspects?.length ? 'differ' : 'are identical'}`,
      );
    await store(all.map((one) => (one === before ? after : one)));
    // A slow slice indicates busy disks.
    return PAUSE_MS * Math.min(10, Math.max(1, Math.round((clock.now() - began) / PAUSE_MS)));
  }

  function warnings(): readonly Condition[] {
    const interval = config().verifyInterval ?? Infinity;
    const differences = all.flatMap((one) => {
      const offset = differsAt(one);
      return offset === undefined ? [] : condition('drbd.copies-differ', { ...one, offset });
    });
    const late = all.filter((one) => isOverdue(one, interval, clock.wall()));
    if (late.length === 0) return differences;
    const resources = [...new Set(late.map(({ resource }) => resource))];
    const error = late.find(({ failure }) => failure !== undefined)?.failure?.cause;
    return [...differences, condition('drbd.verify-overdue', { resources, error })];
  }

  return { methods, start: () => void load().then(loop.start), stop: loop.stop, warnings };
}

function isRecovering({ suspended, connections }: DrbdResource): boolean {
  return suspended.length > 0 || connections.some(({ resyncs = [] }) => resyncs.length > 0);
}

function isInSync({ disks, connections }: DrbdResource): boolean {
  const peers = connections.filter(({ isClient }) => isClient !== true);
  return (
    peers.length > 0 &&
    peers.every(
      ({ state, peerDisks }) =>
        state === 'Connected' && [...disks, ...peerDisks].every((disk) => disk === 'UpToDate'),
    )
  );
}
