/**
 * `picket disk attach` and `picket disk create --attach`. The service gets the disk first, then the stored definition, and
 * the running guest last. The guest can therefore fail over after any step.
 */
import { errorMessage } from '#src/base/ports.ts';
import { find, readTree, renderTree } from '#src/base/xml/tree.ts';
import { withAbsentNodes } from './absent-nodes.ts';
import { type Disk, isIncomplete, RESERVED, tagsWith } from './designs/design.ts';
import { existingDisk, hasSize, newDisk, type PlannedDisk } from './disk-create.ts';
import { planServiceDisk, requireActivatable } from './disk-service.ts';
import { reservationOf } from './guest-disks.ts';
import { diskXml, freeTarget, serialOf } from './guest-drives.ts';
import {
  attachmentsOf,
  choosePool,
  findDisk,
  type Inventory,
  requireAllPools,
  requireDisk,
  requireUnused,
  takeInventory,
} from './inventory.ts';
import {
  checkDefinition,
  type Drive,
  drivesOf,
  findRunning,
  type ManagedGuest,
  requireGuest,
  storeDefinition,
  storedDefinition,
  withDevice,
} from './managed-guest.ts';
import { type Cluster, fail } from './node.ts';
import type { Plan, Step } from './plan.ts';
import type { Placement } from './scope.ts';

type Creation = Pick<Placement, 'pool' | 'link'> & { readonly size: number };

const DEVICE_FILE = '/run/picket-storage.device';

/** With `creation`, the disk is created first. */
export async function planDiskAttach(
  cluster: Cluster,
  name: string,
  guestName: string,
  creation?: Creation,
): Promise<Plan> {
  const guest = await requireGuest(cluster, guestName);
  const inventory = await takeInventory(cluster);
  const found = creation === undefined ? requireDisk(inventory, name) : findDisk(inventory, name);
  const existing = creation !== undefined && found !== undefined && isIncomplete(found) ? undefined : found;
  const disk = await planDisk(inventory, guest, name, existing, creation);
  const sources = [disk.path, ...(existing === undefined ? [] : sourcesOf(inventory, guest, existing))];
  const driveIn = (xml?: string): Drive | undefined =>
    drivesOf(xml).find(({ source }) => sources.includes(source));

  const all = [...drivesOf(guest.stored), ...drivesOf(guest.live)];
  const known = driveIn(guest.stored) ?? driveIn(guest.live);
  const target =
    known === undefined
      ? freeTarget(
          all.map((drive) => drive.target),
          all.find(({ device }) => device === 'disk')?.bus ?? 'virtio',
        )
      : { dev: known.target, bus: known.bus };
  const serial = serialOf(existing?.name ?? name);
  const element = diskXml({ path: disk.path, serial }, target);
  const edit = (xml: string): string => (driveIn(xml) === undefined ? withDevice(xml, element) : xml);
  const isStored = driveIn(guest.stored) !== undefined;
  const planned = driveIn(isStored ? guest.stored : await checkDefinition(cluster, guest, edit));
  const restart = `picket restart ${guest.service.id}`;
  const deferred = (cause: string): string =>
    `${cause}, so ${guest.name} gets the disk at its next start: ${restart}`;
  const isPlugged = driveIn(guest.live) !== undefined;
  const obstacle = isPlugged ? undefined : hotPlugObstacle(planned, guest.live);

  const steps: Step[] = [...disk.steps, ...(await planServiceDisk(cluster, guest, disk))];
  if (!isStored) {
    const text = `Add ${disk.path} to the definition of ${guest.name} as ${target.dev}`;
    steps.push(storeDefinition(cluster, guest.name, text, edit, disk.path));
  }
  if (existing === undefined || tagsWith(existing, RESERVED).length > 0)
    steps.push({
      text: `Mark the disk ${name} as attached`,
      async run() {
        // Only the node that has activated a shared volume can change its tags.
        const current = requireDisk(await takeInventory(cluster), name);
        for (const tag of tagsWith(current, RESERVED)) await current.setTag(tag, false);
      },
    });
  let remaining = obstacle;
  if (!isPlugged && (steps.length > 0 || (guest.live !== undefined && obstacle === undefined)))
    steps.push({
      text: `Hot-plug ${target.dev} if ${guest.name} is running`,
      async run() {
        const running = await findRunning(cluster, guest);
        remaining = undefined;
        if (running === undefined || driveIn(running.live) !== undefined) return;
        // The stored element has an address, which keeps the disk in the same slot after a restart.
        const drive =
          driveIn((await storedDefinition(cluster, guest.name)).definition) ??
          fail(`${disk.path} has been removed from the definition of ${guest.name}`);
        remaining = hotPlugObstacle(drive, running.live);
        if (remaining !== undefined) return;
        await running.node.write(DEVICE_FILE, renderTree(drive.element), 0o600);
        await running.node
          .run(['virsh', 'attach-device', '--live', '--domain', guest.name, '--file', DEVICE_FILE])
          .catch((error: unknown) =>
            fail(`${errorMessage(error)}. The definition has the disk, so ${restart} also attaches it`),
          );
      },
    });
  return withAbsentNodes(cluster, guest.service, `the disk ${name}`, {
    steps,
    warnings: [
      ...(obstacle === undefined ? [] : [deferred(obstacle)]),
      ...(existing !== undefined && creation?.link ? ['--link is not applied to an existing disk.'] : []),
    ],
    result: () => ({
      ok: true,
      message:
        remaining === undefined
          ? `Disk ${name} is ${steps.length === 0 ? 'already ' : ''}attached to ${guest.name} as ${target.dev}`
          : `Disk ${name} is in the definition as ${target.dev}. ${deferred(remaining)}`,
      disk: disk.path,
      target: target.dev,
      needsRestart: remaining !== undefined,
    }),
  });
}

async function planDisk(
  inventory: Inventory,
  guest: ManagedGuest,
  name: string,
  existing: Disk | undefined,
  creation: Creation | undefined,
): Promise<PlannedDisk> {
  if (creation !== undefined) {
    const { size, link } = creation;
    // A repeated command recognizes its disk by this tag, and afterward by the guest's definition.
    const tag = reservationOf([guest.name, size]);
    if (existing === undefined) {
      const own = inventory.disks.find((disk) => usesOf(inventory, guest, disk).length > 0);
      if (creation.pool === undefined) requireAllPools(inventory);
      const pool = inventory.pools.find((one) => one.name === own?.pool && one.design === own.design);
      const nodes = inventory.nodes.filter(({ id }) => guest.nodes.some((node) => node.id === id));
      const chosen =
        creation.pool === undefined && pool !== undefined ? pool : choosePool(inventory, creation.pool);
      return newDisk(inventory, chosen, {
        name,
        size,
        link,
        nodes,
        scope: guest.service,
        tags: [tag],
      });
    }
    const isFinished = usesOf(inventory, guest, existing).length > 0 && hasSize(existing, size);
    const isInPool = (creation.pool ?? existing.pool) === existing.pool;
    if (!isInPool || (!isFinished && !tagsWith(existing, RESERVED).includes(tag)))
      fail(
        `disk ${name} already exists in ${existing.pool}. Choose another name, or attach it with its data: picket disk attach ${name} ${guest.name}`,
      );
  }
  const disk = existing ?? requireDisk(inventory, name);
  const planned = existingDisk(disk);
  requireUnused(inventory, disk, { guest: guest.name, service: guest.service.id });
  requireActivatable(
    inventory,
    guest,
    disk,
    usesOf(inventory, guest, disk).some(({ isAttached }) => isAttached),
  );
  return planned;
}

function usesOf({ guests }: Inventory, { name }: ManagedGuest, disk: Disk): ReturnType<typeof attachmentsOf> {
  return guests.flatMap((guest) => (guest.name === name ? attachmentsOf(guest, disk) : []));
}

/** The sources through which the guest may already use the disk, including links to it and overlays on it. */
function sourcesOf(inventory: Inventory, guest: ManagedGuest, disk: Disk): readonly string[] {
  const drives = usesOf(inventory, guest, disk).flatMap(({ target, isAttached }) =>
    drivesOf(isAttached ? guest.live : guest.stored).filter((drive) => drive.target === target),
  );
  return [...disk.pathsOn(inventory.local), ...drives.map(({ source }) => source)];
}

function hotPlugObstacle(drive: Drive | undefined, live: string | undefined): string | undefined {
  if (drive === undefined || live === undefined) return undefined;
  if (['sata', 'ide'].includes(drive.bus)) return `${drive.bus.toUpperCase()} does not support hot plugging`;
  const { type, bus } = find(drive.element, 'address')[0]?.attributes ?? {};
  // libvirt adds a PCIe root port to the definition if all of them are in use.
  const hasBus = find(readTree(live), 'devices', 'controller').some(
    ({ attributes }) => attributes['type'] === 'pci' && Number(attributes['index']) === Number(bus),
  );
  return type === 'pci' && !hasBus ? 'All PCIe ports are in use' : undefined;
}
