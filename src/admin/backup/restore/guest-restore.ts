/** `picket guest restore`: a rollback if the guest exists, a clone with `--as`, and otherwise a recovery. */
import {
  isKvm,
  parseAnyDefinition,
  readDefinition,
  withoutDisks,
} from '#src/admin/storage/copies/definition.ts';
import { planGuestCopy, savedDefinition } from '#src/admin/storage/copies/guest-copy.ts';
import { layoutOf, type SourceDisk } from '#src/admin/storage/copies/layout.ts';
import { sharedResources } from '#src/admin/storage/designs/design.ts';
import type { GuestSettings } from '#src/admin/storage/guest-addition.ts';
import { mediaDirectory } from '#src/admin/storage/guest-media.ts';
import { type Inventory, takeInventory } from '#src/admin/storage/inventory.ts';
import { type Cluster, fail } from '#src/admin/storage/node.ts';
import { applicable, type Plan, type Step } from '#src/admin/storage/plan.ts';
import { progressMeter } from '#src/admin/storage/progress.ts';
import { nodesIn, type Placement, placed } from '#src/admin/storage/scope.ts';
import { oneLine, shortened } from '#src/base/safe-text.ts';
import { find, readTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { listed } from '#src/conditions/format.ts';
import { diskOf, isShareable, parseDomain } from '#src/libvirt/domain-xml.ts';
import { guardedConsoles } from '#src/preflight/guests/console-passwords.ts';
import type { Backup } from '../store.ts';
import { rollbackChanges } from './changes.ts';
import { withLocalConsoles } from './consoles.ts';
import { planDisksOnly } from './disks-only.ts';
import { diskOptions, givenPaths, type PathRequest } from './given-paths.ts';
import { hostAccessOf, sharedSources, withoutForeignDrives, withoutGeneratedPaths } from './host-access.ts';
import { cloned, withNewGeneration } from './identity.ts';
import { ALL_INHERITED, inheritedFrom } from './inherited.ts';
import { taggedPaths } from './path-markers.ts';
import { matchDisks, withRetainedDisks } from './present-disks.ts';
import {
  isRepeatedRecovery,
  labelOf,
  leftoverNotes,
  publicSource,
  recoveryTag,
  requireSameBackup,
  restoreCommand,
  restoreRemedy,
} from './repetition.ts';
import {
  diskAt,
  diskNameAt,
  findPresent,
  planRollback,
  poolOf,
  presentDefinition,
  replacedDefinition,
} from './rollback.ts';
import { savedFirmware } from './saved-firmware.ts';
import { type RestoredSettings, restoredSettings } from './settings.ts';
import { survivingDisks, withExistingDisks } from './surviving-disks.ts';

export interface RestoreRequest extends GuestSettings, Placement, PathRequest {
  /** The name of a clone. */
  readonly as?: string;
  /** Whether the network interfaces of a clone are connected. */
  readonly connect?: boolean;
  /** The absolute path of a definition that replaces the one in the backup. */
  readonly definition?: string;
  /** Leaves libvirt and cluster.xml unchanged. */
  readonly disksOnly?: boolean;
  readonly allowHostAccess?: boolean;
  /** The existing disks on which a recovered guest starts, instead of on those of the backup. */
  readonly useDisk?: readonly string[];
  /** Confirms that the writes since the backup are to be discarded, in a repeated recovery or next to surviving disks. */
  readonly rollback?: boolean;
  /** No operator confirms the plan. */
  readonly yes?: boolean;
}

/** The options that a suggested command keeps. */
const REPEATED_OPTIONS = [
  'as',
  'definition',
  'pool',
  'peer',
  'link',
  'domain',
  'connect',
  'allowHostAccess',
  'force',
  'rollback',
  'overwrite',
  'disksOnly',
] as const;

const REMEDY =
  "To change the definition, edit a copy of the backup's domain.xml, and specify it with --definition";

/** `start` replaces the step that starts the guest. */
export async function planGuestRestore(
  cluster: Cluster,
  backup: Backup,
  request: RestoreRequest,
  start?: Step,
): Promise<Plan> {
  const { manifest } = backup;
  const isClone = request.as !== undefined;
  const name = request.as ?? manifest.guest;
  const original = await definitionOf(cluster, backup, request.definition);
  const inventory = await takeInventory(cluster);
  const identity = [
    'restore',
    isClone,
    manifest.uuid,
    manifest.time,
    manifest.disks.map(({ sha256 }) => sha256),
  ];
  const sources = sourcesOf(cluster, backup);
  const options = optionsOf(request);
  if (request.disksOnly === true)
    return planDisksOnly(inventory, backup, { original, identity, sources }, request, options);
  const alternative = `.\nTo restore its disks and define it manually, run: ${restoreCommand([backup.source, '--disks-only'])} ${diskOptions(sources)}`;
  if (!isKvm(original))
    fail(`${manifest.guest} is not a KVM guest, so this command cannot define it${alternative}`);
  const given = request.disk && (await givenPaths(inventory, name, identity, sources, request));
  if (given === undefined) requirePool(inventory, sources);
  const { useDisk } = request;
  const fresh = given?.layout ?? layoutOf(inventory, name, identity, sources, labelOf(backup));
  const layout = useDisk === undefined ? fresh : withExistingDisks(inventory, fresh, manifest, useDisk);
  const seed = [cluster.config.name, name, layout.base, identity];
  // The edited definition may replace one that is unusable.
  const inherited =
    isClone && request.definition !== undefined
      ? await definitionOf(cluster, backup, undefined).then(inheritedFrom, () => ALL_INHERITED)
      : ALL_INHERITED;
  const renamed = isClone ? cloned(original, name, seed, request.connect === true, inherited) : original;
  const archive = `${mediaDirectory(name)}/before-${layout.base}`;

  const present = await findPresent(inventory, name, alternative);
  if (useDisk !== undefined && present !== undefined)
    fail(
      `${name} is in cluster.xml, so --use-disk does not apply. To change its disks, use: picket guest edit ${name}`,
    );
  const isRecovery = present === undefined && !isClone && useDisk === undefined;
  const survivors = isRecovery ? await survivingDisks(inventory, manifest, original) : [];
  const newer = survivors.filter((one) => !request.disk?.some(({ path }) => path === one.name));
  requireSameBackup(name, backup, options, layout, present?.holder?.args[0]);
  const isDefined = layout.finished.length > 0;
  const defined = inventory.guests.filter((guest) => guest.name === name).map(({ xml }) => xml);
  const foreign = await foreignOrigin(cluster, backup);
  if (!isDefined)
    requireReplaceable(renamed, [...defined, present?.stored], present !== undefined, isClone, foreign);
  const isFinishing = isDefined && present?.isHeld === false;
  const archived = isFinishing ? savedDefinition(archive) : replacedDefinition(name);
  const previous =
    (isFinishing || present?.isHeld
      ? await inventory.local.text(archived)
      : present && (present.stored ?? defined[0])) ?? '';
  const targets = manifest.disks.map(({ target }) => target);
  const presentDisks = matchDisks(previous, original, targets, (source) => diskNameAt(inventory, source));
  const replaced = presentDisks.filter(({ saved }) => saved !== undefined);
  const retained = presentDisks.filter(({ saved }) => saved === undefined);
  const { domain: _, ...others } = request;
  const discard =
    restoreCommand([backup.source, ...optionsOf({ ...others, attributes: {}, rollback: true, disk: [] })]) +
    (given ? ` ${diskOptions(sources)}, with unused paths` : '');
  const firstDisk = present?.isHeld === false ? diskAt(inventory, replaced[0]?.source ?? '') : undefined;
  const isErasing = request.overwrite === true && present === undefined && !isDefined;
  const erased = isErasing ? await taggedPaths(inventory, name, request.disk ?? []) : [];
  const isRepeated = !isClone && [firstDisk, ...erased].some((disk) => isRepeatedRecovery(backup, disk));
  if (isRepeated && request.yes === true && request.rollback !== true)
    fail(
      `${name} was already recovered from a backup, and may have written to its disks since. Nothing was changed.\nTo discard those writes, run: ${discard}`,
    );
  if (
    present !== undefined &&
    !isFinishing &&
    (request.domain ?? Object.keys(request.attributes ?? {})[0]) !== undefined
  )
    fail(
      `${name} exists, and keeps its settings in cluster.xml. Omit --domain and --set, and use: picket config edit`,
    );
  function newSettings(): RestoredSettings {
    const own = restoredSettings(cluster.config, manifest.service, request, isClone);
    const { domain: _, ...wanted } = request;
    return given
      ? own
      : { ...own, nodes: placed(inventory, { ...wanted, ...own }, layout.disks[0]?.name).nodes };
  }
  const settings: RestoredSettings =
    present === undefined
      ? newSettings()
      : { domain: present.service.domain, nodes: present.service.nodes, warnings: [], hostAccess: [] };

  const nodes = nodesIn(inventory, settings);
  const guarded = guardedConsoles(present === undefined ? '' : await presentDefinition(inventory, present));
  const consoles =
    request.definition === undefined
      ? await withLocalConsoles(nodes, renamed, guarded, present === undefined)
      : { domain: renamed, warnings: [] };
  const shared = sharedSources(readTree(previous));
  const unsaved = find(withoutDisks(original, targets), 'devices', 'disk').filter((disk) =>
    retained.some(({ source }) => source === diskOf(disk).source),
  );
  const { domain: restored, warnings } = await withoutForeignDrives(
    nodes,
    withoutDisks(
      withoutGeneratedPaths(withNewGeneration(consoles.domain, seed)),
      unsaved.map((disk) => diskOf(disk).target),
    ),
    targets,
    isClone,
    request.allowHostAccess === true && !isClone ? sharedSources(original) : shared,
    inherited,
  );
  const accepted = [previous, ...(isDefined ? defined : [])]
    .map(readTree)
    .flatMap((one) => (one ? hostAccessOf(one) : []));
  const access = [...hostAccessOf(withoutDisks(restored, targets)), ...settings.hostAccess]
    .filter((one) => !accepted.includes(one))
    .map((one) => shortened(oneLine(one), 200));
  if (access.length > 0 && request.allowHostAccess !== true)
    fail(
      `${[`the backup gives ${name} access to the hosts:`, ...access].join('\n  ')}\nIf you trust the backup and no other guest uses these, specify --allow-host-access. ${REMEDY}`,
    );

  const { domain, notes } = withRetainedDisks(restored, readTree(previous), retained, unsaved);
  const diskNotes = [
    ...notes,
    ...replaced
      .filter(({ isUncertain }) => isUncertain)
      .map(
        (disk) =>
          `The detached disk ${disk.name} may have no backup, because ${disk.saved?.target} was ${disk.saved?.source} at that time. It may be the only copy of its data.`,
      ),
  ];
  const kept = replaced.filter(({ element }) => !isShareable(element)).map((disk) => disk.name);
  const { force = false, pool = poolOf(inventory, kept), link } = request;
  const rollback =
    present === undefined || isFinishing
      ? undefined
      : await planRollback(inventory, present, archive, {
          force,
          remedy: REMEDY,
          kept,
          retained: [
            ...retained.map(({ source }) => source),
            ...shared,
            ...(request.disk ?? []).map(({ path }) => path),
          ],
          args: [publicSource(backup), ...options],
        });
  const isOffline = isClone && request.connect !== true && find(domain, 'devices', 'interface').length > 0;
  // An earlier run has released these disks, so the guest may have written to them.
  const mayHaveRun = isDefined && present?.isHeld !== true;
  const disks = await given?.plan(nodes);
  const plan = await planGuestCopy(inventory, {
    verb: 'restore',
    domain,
    layout,
    disks,
    firmware: await savedFirmware(manifest.files, (file) => backup.readFile(file), backup.source),
    settings: {
      ...settings,
      force,
      ...(pool !== undefined && { pool }),
      ...(link !== undefined && { link }),
    },
    archive,
    remedy: REMEDY,
    beforeCopy: rollback?.beforeCopy ?? [],
    afterCopy: rollback?.steps ?? [],
    start,
    service: rollback?.service,
    ...(present === undefined && !isClone && { tag: recoveryTag(backup) }),
    ...(present !== undefined &&
      !isClone && {
        unchanged: `${name} was not restored again. It has the disks of an earlier restore of this backup, which was interrupted at its start, and may have written to them since.\nTo start it on these disks, run: picket enable ${present.service.id}\nTo discard any such writes, run: ${discard}`,
      }),
    warnings: applicable([
      ...(disks?.warnings ?? []),
      newer.length > 0 &&
        `${name} gets the data of its backup, although these disks may have newer data: ${listed(newer.map(({ description }) => description))}.${newer.every(({ isInPool }) => isInPool) ? ' To start it on them, specify --use-disk DISK' : ''}`,
      present !== undefined &&
        `${name} returns to its state of ${manifest.time}.${kept.length === 0 ? '' : ` Its later writes remain only on its present disks: ${listed(kept)}.`}`,
      isRepeated && `${name} was already recovered from a backup, so this command is a rollback.`,
      !isClone &&
        foreign !== undefined &&
        (present === undefined
          ? `${foreign}. Verify that the guest no longer runs there, because its addresses are the same.`
          : `${foreign}. Verify that it has the data that you expect for ${name}.`),
      backup.skipped !== undefined &&
        `Another cluster has made a newer backup of a guest named ${manifest.guest}. To restore that one, specify ${backup.skipped}`,
      ...(rollback ? rollbackChanges(inventory, layout, presentDisks, readTree(previous), domain) : []),
      ...diskNotes,
      isClone &&
        request.connect === true &&
        `${name} has the host name and any static IP address of ${manifest.guest}, and may conflict with it.`,
      ...(rollback?.warnings ?? []),
      ...settings.warnings,
      ...find(domain, 'devices', 'disk')
        .filter((disk) => targets.includes(diskOf(disk).target))
        .filter((disk) => diskOf(disk).device === 'lun' || isShareable(disk))
        .map(
          (disk) =>
            `Disk ${diskOf(disk).target} was a LUN or a shared disk, and becomes an ordinary disk of ${name}.`,
        ),
      ...warnings,
      ...consoles.warnings,
      ...access.map((one) => `${name} has access to the hosts: ${one}`),
    ]),
    notes: applicable([
      useDisk !== undefined &&
        `It uses the existing ${listed(useDisk)}, with the definition and firmware state of ${manifest.time}.`,
      ...(mayHaveRun || useDisk !== undefined
        ? []
        : [`Its disks have the state of ${manifest.time} (${manifest.consistency}).`, ...diskNotes]),
      ...(kept.length === 0
        ? []
        : [
            `Its previous disks are kept: ${listed(kept)}. They have the only copy of the writes since the backup, including all data of a disk that was deleted and created again.`,
            `Its previous definition is in ${archive}.`,
          ]),
      ...leftoverNotes(layout),
      isOffline &&
        `Its network is disconnected, because it has the host name and any static IP address of ${manifest.guest}. Change them on its console, remove <link state='down'/> with picket guest edit ${name}, and run: picket restart ${name}`,
    ]),
  });
  return {
    ...plan,
    remedy: restoreRemedy(backup, options, given),
    ...(request.overwrite === true && !isDefined && { destroys: name }),
    result: () => ({
      ...plan.result(),
      ...(!mayHaveRun && useDisk === undefined && { time: manifest.time }),
      keptDisks: kept,
    }),
  };
}

function requirePool(inventory: Inventory, sources: readonly SourceDisk[]): void {
  if (inventory.pools.length > 0 || inventory.unavailable?.size) return;
  const shared = sharedResources(inventory).find(({ type }) => ['clvm', 'gfs2'].includes(type));
  const cause =
    shared === undefined
      ? 'the cluster has no storage for disks yet. To set up an empty disk of each node or a shared directory, run: picket disk init DEVICE|DIRECTORY'
      : `${shared.depend} provides no pool on ${inventory.local.name}; see picket why ${shared.depend}`;
  fail(
    `${cause}\nTo restore to shared devices or to new files in a shared directory, specify: ${diskOptions(sources)}`,
  );
}

/** A guest keeps its UUID in another cluster, so the UUID does not show the origin of a backup. */
async function foreignOrigin({ client, config }: Cluster, { manifest }: Backup): Promise<string | undefined> {
  const { cluster, clusterId } = manifest;
  if (cluster === config.name && (clusterId === undefined || clusterId === (await client.status()).clusterId))
    return undefined;
  return `The backup is from another cluster, ${cluster}${clusterId === undefined ? '' : ` (ID ${clusterId})`}`;
}

function optionsOf(request: RestoreRequest): readonly string[] {
  const settings = Object.entries(request.attributes ?? {}).map(([name, value]) => `${name}=${value}`);
  return [
    ...REPEATED_OPTIONS.flatMap((key) => {
      const [option, value] = [`--${key.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`, request[key]];
      return typeof value === 'string' ? [option, value] : value === true ? option : [];
    }),
    ...(request.disk ?? []).flatMap(({ target, path }) => ['--disk', `${target}=${path}`]),
    ...(request.useDisk ?? []).flatMap((disk) => ['--use-disk', disk]),
    ...(settings.length === 0 ? [] : ['--set', ...settings]),
  ];
}

export async function definitionOf(
  { local }: Cluster,
  backup: Backup,
  path: string | undefined,
): Promise<XmlNode> {
  const { guest, uuid, files, disks } = backup.manifest;
  const file = files.find(({ role }) => role === 'definition') ?? fail(`${backup.source} has no definition`);
  const origin = path ?? `${file.name} in ${backup.source}`;
  const domain =
    path === undefined
      ? parseAnyDefinition(await backup.readFile(file), origin)
      : await readDefinition(local, path);
  if (textAt(domain, 'name') !== guest || textAt(domain, 'uuid') !== uuid.toLowerCase())
    fail(
      `${origin} must have the name ${guest} and the UUID ${uuid}, as in the manifest. For another name, specify --as`,
    );
  const drives = find(domain, 'devices', 'disk').map(diskOf);
  for (const { target } of disks)
    if (!drives.some((drive) => drive.target === target && ['disk', 'lun'].includes(drive.device)))
      fail(`${origin} lacks the disk ${target}, which is in the backup. ${REMEDY}`);
  if (disks.length === 0)
    fail(
      `${backup.source} has no disk. Define its domain.xml with virsh define, and run: picket guest add ${guest}`,
    );
  return domain;
}

function sourcesOf({ clock }: Cluster, backup: Backup): readonly SourceDisk[] {
  return backup.manifest.disks.map((disk) => ({
    target: disk.target,
    size: disk.virtualSize,
    fill: (path) => [
      {
        text: `Copy disk ${disk.target} of ${backup.source} to ${path}, and verify its checksum`,
        run: (report, signal) =>
          backup.copyDisk(disk, path, {
            onProgress: progressMeter(clock, report, disk.virtualSize),
            ...(signal && { signal }),
          }),
      },
    ],
  }));
}

function requireReplaceable(
  domain: XmlNode,
  definitions: readonly (string | undefined)[],
  isManaged: boolean,
  isClone: boolean,
  foreign: string | undefined,
): void {
  const name = textAt(domain, 'name');
  const uuids = definitions.flatMap((xml) => (xml === undefined ? [] : [parseDomain(xml)?.uuid]));
  if (!isManaged && uuids.length === 0) return;
  const remedy =
    foreign === undefined
      ? `Choose another name with --as, or remove it with: picket guest remove ${name}`
      : `${foreign}. Check the source, or choose another name with --as`;
  if (isClone) fail(`guest ${name} already exists. ${remedy}`);
  if (uuids.some((uuid) => uuid !== textAt(domain, 'uuid')))
    fail(`the present guest ${name} is not the one in the backup, because it has another UUID. ${remedy}`);
  if (!isManaged) fail(`guest ${name} is defined in libvirt, but is not in cluster.xml. ${remedy}`);
}
