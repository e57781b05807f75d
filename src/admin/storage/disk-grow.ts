/** `picket disk grow`. Nothing is ever shrunk, so a volume that was extended before a failure keeps its unused space. */
import { guestsOf } from '#src/config/guests.ts';
import { sharedResources } from './designs/design.ts';
import { requireComplete } from './disk-create.ts';
import { attachmentsOf, namesake, requireDisk, takeInventory, usageText } from './inventory.ts';
import { type Cluster, fail, type Node } from './node.ts';
import { type Plan, success } from './plan.ts';
import { runningOn } from './tools/libvirt.ts';
import { MIB, sizeText } from './values.ts';

export interface NewSize {
  readonly bytes: number;
  readonly isRelative: boolean;
}

export async function planDiskGrow(
  cluster: Cluster,
  name: string,
  { bytes, isRelative }: NewSize,
): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const disk = requireDisk(inventory, name);
  requireComplete(disk);
  const shared = sharedResources(inventory).find(disk.isUsedBy);
  if (shared !== undefined)
    fail(
      `${name} holds the shared storage of ${shared.depend}. To grow it, see "Grow shared storage" in docs/shared-storage.md`,
    );
  const usage = usageText(inventory, disk);
  if (name === disk.name && namesake(inventory, disk) !== undefined)
    fail(`disk ${name} was not grown. ${usage} To grow the unused disk, specify it as ${disk.pool}/${name}`);
  const uses = inventory.guests.flatMap((guest) =>
    attachmentsOf(guest, disk).map((attachment) => ({ ...guest, ...attachment })),
  );
  const { services } = await cluster.client.status();
  for (const { name: guest, format } of uses) {
    if (format !== 'raw')
      fail(`${guest} uses ${name} through a ${format} image or snapshot. Only raw disks can be grown`);
    const { state = '' } =
      services.find(({ id }) => id === guestsOf(cluster.config).get(guest)?.service) ?? {};
    if (['starting', 'stopping', 'migrating'].includes(state))
      fail(`${guest} is ${state}. Try again afterward`);
  }
  const running = uses.filter(({ isAttached }) => isAttached);
  // The guest is resized last, so its size is the base that makes a repeated `+10G` finish an interrupted one.
  const current = Math.min(
    disk.size,
    ...(await Promise.all(running.map(({ node, name: guest, target }) => capacity(node, guest, target)))),
  );
  const size = isRelative ? Math.round(current / MIB) * MIB + bytes : bytes;
  // A disk is slightly larger than requested, because volumes consist of whole extents.
  if (size < current * 0.999 - 8 * MIB)
    fail(`disk ${name} has ${sizeText(current)}, and cannot shrink. To add space, prefix the size with +`);
  if (size <= current)
    return {
      steps: [],
      result: success(`Disk ${name} already has ${sizeText(current)}. To add space, prefix the size with +`),
    };
  const resizes = running.map(({ node: host, name: guest, target }) => ({
    text: `Resize ${target} of the running guest ${guest} on ${host.name}`,
    async run() {
      // The guest may have moved during the zeroing. If it has stopped, it sees the new size at its next start.
      const node = (await runningOn(cluster.nodes, guest))[0];
      if (node === undefined) return;
      const actual = await disk.currentSize(node);
      // blockresize would truncate a file to a smaller size.
      if (!(actual >= size)) fail(`${disk.path} has not grown on ${node.name}`);
      await node.run(['virsh', 'blockresize', '--domain', guest, '--path', target, '--size', `${actual}B`]);
    },
  }));
  return {
    steps: [...(await disk.growth(size)), ...resizes],
    warnings: [
      `Disk ${name} will grow from ${sizeText(current)} to ${sizeText(size)}. It cannot shrink again.`,
      usage,
    ],
    result: success(
      `Disk ${name} now has ${sizeText(size)}. Next, grow its partition and file system${uses.length > 0 ? ' inside the guest' : ''}`,
    ),
  };
}

async function capacity(node: Node, guest: string, target: string): Promise<number> {
  const text = await node.run(['virsh', 'domblkinfo', '--domain', guest, '--device', target]);
  return Number(
    /^Capacity:\s+(\d+)/m.exec(text)?.[1] ??
      fail(`cannot parse the output of virsh domblkinfo on ${node.name}`),
  );
}
