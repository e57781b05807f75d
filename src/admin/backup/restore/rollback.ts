/** The part of a restore that replaces an existing guest. The guest keeps running until the new disks are verified. */

import { moveSavedMemory } from '#src/admin/storage/copies/firmware-files.ts';
import {
  definitionWithPasswords,
  type ExistingService,
  requireStillAbsent,
  requireStopped,
  savedDefinition,
} from '#src/admin/storage/copies/guest-copy.ts';
import type { Disk } from '#src/admin/storage/designs/design.ts';
import type { GuestDisks } from '#src/admin/storage/guest-disks.ts';
import { mediaDirectory } from '#src/admin/storage/guest-media.ts';
import { type Inventory, usersOf } from '#src/admin/storage/inventory.ts';
import { fail, type Node } from '#src/admin/storage/node.ts';
import { applicable, type Step, settled } from '#src/admin/storage/plan.ts';
import { applyEdit, checkEdit, type Edit, shutdownStep } from '#src/admin/storage/services.ts';
import { isBeingCopied } from '#src/admin/storage/snapshot-lock.ts';
import { sameJson } from '#src/base/json.ts';
import { listed } from '#src/conditions/format.ts';
import { addDisk } from '#src/config/edit/add-disk.ts';
import { diskElements } from '#src/config/edit/add-guest.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import { guestsOf } from '#src/config/guests.ts';
import { startOrder } from '#src/config/resources/order.ts';
import {
  type GuestService,
  type Holder,
  heldService,
  holdGuest,
  releaseGuest,
  renewHold,
} from './held-guest.ts';
import { dataDisks } from './present-disks.ts';

const DISK_RESOURCES: readonly string[] = ['drbd', 'clvm', 'lvm'];

/** An interrupted rollback may be continued with another backup, so this copy is outside the backup's archive. */
export function replacedDefinition(guest: string): string {
  return `${mediaDirectory(guest)}/before-restore.xml`;
}

export interface PresentGuest {
  readonly name: string;
  readonly service: GuestService;
  /** Whether an interrupted rollback has taken the guest out of cluster.xml. */
  readonly isHeld: boolean;
  /** The command that has done so. */
  readonly holder?: Holder;
  /** The cluster's definition, if it has one. */
  readonly stored: string | undefined;
}

export async function findPresent(
  { client, config }: Inventory,
  name: string,
  alternative = '',
): Promise<PresentGuest | undefined> {
  const guest = guestsOf(config).get(name);
  const service = config.services.find(({ id }) => id === guest?.service);
  if (service === undefined) {
    const { text } = await client.config.show();
    const held = heldService(text, name);
    const { pid = 0, args = [] } = heldGuests(text).find((one) => one.name === name) ?? {};
    return held && { name, service: held, isHeld: true, holder: { pid, args }, stored: undefined };
  }
  if (guest?.resource.attributes['xmlfile'] || guest?.resource.attributes['path'])
    fail(
      `${name} is defined by a file, which names its present disks. Remove xmlfile and path with picket config edit, or restore a clone with --as${alternative}`,
    );
  const { ok, definition } = await client.guests.definition(name);
  return { name, service, isHeld: false, stored: ok ? definition : undefined };
}

/** Returns the definition whose console passwords a rollback keeps. */
export async function presentDefinition(
  { client, nodes, local }: Inventory,
  { name, isHeld }: Pick<PresentGuest, 'name' | 'isHeld'>,
): Promise<string> {
  if (isHeld) return (await local.text(replacedDefinition(name))) ?? '';
  const texts = await Promise.all(nodes.map((node) => definitionWithPasswords(node, name).catch(() => '')));
  const { ok, definition } = await client.guests.definition(name);
  return texts.find((text) => text.includes(' passwd=')) ?? (ok ? definition : texts.find(Boolean)) ?? '';
}

/** Returns the disk at a path, or at a link that a definition names. */
export function diskAt({ disks, guests, local }: Inventory, source: string): Disk | undefined {
  const image = guests.flatMap((guest) => guest.disks).find(({ paths }) => paths[0] === source)?.image;
  return disks.find((disk) => disk.pathsOn(local).some((path) => path === source || path === image));
}

export function diskNameAt(inventory: Inventory, source: string): string {
  return diskAt(inventory, source)?.name ?? source;
}

/** Returns a node that has the metadata of each snapshot or checkpoint. */
async function metadataOf(
  nodes: readonly Node[],
  guest: string,
  kind: 'snapshot' | 'checkpoint',
): Promise<ReadonlyMap<string, Node>> {
  const found = new Map<string, Node>();
  for (const node of nodes) {
    // The guest may not be defined on this node.
    const { stdout } = await node.attempt(['virsh', `${kind}-list`, '--name', '--domain', guest]);
    for (const name of stdout.match(/.+/g) ?? []) found.set(name, node);
  }
  return found;
}

export function requirePlaceFor({ id, kind }: GuestService, { drbd, volumes }: GuestDisks['service']): void {
  if (kind === 'vm' && diskElements(drbd, volumes).length > 0)
    fail(
      `${id} is a standalone <vm>, so its disks must be on GFS2. Select that with --pool, or put the guest into a <service> with: picket config edit`,
    );
}

/** `kept` has the names of the replaced disks, and `retained` the sources of the others. `args` are those of the `Hold`. */
export async function planRollback(
  inventory: Inventory,
  { name, service, isHeld, holder: earlier, stored }: PresentGuest,
  archive: string,
  {
    force,
    remedy,
    kept,
    retained,
    args,
    shutdown = shutdownStep(inventory, service.id, force),
    afterShutdown = [],
    whileHeld,
  }: {
    readonly force: boolean;
    readonly remedy: string;
    readonly kept: readonly string[];
    readonly retained: readonly string[];
    readonly args: readonly string[];
    readonly shutdown?: Step;
    /** The cluster still has the guest's state during these steps. */
    readonly afterShutdown?: readonly Step[];
    /** The caller makes this change between the hold and the release, so it is checked with them. */
    readonly whileHeld?: Edit;
  },
): Promise<{
  readonly beforeCopy: readonly Step[];
  readonly steps: readonly Step[];
  readonly service: ExistingService;
  readonly warnings: readonly string[];
}> {
  const { client, config, nodes, who } = inventory;
  if (await isBeingCopied(inventory, name, inventory.snapshots.find(({ guest }) => guest === name)?.record))
    fail(
      `the snapshot of ${name} is still being copied. Wait for it, or run: picket guest snapshot ${name} --delete`,
    );
  const { id } = service;
  const resources = config.services.filter((one) => one.id === id).flatMap(startOrder);
  const guest = guestsOf(config).get(name)?.resource;
  const others = resources.filter(({ id: one, type }) => one !== guest?.id && !DISK_RESOURCES.includes(type));
  if (guest?.attributes['snapshot'] && others.some(({ attributes }) => 'mountpoint' in attributes))
    fail(
      `${name} could resume from memory that is saved on a file system of ${id}. Remove its snapshot attribute with picket config edit, and delete any saved memory`,
    );
  const own = inventory.disks.filter(
    (disk) => kept.includes(disk.name) && usersOf(inventory, disk).guests.every((user) => user === name),
  );
  const staying = [...new Set(retained.flatMap((source) => diskAt(inventory, source) ?? []))];
  // The other resources and the retained disks may need a resource, for example for a file system or a volume group.
  const replaced = resources.filter(
    (resource) =>
      DISK_RESOURCES.includes(resource.type) &&
      !staying.some((disk) => disk.isUsedBy(resource)) &&
      ((others.length === 0 && retained.length === 0) || own.some((disk) => disk.isUsedBy(resource))),
  );
  const affected = [...others, ...config.services.filter(({ depend }) => depend.includes(id))];
  // An interrupted rollback to another backup may have taken a retained disk out of the service.
  const missing = staying
    .filter((disk) => isHeld && service.kind !== 'vm' && usersOf(inventory, disk).services.length === 0)
    .flatMap((disk) => diskElements(disk.service.drbd, disk.service.volumes));
  const snapshots = [...(await metadataOf(nodes, name, 'snapshot')).keys()];
  const checkpoints = [...(await metadataOf(nodes, name, 'checkpoint')).keys()];
  const holder = { pid: process.pid, args };
  const hold: Edit = (text) => holdGuest(text, name, replaced, holder);

  function release(disks: Pick<GuestDisks, 'service'>): Edit {
    requirePlaceFor(service, disks.service);
    const { drbd, volumes, depend: storage } = disks.service;
    const elements = [...diskElements(drbd, volumes), ...missing];
    const depend = storage.find(
      (one) => !service.depend.some((had) => had === one || had.startsWith(`${one}@`)),
    );
    return (text) => {
      const released = releaseGuest(text, name);
      return 'problem' in released ? released : addDisk(released.text, name, { elements, depend });
    };
  }

  async function check(definition: string, disks: Pick<GuestDisks, 'service'>): Promise<readonly string[]> {
    const edit = release(disks);
    if (!isHeld) await checkEdit(inventory, hold);
    await checkEdit(inventory, (text) => {
      const held = isHeld ? { text } : hold(text);
      const next = 'problem' in held ? held : (whileHeld?.(held.text) ?? held);
      return 'problem' in next ? next : edit(next.text);
    });
    if (stored === undefined) return [];
    const command = { name, who, text: definition, skipValidate: true, dryRun: true };
    const { ok, code, message, problems } = await client.guests.edit(command);
    // The newest state of the present guest is not required for replacing it.
    if (code === 'AGAIN') return [`The definition was not checked: ${message}`];
    if (ok && (force || problems.length === 0)) return problems;
    const lines = [`cannot restore ${name}:`, ...(problems.length > 0 ? problems : [message])].join('\n  ');
    return fail(`${lines}\n${remedy}${ok ? '. To restore the guest anyway, specify --force' : ''}`);
  }

  const save: Step = {
    text: `Save the present definition as ${savedDefinition(archive)}`,
    commits: true,
    async run() {
      // The guest may have been edited or moved during the copy.
      const { ok, definition } = await client.guests.definition(name);
      const sources = (xml: string): readonly string[] => dataDisks(xml).map(({ source }) => source);
      if (ok && stored !== undefined && !sameJson(sources(definition), sources(stored)))
        fail(
          `the disks of ${name} have changed during the copy, so the plan is outdated. The copied disks are kept`,
        );
      const text = await presentDefinition(inventory, { name, isHeld });
      for (const path of [replacedDefinition(name), savedDefinition(archive)])
        await settled(nodes.map((node) => node.write(path, text, 0o600)));
      for (const [snapshot, source] of await metadataOf(nodes, name, 'snapshot')) {
        const xml = await source.run([
          'virsh',
          'snapshot-dumpxml',
          '--security-info',
          '--domain',
          name,
          '--snapshotname',
          snapshot,
        ]);
        const path = `${archive}/snapshot-${snapshot.replaceAll('/', '%2F')}.xml`;
        await settled(nodes.map((node) => node.write(path, xml, 0o600)));
      }
    },
  };
  const steps: readonly Step[] = [
    {
      ...shutdown,
      async run(report) {
        await requireStillAbsent(inventory);
        await shutdown.run(report);
      },
    },
    ...afterShutdown,
    {
      text: `Take ${listed([name, ...replaced.map((one) => one.id)])} out of cluster.xml`,
      async run() {
        await requireStopped(nodes, name);
        await moveSavedMemory(nodes, name, guest?.attributes);
        await applyEdit(inventory, `${name} is being restored`, hold);
      },
    },
  ];
  const renew: Step = {
    text: `Record in cluster.xml that this command continues the rollback of ${name}`,
    run: () => applyEdit(inventory, `${name} is being restored`, (text) => renewHold(text, name, holder)),
  };
  return {
    beforeCopy: isHeld && !sameJson(earlier, holder) ? [renew] : [],
    steps: [save, ...(isHeld ? [] : steps)],
    service: { id, check, add: (disks) => applyEdit(inventory, `${name} was restored`, release(disks)) },
    warnings: applicable([
      snapshots.length > 0 &&
        `The snapshots of ${name} are removed from libvirt: ${listed(snapshots)}. Their data stays in the present images, and their metadata is saved in ${archive}.`,
      checkpoints.length > 0 &&
        `The checkpoints of ${name} are removed from libvirt: ${listed(checkpoints)}. A program that uses them for incremental backups must make a full backup next.`,
      affected.length > 0 &&
        `${listed(affected.map((one) => one.id))} may stop while ${id} is down, and will not be restored.`,
    ]),
  };
}

/** A rollback stays in the pool of the present disks. */
export function poolOf({ disks, pools }: Inventory, [first]: readonly string[]): string | undefined {
  return pools.find((pool) => disks.some((disk) => disk.name === first && disk.pool === pool.name))?.name;
}
