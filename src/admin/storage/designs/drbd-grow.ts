/** Grows the volumes of a DRBD resource, and then its device. */
import type { Millis } from '#src/base/ports.ts';
import { type Cluster, fail, namesOf } from '../node.ts';
import { onEach, type Step, settled, waitFor } from '../plan.ts';
import {
  copyProblem,
  deviceSize,
  metadataStart,
  readCounters,
  statusOf,
  traitsOf,
  withMetadata,
} from '../tools/drbd.ts';
import type { Volume } from '../tools/lvm.ts';
import { type Extension, planExtension } from '../zeroed-extents.ts';
import { zeroVolume } from '../zeroing.ts';
import {
  backed,
  CONNECT_MS,
  type Copy,
  minorsOf,
  type Resource,
  replicationProblem,
  servicesOf,
  withCurrentStatus,
} from './replicas.ts';

/** A copy whose volume is already large enough has no extension. */
type Side = Copy & { readonly volume: Volume } & Partial<Extension>;

/** The unit of DRBD's bitmap. */
const BLOCK = 4096;
/** The peer first writes its whole bitmap, which is 32 MiB for each TiB. */
const METADATA_MS: Millis = 600_000;
/** A slice of the periodic verification ends within this time, even on a busy disk. */
const SLICE_MS: Millis = 180_000;

const minorOf = (copy: Copy): number => minorsOf(copy)[0] ?? -1;
const sizeOn = (copy: Copy): Promise<number> => deviceSize(copy, minorOf(copy));
const resizeTo = (copy: Copy, size: number): readonly string[] => [
  'drbdsetup',
  'resize',
  String(minorOf(copy)),
  `--size=${size / 512}s`,
];

export async function planGrowth(
  cluster: Cluster,
  resource: Resource,
  size: number,
): Promise<readonly Step[]> {
  const { name, copies, expected } = resource;
  await findSource(cluster, resource);
  const peers = expected - 1;
  const needed = withMetadata(size, peers);
  const sides = await settled(
    backed(copies).map(
      async (copy): Promise<Side> => ({
        ...copy,
        ...(copy.volume.size < needed && (await planExtension(cluster.clock, copy, copy.volume, needed))),
      }),
    ),
  );
  const small = sides.filter(({ extend }) => extend !== undefined);

  async function extend(side: Side): Promise<void> {
    // If the host crashes before the resize, DRBD finds the metadata by the volume's recorded size. A volume that an
    // interrupted command has already extended must keep its record.
    if (side.volume.size <= withMetadata(await sizeOn(side), peers)) await recordSize(side);
    await side.extend?.();
  }

  async function extendAll(): Promise<void> {
    // The zeroing may have taken hours.
    await currentSource(cluster, resource);
    await settled(small.map(extend));
  }

  async function resize(command: (source: Copy) => readonly string[]): Promise<void> {
    const source = await currentSource(cluster, resource);
    await source.run(command(source));
    for (const copy of copies)
      await waitFor(cluster.clock, CONNECT_MS, async () =>
        (await sizeOn(copy)) >= size
          ? undefined
          : `DRBD ${name} has not grown on ${copy.name}; see journalctl -k there`,
      );
  }

  const extension = [
    ...onEach(
      sides.filter(({ zero }) => zero !== undefined),
      `Zero the space to be added to ${name}`,
      async (side, report) => side.zero?.(report),
    ),
    ...(small.length === 0
      ? []
      : [{ text: `Extend the volume of ${name} on ${namesOf(small)}`, run: extendAll }]),
  ];
  // The steps that avoid the resync differ between DRBD 8.4 and 9.
  if (new Set(copies.map(({ drbdVersion }) => drbdVersion)).size > 1)
    return [
      ...extension,
      {
        text: `Resize DRBD ${name}, which cannot migrate or fail over until the added space is resynced`,
        run: () => resize(() => ['drbdadm', 'resize', name]),
      },
    ];
  return [
    ...extension,
    ...metadataRemoval(cluster, resource, sides),
    {
      text: `Resize DRBD ${name} without a resync`,
      // Unlike drbdsetup, drbdadm allows only 5 s for writing the bitmap.
      run: () => resize((source) => ['drbdsetup', 'resize', String(minorOf(source)), '--assume-clean']),
    },
  ];
}

/**
 * The previous metadata differs between the nodes, and lies within the added space. DRBD therefore first moves its
 * metadata while `--size` keeps the device from growing. That limit is lost with `drbdadm adjust` or a reboot of both
 * nodes, after which DRBD grows and resyncs the added space, so the copies never differ unnoticed.
 */
function metadataRemoval(cluster: Cluster, resource: Resource, sides: readonly Side[]): readonly Step[] {
  const { name } = resource;
  let [start, end] = [0, 0];

  async function requireUnchanged(): Promise<void> {
    if (start === 0 || (await settled(sides.map(sizeOn))).some((size) => size !== start))
      fail(`the size of DRBD ${name} changed while this command was running`);
  }

  async function moveInPlace(source: Copy): Promise<void> {
    // The peer follows asynchronously, so only a command on each node proves that its metadata has moved.
    for (const side of sides.toSorted((a, b) => Number(a.id === source.id) - Number(b.id === source.id))) {
      // An outdated size would shrink the device.
      await requireUnchanged();
      await side.run([...resizeTo(side, start), '--assume-clean']);
    }
  }

  async function moveWithOneBlock(source: Copy): Promise<void> {
    await requireUnchanged();
    start += BLOCK;
    await source.run(resizeTo(source, start));
    for (const side of sides)
      await waitFor(cluster.clock, METADATA_MS, async () =>
        (await sizeOn(side)) >= start &&
        (await readCounters(side, name, minorsOf(side))).outOfSync === 0 &&
        copyProblem(await statusOf(side, name)) === undefined
          ? undefined
          : `DRBD ${name} has not moved its metadata on ${side.name}; see journalctl -k there`,
      );
  }

  async function move(): Promise<void> {
    const source = await currentSource(cluster, resource);
    start = await sizeOn(source);
    await (traitsOf(source).movesMetadataInPlace ? moveInPlace(source) : moveWithOneBlock(source));
    await settled(sides.map(recordSize));
    end = Math.min(...(await settled(sides.map((side) => metadataStart(side, side.volume.id)))));
  }

  return [
    { text: `Move the metadata of DRBD ${name} to the end of its volumes`, run: move },
    ...onEach(sides, `Zero the unused space in the volume of ${name}`, async (side, report) => {
      // Only the extents that this command has added are known to be zeroed.
      const limit = side.zero === undefined ? end : Math.min(end, side.volume.size);
      const range = { start, end: limit, report, beforeChunk: requireUnchanged };
      await zeroVolume(cluster.clock, side, side.volume.id, range);
    }),
  ];
}

async function recordSize(copy: Copy): Promise<void> {
  await copy.run(['drbdsetup', 'check-resize', String(minorOf(copy))]);
  await copy.run(['sync', '--file-system', '/var/lib/drbd']);
}

async function currentSource(cluster: Cluster, resource: Resource): Promise<Copy> {
  const copies = await withCurrentStatus(resource.copies, resource.name);
  return findSource(cluster, { ...resource, copies });
}

/** Returns the node that performs the resize, or throws if the resource cannot grow now. */
async function findSource(cluster: Cluster, { name, copies, expected }: Resource): Promise<Copy> {
  const [service] = servicesOf(cluster, name);
  const source = copies.find(({ status }) => status?.role === 'Primary') ?? copies[0];
  const problem = replicationProblem(copies);
  if (problem !== undefined)
    fail(
      `DRBD ${name} is ${problem}. It can grow only while its copies are in sync; ${service === undefined ? `run drbdadm adjust ${name} on each node` : 'see picket status'}`,
    );
  if (
    source === undefined ||
    backed(copies).length !== expected ||
    copies.some(({ parts }) => parts.length !== 1 || parts[0]?.hasExternalMetadata)
  )
    fail(
      `DRBD ${name} does not consist of one logical volume with internal metadata on each node. Grow it manually with drbdadm resize`,
    );
  // After the growth, the next `drbdadm adjust` would shrink the device to that size.
  const limited = copies
    .flatMap(({ definitions }) => definitions)
    .find((one) => one.name === name && one.connections.some((options) => options.has('disk/size')));
  if (limited !== undefined)
    fail(`DRBD ${name} has a fixed size. Remove the option size from ${limited.file} on each node`);
  await waitFor(cluster.clock, SLICE_MS, async () =>
    (await readCounters(source, name, minorsOf(source))).verified === undefined
      ? undefined
      : `DRBD ${name} is being verified. Try again afterward`,
  );
  const promotion = service === undefined ? `drbdadm primary ${name}` : `picket enable ${service.id}`;
  if (!traitsOf(source).growsAsSecondary && source.status?.role !== 'Primary')
    fail(`DRBD 8.4 can grow only while it is Primary. First run: ${promotion}`);
  return source;
}
