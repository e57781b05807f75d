/** `picket guest import`. The guest is undefined during the copy, so that neither an operator nor a reboot starts it. */
import { basename } from 'node:path';
import { find, renderTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { guestsOf } from '#src/config/guests.ts';
import { diskOf, parseDomain } from '#src/libvirt/domain-xml.ts';
import { hasTag, INCOMPLETE, isIncomplete, OWNED, RESERVED, STARTING } from '../designs/design.ts';
import { defineGuest, type GuestSettings } from '../guest-addition.ts';
import { COMMON, offerCommonCpu, withCpu } from '../guest-cpu.ts';
import { mediaDirectory } from '../guest-media.ts';
import { attachmentsOf, type Inventory, requireAllPools, takeInventory, usersOf } from '../inventory.ts';
import { type Cluster, fail, namesOf } from '../node.ts';
import { applicable, type IfNeeded, type Plan, type Step } from '../plan.ts';
import { planRepetition } from '../repeated-guest.ts';
import { nodesIn, type Placement, placed } from '../scope.ts';
import { type Guest, listGuests } from '../tools/libvirt.ts';
import { derivedUuid, element, parseDefinition, readDefinition, withChild } from './definition.ts';
import { type FirmwareFiles, readFirmwareFiles } from './firmware-files.ts';
import {
  definitionWithPasswords,
  planGuestCopy,
  requireStopped,
  savedDefinition,
  withdrawGuest,
} from './guest-copy.ts';
import { inspectOriginal, isCopied, type OriginalDisk, requireIdle, writeMarks } from './import-disks.ts';
import { type Layout, layoutOf } from './layout.ts';

export type ImportRequest = IfNeeded & GuestSettings & Placement & { readonly cpu?: string };

const archiveOf = (name: string): string => `${mediaDirectory(name)}/before-import`;

/** `source` is the name of a guest in the local libvirt, or the absolute path of a definition. */
export async function planGuestImport(
  cluster: Cluster,
  source: string,
  request: ImportRequest,
): Promise<Plan> {
  const inventory = await takeInventory(cluster);
  const { local, nodes } = inventory;
  const file = source.startsWith('/') ? await readDefinition(local, source) : undefined;
  const name = file === undefined ? source : textAt(file, 'name');
  const [archive, saved] = [archiveOf(name), savedDefinition(archiveOf(name))];
  const defined = inventory.guests.filter((guest) => guest.name === name);
  const originals = defined.filter((guest) => !hasUnfinishedDisk(inventory, guest));
  const managed = guestsOf(inventory.config).get(name);
  const service = managed?.service;
  if (managed !== undefined && originals.length === defined.length) {
    const isOnPool = inventory.disks.some(
      (disk) => hasTag(disk, OWNED) && usersOf(inventory, disk).guests.includes(name),
    );
    if (!isOnPool) requireAllPools(inventory);
    if (isOnPool && request.ifNeeded === true)
      return planRepetition(
        inventory,
        name,
        managed,
        request,
        `Guest ${name} has already been imported`,
        request.cpu === undefined ? [] : ['--cpu'],
      );
    fail(
      `${name} is already in cluster.xml (${service})${isOnPool ? ', and already has disks that Picket created; see picket disk list' : `. To move it to new disks, first shut it down and release it: picket disable ${service} && picket service remove ${service}`}`,
    );
  }
  if (!/^[\w.+@-]{1,64}$/.test(name))
    fail(
      `cluster.xml does not allow the name "${name}". Use at most 64 letters, digits and . _ - + @, and ${file === undefined ? 'rename the guest with virsh domrename' : `change <name> in ${source}`}`,
    );
  if (service === undefined) await requireStopped(nodes, name);
  for (const original of originals) await requireNoMetadata(original);

  const given = file ?? (await definitionOf(inventory, name, originals));
  const drives = find(given, 'devices', 'disk');
  // The output of virt-v2v has no UUID.
  const uuid =
    textAt(given, 'uuid') ||
    derivedUuid([cluster.config.name, name, drives.filter(isCopied).map((disk) => diskOf(disk).source)]);
  const domain = withChild(given, element('uuid', {}, uuid));
  const stranger = defined.find(({ xml }) => parseDomain(xml)?.uuid !== uuid);
  if (stranger !== undefined)
    fail(
      `another guest on ${stranger.node.name} is also named ${name}. Rename it there with virsh domrename${file === undefined ? '' : `, or import that guest with: picket guest import ${name}`}`,
    );
  if (!drives.some(isCopied))
    fail(
      `${name} has no disk on a file or a block device. To keep its present storage, run: picket guest add ${name}`,
    );
  const disks: OriginalDisk[] = [];
  for (const disk of drives.filter(isCopied)) disks.push(await inspectOriginal(inventory, disk));
  const layout = layoutOf(inventory, name, ['import', uuid], disks);
  // A definition with the original disks may have been started since the interrupted command.
  const isDefined = layout.finished.length > 0 && (originals.length === 0 || service !== undefined);
  if (service !== undefined && !isDefined) fail(`${name} is already in cluster.xml (${service})`);
  const stale = discardCopies(inventory, isDefined ? [] : layout.disks);
  const firmware = await readFirmwareFiles(local, domain);
  const marks = await writeMarks(local, disks);

  const hold: Step = {
    text: `Save the definition as ${saved}, and undefine ${name} so that it stays stopped`,
    async run() {
      await saveOriginal(inventory, archive, originals, domain, firmware);
      await withdrawGuest(nodes, name);
    },
    async undo() {
      for (const { node } of originals) {
        const text = await node.text(saved);
        if (text !== undefined) await defineGuest(node, text);
      }
    },
  };
  const verify: Step = {
    text: 'Verify that the originals have not changed',
    commits: true,
    async run() {
      const current = await takeInventory(cluster);
      if (current.guests.some((guest) => guest.name === name))
        fail(`${name} was defined again during the copy, so the copies may be outdated. Leave it stopped`);
      for (const disk of disks) requireIdle(current, disk);
      if ((await writeMarks(local, disks)) !== marks)
        fail(`a disk of ${name} was written during the copy. Stop the program that uses it`);
    },
  };
  const paths = disks.map(({ chain }) => chain[0]).join(', ');
  const left = drives
    .filter((disk) => !isCopied(disk))
    .map(diskOf)
    .filter(({ device, kind }) => device !== 'cdrom' && kind !== 'none');
  const { cpu } = request;
  const { absent = [] } = inventory;
  const settings = placed(inventory, request, layout.disks[0]?.name);
  return planGuestCopy(stale.inventory, {
    verb: 'import',
    domain: cpu === undefined ? domain : await withCpu(local, nodesIn(inventory, settings), domain, cpu),
    layout: isDefined ? layout : { ...layout, finished: [] },
    firmware,
    settings,
    archive,
    remedy: `To change the definition, ${file === undefined && originals.length > 0 ? `run: virsh edit ${name}` : `edit ${file === undefined ? saved : source}`}`,
    beforeCopy: isDefined ? [] : [...stale.steps, hold],
    afterCopy: isDefined ? [] : [verify],
    warnings: applicable([
      file === undefined &&
        originals.length === 0 &&
        `${name} is imported from its saved definition, ${saved}.`,
      ...(cpu === undefined ? offerCommonCpu(domain) : []),
      cpu === COMMON && absent.length > 0 && `The CPU model was selected without ${namesOf(absent)}.`,
      ...left.map(({ target, source: path }) => `Disk ${target} is not copied, and remains on ${path}.`),
      `If the import does not finish, repeat it, or return to the original guest with: virsh define ${saved}`,
    ]),
    notes: [
      `The originals on ${local.name} are unchanged, and no longer used: ${paths}`,
      `To return to them, without the writes since the import, run on ${local.name}: picket guest remove ${name}; virsh define ${saved}`,
    ],
  });
}

function hasUnfinishedDisk({ disks }: Inventory, guest: Guest): boolean {
  return disks.some(
    (disk) =>
      disk.tags.flat().some((tag) => tag.startsWith(RESERVED) || tag.startsWith(STARTING)) &&
      attachmentsOf(guest, disk).length > 0,
  );
}

async function definitionOf(
  { local }: Inventory,
  name: string,
  originals: readonly Guest[],
): Promise<XmlNode> {
  if (originals.some(({ node }) => node.id === local.id))
    return parseDefinition(Buffer.from(await definitionWithPasswords(local, name)), name);
  const [elsewhere] = originals;
  if (elsewhere !== undefined) fail(`${name} is defined on ${elsewhere.node.name}. Run this command there`);
  const saved = savedDefinition(archiveOf(name));
  if ((await local.text(saved)) === undefined)
    fail(
      `guest ${name} is not defined in libvirt; see picket guest list. To import a definition, specify its path`,
    );
  return readDefinition(local, saved);
}

/** Both refer to the original disks, and would be lost when the guest is undefined. */
async function requireNoMetadata({ node, name }: Guest): Promise<void> {
  if ((await listGuests(node, '--all', '--with-managed-save')).includes(name))
    fail(
      `${name} is suspended to disk on ${node.name}, so its disks are inconsistent. Start it, and shut it down`,
    );
  const snapshots = (await node.run(['virsh', 'snapshot-list', '--name', '--domain', name])).match(/.+/g);
  if (snapshots !== null)
    fail(
      `${name} has snapshots, which cannot be imported: ${snapshots.join(', ')}. To keep their data in the original images, save each with virsh snapshot-dumpxml, and run on ${node.name}: virsh snapshot-delete --metadata ${name} SNAPSHOT`,
    );
}

/** The imported guest continues to change the firmware files, so they are saved too. */
async function saveOriginal(
  { local }: Inventory,
  archive: string,
  originals: readonly Guest[],
  domain: XmlNode,
  { nvram, tpm }: FirmwareFiles,
): Promise<void> {
  for (const { node, name } of originals)
    await node.write(savedDefinition(archive), await definitionWithPasswords(node, name), 0o600);
  // The file may be all that remains of libvirt's definition after an interruption.
  if (parseDomain((await local.text(savedDefinition(archive))) ?? '')?.uuid !== textAt(domain, 'uuid'))
    await local.write(savedDefinition(archive), renderTree(domain), 0o600);
  if (nvram !== undefined) await local.write(`${archive}/nvram.fd`, nvram, 0o600);
  for (const [path, data] of tpm) await local.write(`${archive}/${basename(path)}`, data, 0o600);
}

/** The originals may have changed since an interrupted command copied them. Returns the inventory after the steps. */
function discardCopies(
  inventory: Inventory,
  wanted: Layout['disks'],
): { readonly inventory: Inventory; readonly steps: readonly Step[] } {
  const copies = inventory.disks.filter(
    (disk) => !isIncomplete(disk) && wanted.some(({ tag }) => disk.tags.flat().includes(tag)),
  );
  const disks = inventory.disks.map((disk) =>
    copies.includes(disk) ? { ...disk, tags: disk.tags.map((tags) => [...tags, INCOMPLETE]) } : disk,
  );
  const step: Step = {
    text: `Discard the copies of the interrupted import: ${namesOf(copies)}`,
    async run() {
      for (const disk of copies) await disk.setTag(INCOMPLETE, true);
    },
  };
  return { inventory: { ...inventory, disks }, steps: copies.length === 0 ? [] : [step] };
}
