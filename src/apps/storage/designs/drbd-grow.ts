/** Grows the volumes of a DRBD resource, and then its device. */
import { type Cluster, fail } from '../node.ts';
import { onEach, type Step, waitFor } from '../plan.ts';
import { deviceSize, readCounters, withMetadata } from '../tools/drbd.ts';
import { groupOn, requireNoSnapshots, requireSpace } from '../tools/lvm.ts';
import {
  backed,
  CONNECT_MS,
  type Copy,
  minorsOf,
  type Resource,
  replicationProblem,
  servicesOf,
} from './replicas.ts';

const minorOf = (copy: Copy): number => minorsOf(copy)[0] ?? -1;

export async function planGrowth(
  cluster: Cluster,
  resource: Resource,
  size: number,
): Promise<readonly Step[]> {
  const { name, copies, expected } = resource;
  const source = await findSource(cluster, resource);
  const peers = expected - 1;
  const needed = withMetadata(size, peers);
  const small = backed(copies).filter(({ volume }) => volume.size < needed);
  for (const copy of small) {
    requireNoSnapshots(copy, copy.volume);
    requireSpace(copy, groupOn(copy, copy.volume.group), needed - copy.volume.size);
  }

  async function resize(): Promise<void> {
    await source.run(['drbdadm', 'resize', name]);
    for (const copy of copies)
      await waitFor(cluster.clock, CONNECT_MS, async () =>
        (await deviceSize(copy, minorOf(copy))) >= size
          ? undefined
          : `DRBD ${name} has not grown on ${copy.name}; see journalctl -k there`,
      );
  }

  return [
    ...onEach(small, `Extend the volume of ${name}`, async (copy) => {
      // If the host crashes before the resize, DRBD finds the metadata by the volume's recorded size. A volume that an
      // interrupted command has already extended must keep its record.
      if (copy.volume.size <= withMetadata(await deviceSize(copy, minorOf(copy)), peers))
        await copy.run(['drbdsetup', 'check-resize', String(minorOf(copy))]);
      await copy.run(['sync', '--file-system', '/var/lib/drbd']);
      await copy.run(['lvm', 'lvextend', '--size', `${needed}b`, copy.volume.id]);
    }),
    {
      text: `Resize DRBD ${name}, which cannot migrate or fail over until the added space is resynced`,
      run: resize,
    },
  ];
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
  if ((await readCounters(source, name, minorsOf(source))).verified !== undefined)
    fail(`DRBD ${name} is being verified. Try again afterward`);
  const promotion = service === undefined ? `drbdadm primary ${name}` : `picket enable ${service.id}`;
  if (source.drbdVersion === 8 && source.status?.role !== 'Primary')
    fail(`DRBD 8.4 can grow only while it is Primary. First run: ${promotion}`);
  return source;
}
