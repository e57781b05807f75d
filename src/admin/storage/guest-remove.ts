/** `picket guest remove`. Disks are deleted last, and only those that the operator has named. */
import { removeService } from '#src/admin/setup/remove-service.ts';
import { guestsOf } from '#src/config/guests.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { diskImages } from '#src/libvirt/disk-images.ts';
import { deletion, deletionWarning, planDiskRemove } from './disk-remove.ts';
import { undefineGuest } from './guest-addition.ts';
import { isMediaCopy, mediaDirectory } from './guest-media.ts';
import {
  attachmentsOf,
  findDisk,
  type Inventory,
  requireAllPools,
  requireDefined,
  requireDisk,
  requireUnused,
  takeInventory,
  usersOf,
} from './inventory.ts';
import { type Cluster, fail, filesAt, namesOf } from './node.ts';
import { type IfNeeded, onEach, type Plan, runAll, type Step, success } from './plan.ts';
import { applyEdit, checkEdit, shutdownStep } from './services.ts';
import { deletionAdvice } from './snapshot-record.ts';
import type { Guest } from './tools/libvirt.ts';

export async function planGuestRemove(
  cluster: Cluster,
  name: string,
  deleteDisks: readonly string[],
  { ifNeeded = false }: IfNeeded = {},
): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const { config, guests, nodes } = inventory;
  const service = guestsOf(config).get(name)?.service;
  requireDefined(inventory, name);
  if (inventory.snapshots.some(({ guest }) => guest === name))
    fail(`${name} has a snapshot, which must be deleted first. ${deletionAdvice(name)}`);
  const defined = guests.filter((guest) => guest.name === name);
  const exists = service !== undefined || defined.length > 0;
  const directory = mediaDirectory(name);
  const saved = `${directory}/definition.xml`;
  // An interrupted removal may already have deleted the guest and some of its disks.
  const doomed = [
    ...new Set(
      deleteDisks.flatMap((disk) =>
        exists ? requireDisk(inventory, disk) : (findDisk(inventory, disk) ?? []),
      ),
    ),
  ];
  if (doomed.length < deleteDisks.length) requireAllPools(inventory);
  if (ifNeeded && !exists && doomed.length === 0)
    return { steps: [], result: success(`There is no guest ${name}`) };
  if (!exists && (doomed.length === 0 || (await filesAt(cluster.local, saved)).length === 0))
    fail(`there is no guest ${name}; see picket guest list`);
  const running = defined.find(({ isRunning }) => isRunning);
  if (running !== undefined && service === undefined)
    fail(`${name} is running on ${running.node.name}, and Picket does not manage it. Shut it down first`);
  const own = inventory.disks.filter((disk) => {
    const users = usersOf(inventory, disk);
    return users.guests.includes(name) || users.services.some((id) => id === service);
  });
  for (const disk of doomed) {
    if (exists && !own.includes(disk)) fail(`${disk.name} is not a disk of ${name}; see picket disk list`);
    requireUnused(inventory, disk, { guest: name, service });
    await deletion(disk);
  }
  const kept = own.filter((disk) => !doomed.includes(disk));
  // A forced power-off loses no writes if every disk of the guest is deleted, including those outside the pools.
  const losesAllDisks = (guest: Guest): boolean => {
    const targets = doomed.flatMap((disk) => attachmentsOf(guest, disk)).map(({ target }) => target);
    return diskImages(guest.xml).every(({ target }) => targets.includes(target));
  };
  const isDeleted = doomed.length > 0 && kept.length === 0 && defined.every(losesAllDisks);
  const inUse = guests.flatMap((guest) =>
    guest.name === name ? [] : guest.disks.flatMap(({ paths }) => paths),
  );
  const xml = (running ?? defined[0])?.xml ?? '';
  const warnings = doomed.map(deletionWarning);
  if (/<tpm\b/.test(xml))
    warnings.push(
      `The TPM of ${name} is kept only on the node that ran it last. To use it again, define the guest there from ${saved}.`,
    );
  const after = {
    ...cluster,
    config: { ...config, services: config.services.filter(({ id }) => id !== service) },
  };
  const steps = [
    ...onEach(exists ? nodes : [], `Save the definition as ${saved}`, (node) =>
      node.write(saved, xml, 0o600),
    ),
    ...(service === undefined ? [] : await serviceRemoval(inventory, service, isDeleted)),
    ...onEach(
      exists ? nodes : [],
      `Undefine ${name} and remove its CD images from ${directory}`,
      async (node) => {
        const files = (await filesAt(node, directory)).map(({ path }) => path);
        await node.run([
          'rm',
          '-f',
          '--',
          ...files.filter((path) => isMediaCopy(path) && !inUse.includes(path)),
        ]);
        await undefineGuest(node, name);
      },
    ),
    ...doomed.map((disk) => ({
      text: `Delete the disk ${disk.name}`,
      run: async () => runAll((await planDiskRemove(after, `${disk.pool}/${disk.name}`)).steps),
    })),
  ];
  const sentences = [
    `Guest ${name} was removed`,
    ...(kept.length === 0 ? [] : [`Its data remains on ${namesOf(kept)}; see picket disk list`]),
    ...[...(inventory.unavailable?.keys() ?? [])].map((pool) => `Any disks that it has in ${pool} remain`),
  ];
  return {
    steps,
    warnings,
    ...(doomed.length > 0 && { destroys: name }),
    result: success(sentences.join('. ')),
  };
}

async function serviceRemoval(inventory: Inventory, id: string, force: boolean): Promise<readonly Step[]> {
  const { config } = inventory;
  const others = config.services
    .filter((one) => one.id === id)
    .flatMap(startOrder)
    .filter(({ type }) => !['drbd', 'clvm', 'lvm'].includes(type));
  if (others.length > 1)
    fail(
      `${id} contains more than one guest and its disks. Take the guest out of it with: picket config edit`,
    );
  const dependent = config.services.find(({ depend }) => depend.includes(id));
  if (dependent !== undefined)
    fail(`${dependent.id} depends on ${id}. Remove the dependency with: picket config edit`);
  const edit = (text: string) => removeService(text, id);
  await checkEdit(inventory, edit);
  return [
    shutdownStep(inventory, id, force),
    { text: `Remove ${id} from cluster.xml`, run: () => applyEdit(inventory, `${id} was removed`, edit) },
  ];
}
