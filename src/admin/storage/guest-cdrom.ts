/** `picket guest cdrom`. Every node has an image before a definition refers to it, and keeps it until none does. */
import { errorMessage } from '#src/base/ports.ts';
import { find, readTree, renderTree } from '#src/base/xml/tree.ts';
import { listed } from '#src/conditions/format.ts';
import { diskOf } from '#src/libvirt/domain-xml.ts';
import { element, withoutChildren } from './copies/definition.ts';
import { cdromXml, freeTarget, type Target } from './guest-drives.ts';
import { copiedMedium, isMediaCopy, mediaDirectory, planMedia, sizeOfFile } from './guest-media.ts';
import {
  checkDefinition,
  drivesOf,
  findRunning,
  type ManagedGuest,
  requireGuest,
  storeDefinition,
  withDevice,
} from './managed-guest.ts';
import { type Cluster, fail, filesAt, type Node, UNLIMITED } from './node.ts';
import { nodesWhere, onEach, type Plan, type Step, settled } from './plan.ts';
import { readGuests } from './tools/libvirt.ts';

export interface CdromRequest {
  /** The target name of the drive, such as `sdb`. */
  readonly drive?: string;
  /** Overrides the guest's lock on the tray. */
  readonly force?: boolean;
  readonly imageCheck?: boolean;
}

/** `image` is a path on the local node. If it is undefined, the CD is ejected. */
export async function planGuestCdrom(
  cluster: Cluster,
  name: string,
  image: string | undefined,
  { drive, force = false, imageCheck = true }: CdromRequest,
): Promise<Plan> {
  const guest = await requireGuest(cluster, name);
  const path = image === undefined ? '' : await copyPath(cluster.local, name, image);
  const target = chooseDrive(guest, path, drive);
  const steps: Step[] = [];
  if (image !== undefined) {
    const lacking = await nodesWhere(guest.nodes, async (node) => (await filesAt(node, path)).length === 0);
    if (lacking.length > 0)
      steps.push(...(await planMedia(lacking, [await copiedMedium(cluster.local, image, path, imageCheck)])));
  }

  const sourceIn = (xml?: string): string | undefined =>
    cdromsOf(xml).find((one) => one.target === target.dev)?.source;
  const differs = (xml?: string): boolean => (sourceIn(xml) ?? '') !== path;
  const change =
    image === undefined ? `Empty the CD drive ${target.dev}` : `Insert the CD into ${target.dev}`;
  if (differs(guest.stored)) {
    const edit = (xml: string): string =>
      sourceIn(xml) === undefined
        ? withDevice(xml, cdromXml(path, target))
        : withMedium(xml, target.dev, path);
    await checkDefinition(cluster, guest, edit);
    steps.push(storeDefinition(cluster, name, `${change} in the definition of ${name}`, edit));
  }

  const lacksDrive = (live?: string): boolean =>
    live !== undefined && differs(live) && sourceIn(live) === undefined;
  const deferred = `A CD drive cannot be hot-plugged, so ${name} gets ${target.dev} at its next start: picket restart ${guest.service.id}`;
  let needsRestart = lacksDrive(guest.live);
  const warnings = needsRestart ? [deferred] : [];
  if (differs(guest.stored) || (guest.live !== undefined && differs(guest.live) && !needsRestart))
    steps.push({
      text: `${change} of ${name} if it is running`,
      commits: true,
      async run() {
        const running = await findRunning(cluster, guest);
        needsRestart = lacksDrive(running?.live);
        if (running === undefined || needsRestart || !differs(running.live)) return;
        const medium = path === '' ? ['--eject'] : ['--update', '--source', path];
        const options = ['--live', '--domain', name, '--path', target.dev, ...(force ? ['--force'] : [])];
        await running.node
          .run(['virsh', 'change-media', ...options, ...medium])
          .catch((error: unknown) =>
            fail(
              `${errorMessage(error)}. If the guest has locked the drive, unmount the CD there, or specify --force`,
            ),
          );
      },
    });
  steps.push(...(await planCleanup(cluster, guest, target.dev, path)));

  const done =
    image === undefined
      ? `There is no CD in ${target.dev} of ${name}`
      : `${image} is in the drive ${target.dev} of ${name}`;
  return {
    steps,
    warnings,
    result: () => ({
      ok: true,
      message: needsRestart ? `The CD is in the definition. ${deferred}` : done,
      target: target.dev,
      image: path || null,
      needsRestart,
    }),
  };
}

function cdromsOf(definition: string | undefined): ReturnType<typeof drivesOf> {
  return drivesOf(definition).filter(({ device }) => device === 'cdrom');
}

/** The name depends on the content, so that a file which a guest reads is never replaced. */
async function copyPath(local: Node, guest: string, image: string): Promise<string> {
  await sizeOfFile(local, image);
  const directory = mediaDirectory(guest);
  const base = image.slice(image.lastIndexOf('/') + 1);
  if (image === `${directory}/${base}` && isMediaCopy(image))
    fail(`${image} is Picket's own copy, which is deleted when it is replaced. Copy it to another directory`);
  const sum = Number.parseInt(await local.run(['cksum', '--', image], UNLIMITED), 10).toString(16);
  const label = base
    .replace(/\.iso$/i, '')
    .replaceAll(/[^\w.-]/g, '_')
    .slice(0, 64);
  return `${directory}/cdrom-${label}-${sum}.iso`;
}

/** The choice considers both definitions, so that a repeated command selects the same drive. */
function chooseDrive({ name, stored, live }: ManagedGuest, path: string, wanted: string | undefined): Target {
  const all = [...cdromsOf(live), ...cdromsOf(stored)];
  const drives = [...Map.groupBy(all, ({ target }) => target)].map(([dev, versions]) => ({
    dev,
    bus: versions[0]?.bus ?? '',
    sources: versions.map(({ source }) => source).filter((source) => source !== ''),
  }));
  const choices = listed(drives.map(({ dev, sources }) => `${dev} (${sources[0] ?? 'empty'})`));
  if (wanted !== undefined)
    return (
      drives.find(({ dev }) => dev === wanted) ??
      fail(
        `${name} has no CD drive ${wanted}${drives.length === 0 ? '. Omit --drive' : `. Its drives are ${choices}`}`,
      )
    );
  // Without its data, cloud-init may treat the next boot as that of a new instance.
  const free = drives.filter(({ sources }) => !sources.includes(`${mediaDirectory(name)}/cloud-init.iso`));
  const loaded = free.filter(({ sources }) => sources.length > 0);
  const empty = free.find(({ sources }) => sources.length === 0);
  const preferred = path === '' ? undefined : (drives.find(({ sources }) => sources.includes(path)) ?? empty);
  if (preferred === undefined && loaded.length > 1)
    fail(`${name} has several CDs: ${choices}. Select a drive with --drive`);
  const chosen = preferred ?? loaded[0] ?? empty;
  if (chosen !== undefined) return chosen;
  if (path === '')
    fail(
      drives.length === 0
        ? `${name} has no CD drive`
        : `${name} has only its cloud-init data in a CD drive. To eject that, specify --drive ${drives[0]?.dev}`,
    );
  const { arch, machine = '' } = find(readTree(stored), 'os', 'type')[0]?.attributes ?? {};
  const bus = arch !== 'x86_64' ? 'scsi' : machine.includes('q35') ? 'sata' : 'ide';
  const used = [...drivesOf(live), ...drivesOf(stored)].map(({ target }) => target);
  return freeTarget(used, drives[0]?.bus ?? bus);
}

/** Replaces only the medium, so that the drive keeps its address and boot order. An empty `path` ejects it. */
function withMedium(definition: string, target: string, path: string): string {
  return definition.replace(/<disk\s[\s\S]*?<\/disk>/g, (text) => {
    const disk = readTree(text);
    if (disk === undefined || diskOf(disk).target !== target) return text;
    const children = [
      element('driver', { ...find(disk, 'driver')[0]?.attributes, type: 'raw' }),
      // The guest must also start on a node that lacks the file.
      ...(path === '' ? [] : [element('source', { file: path, startupPolicy: 'optional' })]),
      ...withoutChildren(disk, ['driver', 'source', 'backingStore', 'auth']).children,
    ];
    return renderTree({ ...disk, attributes: { ...disk.attributes, type: 'file' }, children });
  });
}

/** Deletes the copies in the guest's directory that no guest uses once `target` holds `path`. */
async function planCleanup(
  { nodes, config }: Cluster,
  { name, stored, live }: ManagedGuest,
  target: string,
  path: string,
): Promise<readonly Step[]> {
  const own = [...drivesOf(stored), ...drivesOf(live)].filter((drive) => drive.target !== target);
  const files = await settled(nodes.map((node) => filesAt(node, mediaDirectory(name))));
  const candidates = [...new Set(files.flat().map((file) => file.path))].filter(
    (file) => isMediaCopy(file) && file !== path && !own.some(({ source }) => source === file),
  );
  if (candidates.length === 0) return [];
  const others = (await settled(nodes.map((node) => readGuests(node, config))))
    .flat()
    .flatMap((guest) => (guest.name === name ? [] : guest.disks.flatMap(({ paths }) => paths)));
  const unused = candidates.filter((file) => !others.includes(file));
  const holders = nodes.filter((_, index) => files[index]?.some((file) => unused.includes(file.path)));
  return onEach(holders, `Delete ${listed(unused)}`, (node) => node.run(['rm', '-f', '--', ...unused]));
}
