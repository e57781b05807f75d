/**
 * The reporting part that compares the DRBD copies every `verify_interval`. DRBD verifies at its resync rate, and lowering that
 * would slow down the next resync. The part therefore verifies short slices, and pauses between them.
 */
import { list } from '#src/api/types/schema.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { inMaintenance } from '#src/cluster/ledger/directive-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { drbdResourcesOf } from '#src/config/guests.ts';
import { type DrbdResource, errorMessage, type Millis, readTextOrEmpty } from '#src/host/ports.ts';
import type { Part, PartContext } from '../part.ts';
import { hasStalledCopy } from '../stalled-copies.ts';
import { type Device, isAnyVerifying, ownDevices, sizeOf, verifySlice } from './devices.ts';
import { publishDifferences, reportResolved, storeDifferences } from './differences.ts';
import {
  afterSlice,
  differsAt,
  isOverdue,
  nextSlice,
  Progress,
  resolvedBy,
  type Slice,
  type SliceResult,
} from './progress.ts';

const PAUSE_MS: Millis = 60_000;
const LIST_MS: Millis = 3_600_000;

export function createVerification(context: PartContext): Part<'verify'> {
  const { verifyPath: path = '', drbd, ports, clock, config, ledger, state, log } = context;
  const methods: Part<'verify'>['methods'] = {
    'drbd-differences': ({ resources }, { from }) => storeDifferences(context, from.id, resources),
  };
  if (path === '') return { methods };
  let all: readonly Progress[] = [];
  let devices: readonly Device[] = [];
  let listed = { at: -Infinity, digest: '' };
  const loop = createLoop(clock, round, PAUSE_MS);

  async function load(): Promise<void> {
    try {
      const stored: unknown = JSON.parse(await readTextOrEmpty(ports.files, path));
      if (conforms(list(Progress), stored)) all = stored;
    } catch {
      // Without a valid file, every pass starts again.
    }
  }

  async function store(next: readonly Progress[]): Promise<void> {
    const text = JSON.stringify(next);
    if (text === JSON.stringify(all) || loop.stopped.aborted) return;
    all = next;
    await ports.files
      .writeDurably(path, new TextEncoder().encode(text))
      .catch((error) =>
        log.warn({ error: errorMessage(error) }, 'cannot store the progress of the DRBD verification'),
      );
  }

  async function listDevices(): Promise<void> {
    if (listed.digest === state.configDigest && clock.now() - listed.at < LIST_MS) return;
    listed = { at: clock.now(), digest: state.configDigest };
    const resources = config().verifyInterval === undefined ? [] : drbdResourcesOf(config().services);
    const found = resources.length === 0 ? [] : await ownDevices(context, resources);
    if (found === undefined) return;
    devices = found;
    await store(
      found.map(
        ({ resource, minor }) =>
          all.find((one) => one.resource === resource && one.minor === minor) ?? {
            resource,
            minor,
            added: clock.wall(),
            tried: 0,
            offset: 0,
          },
      ),
    );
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
    return slice.offset < size ? verifySlice(ports, device, slice, loop.stopped) : { ranges: [] };
  }

  /** The devices take turns, so that a large one does not delay the others. */
  async function choose(): Promise<Progress | undefined> {
    const due = all.filter((one) => dueSlice(one) !== undefined);
    if (due.length === 0 || isClusterBusy()) return undefined;
    const resources = (await drbd?.query()) ?? [];
    if ('problem' in resources || resources.some(isRecovering)) return undefined;
    return due
      .toSorted((a, b) => a.tried - b.tried)
      .find(({ resource }) => resources.some((one) => one.name === resource && isInSync(one)));
  }

  async function round(): Promise<Millis> {
    await listDevices();
    const delay = await verifyNext();
    if (!loop.stopped.aborted) await publishDifferences(context, all);
    return delay;
  }

  async function verifyNext(): Promise<Millis> {
    const before = await choose();
    const device = devices.find(({ minor }) => minor === before?.minor);
    const slice = before && dueSlice(before);
    if (before === undefined || device === undefined || slice === undefined) return PAUSE_MS;
    const size = await sizeOf(ports, device);
    if ((await isAnyVerifying(ports, device)) || loop.stopped.aborted) return PAUSE_MS;
    const began = clock.now();
    const result = await compare(device, slice, size);
    const after = afterSlice(before, slice, result, size, clock.wall());
    reportResolved(context, before, resolvedBy(before, slice, result));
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
    const interval = config().verifyInterval;
    if (interval === undefined) return [];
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
