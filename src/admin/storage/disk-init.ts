/** `picket disk init`: prepares the hosts for one of the three storage designs. */
import { addToRm } from '#src/config/edit/add-guest.ts';
import { findNode } from '#src/config/node-names.ts';
import { isScanned } from '#src/preflight/drbd/lvm-settings.ts';
import {
  type DesignName,
  hasTag,
  isIncomplete,
  OWNED,
  type SurveyedNode,
  servicesWith,
} from './designs/design.ts';
import { drbdPools } from './designs/drbd-pool.ts';
import { existingDisk, newDisk } from './disk-create.ts';
import { findDisk, type Inventory, takeInventory, usersOf } from './inventory.ts';
import { type Cluster, fail, realPaths, UNLIMITED } from './node.ts';
import { type Plan, type Step, success } from './plan.ts';
import { disableUnits, enableLvmLocking, hideGuestDisks, lvmSettingsOf, planGroup } from './prepare-hosts.ts';
import {
  commonBlockSize,
  requireSameSectors,
  type SectorSize,
  sectorSizeOf,
  sectorSizesIn,
} from './sector-sizes.ts';
import { applyEdit, checkEdit, waitUntilStarted } from './services.ts';
import { planSshTrust } from './ssh-trust.ts';
import { requireDrbd, traitsOf } from './tools/drbd.ts';
import { groupOn, lvmReport, WITHOUT_LOCKS } from './tools/lvm.ts';
import { MIB, sizeText } from './values.ts';

export interface InitRequest {
  readonly design?: DesignName;
  readonly vg: string;
  /** The size of the shared device. */
  readonly size?: number;
  readonly link?: string;
  readonly sshKeys: boolean;
}

/** The name of the DRBD resource and of the service. */
const STORAGE = 'storage';
const SHARED_GROUP = 'shared';
const MOUNTPOINT = '/images';
const SMALLEST = 256 * MIB;

/** Each device is `PATH` for all nodes, or `NODE=PATH`. */
export async function planDiskInit(
  cluster: Cluster,
  devices: readonly string[],
  request: InitRequest,
): Promise<Plan> {
  const { design = 'drbd', vg, sshKeys } = request;
  const inventory = await takeInventory(cluster);
  const paths = devicePaths(inventory, devices);
  const groupSteps: Step[] = [];
  const nodes: SurveyedNode[] = [];
  const sectors: SectorSize[] = [];
  for (const node of inventory.nodes) {
    await requireDrbd(node);
    const device = paths.get(node.name) ?? paths.get('');
    if (groupOn(node, vg) !== undefined) {
      if (device !== undefined) await requireMember(node, vg, device);
      sectors.push(...(await sectorSizesIn(node, vg)));
      nodes.push(node);
    } else if (device !== undefined) {
      const { group, steps } = await planGroup(node, vg, device);
      groupSteps.push(...steps);
      sectors.push(await sectorSizeOf(node, device));
      nodes.push({ ...node, groups: [...node.groups, group] });
    }
  }
  if (nodes.length < 2)
    fail(
      `the volume group ${vg} must exist on at least two nodes. Specify an empty device, or select an existing group with --vg`,
    );
  // In a larger cluster, each pair of nodes may have its own sector size.
  if (!sectors.every((own) => sectors.some(({ node, bytes }) => node !== own.node && bytes === own.bytes)))
    requireSameSectors(sectors, await commonBlockSize(nodes));
  // The filter would also hide a volume group that the hosts themselves keep on DRBD.
  const mayHoldGroups =
    inventory.disks.some((disk) => !hasTag(disk, OWNED)) ||
    servicesWith(cluster.config, ({ type }) => /lvm/.test(type)).length > 0;
  const steps = [
    ...(sshKeys ? await planSshTrust(nodes) : []),
    ...(await disableUnits(nodes)),
    ...(design === 'drbd' && !mayHoldGroups ? await hideGuestDisks(nodes) : []),
    ...groupSteps,
    ...(design === 'drbd' ? [] : await sharedStorage(inventory, nodes, request)),
  ];
  const isCreated = design !== 'drbd' && steps.every(({ changesNothing }) => changesNothing);
  const ignored = (['size', 'link'] as const).filter((option) => isCreated && request[option] !== undefined);
  return {
    steps,
    warnings: ignored.map(
      (option) => `--${option} is not applied, because the shared storage already exists.`,
    ),
    result: success(
      'The storage is ready. Next, run: picket guest create NAME --memory SIZE --disk SIZE --image FILE',
    ),
  };
}

/** Maps node names to paths. The empty name stands for all other nodes. */
function devicePaths({ nodes }: Cluster, devices: readonly string[]): ReadonlyMap<string, string> {
  const paths = new Map<string, string>();
  for (const device of devices) {
    const [, given, path = ''] =
      /^(?:([^=/]+)=)?(\/dev\/.+)$/.exec(device) ??
      fail(
        `${device} is not a device. Specify a path such as /dev/sdb, NODE=/dev/sdb, or the absolute path of a shared directory`,
      );
    const name =
      given === undefined ? '' : (findNode(nodes, given)?.name ?? fail(`there is no node ${given}`));
    if (paths.has(name)) fail('specify one device for each node. You can add more later with vgextend');
    paths.set(name, path);
  }
  return paths;
}

async function requireMember(node: SurveyedNode, vg: string, device: string): Promise<void> {
  const members = (await lvmReport(node, 'pv', ['pv_name', 'vg_name']))
    .filter((row) => row.vg_name === vg)
    .map((row) => row.pv_name);
  const [wanted = '', ...actual] = await realPaths(node, [device, ...members]);
  if (!actual.includes(wanted))
    fail(
      `the volume group ${vg} already exists on ${node.name}, without ${device}. Omit the device to use that group, or choose another name with --vg`,
    );
}

async function sharedStorage(
  inventory: Inventory,
  nodes: readonly SurveyedNode[],
  request: InitRequest,
): Promise<readonly Step[]> {
  const { design = 'drbd', vg, link } = request;
  const tag = `picket_${design}`;
  const existing = findDisk(inventory, STORAGE);
  const isCreated = existing !== undefined && !isIncomplete(existing);
  const id = `service:${STORAGE}`;
  const start = {
    text: `Wait until ${MOUNTPOINT} is mounted on both nodes`,
    changesNothing: true as const,
    run: () => waitUntilStarted(inventory, id),
  };
  if (isCreated && !hasTag(existing, tag))
    fail(
      `a disk named ${STORAGE} already exists, and was not created for the ${design} design; see picket disk list`,
    );
  if (isCreated && usersOf(inventory, existing).services.includes(id)) return [start];
  await requireSharable(inventory, design, existing !== undefined);
  const pool =
    drbdPools({ ...inventory, nodes }).find(({ name }) => name === vg) ??
    fail(`${vg} is not a local volume group`);
  const leftover = (node: SurveyedNode): number =>
    node.volumes.find((volume) => volume.id === `${vg}/${STORAGE}`)?.size ?? 0;
  const free = Math.min(...nodes.map((node) => (groupOn(node, vg)?.free ?? 0) + leftover(node)));
  // The rest is kept for a snapshot after a split brain.
  const size = request.size ?? Math.floor((free * 0.9) / MIB) * MIB;
  if (size < SMALLEST) fail(`shared storage requires at least ${sizeText(SMALLEST)}`);
  const fill = (path: string): readonly Step[] => format(inventory, design, path, size);
  const disk = isCreated
    ? existingDisk(existing)
    : await newDisk(inventory, pool, { name: STORAGE, size, nodes, link, fill, tags: [tag], isShared: true });
  const edit = (text: string) =>
    addToRm(text, [
      `<service name="${STORAGE}" instances="all">`,
      `  <drbd name="${STORAGE}" resource="${STORAGE}" shared="yes"/>`,
      ...(design === 'clvm' ? [`  <clvm name="images" vg_name="${SHARED_GROUP}" lv_name="images"/>`] : []),
      `  <gfs2 name="images" device="${design === 'clvm' ? `/dev/${SHARED_GROUP}/images` : disk.path}" mountpoint="${MOUNTPOINT}"/>`,
      '</service>',
    ]);
  await checkEdit(inventory, edit);
  // An interrupted mkfs leaves the shared volume active, which keeps DRBD from being demoted.
  const active =
    design === 'clvm' && !isCreated
      ? nodes.filter(({ volumes }) =>
          volumes.some((one) => one.id === `${SHARED_GROUP}/images` && one.isActive),
        )
      : [];
  return [
    ...active.map(deactivation),
    ...disk.steps,
    ...(design === 'clvm' ? await enableLvmLocking(nodes) : []),
    { text: `Add ${id} to cluster.xml`, run: () => applyEdit(inventory, 'shared storage was added', edit) },
    start,
  ];
}

async function requireSharable(
  { config, nodes }: Inventory,
  design: DesignName,
  isResumed: boolean,
): Promise<void> {
  const manual = 'Set it up manually; see "GFS2 and shared volume groups" in docs/shared-storage.md';
  if (nodes.length !== 2)
    fail(`shared storage on DRBD requires exactly two nodes, and more nodes need a SAN. ${manual}`);
  for (const node of nodes) {
    if (!traitsOf(node).allowsPermanentPrimaries)
      fail(`${node.name} has DRBD 9, which does not support two permanent Primaries. Use --design drbd`);
    if (node.fence.length === 0)
      fail(`shared storage requires fencing, but ${node.name} has no fence method`);
    await node.run(['mkfs.gfs2', '-V']);
    if ((await node.attempt(['ls', '-A', MOUNTPOINT])).stdout !== '')
      fail(`${MOUNTPOINT} is not empty on ${node.name}. Move its contents elsewhere`);
    if (design !== 'clvm') continue;
    if (!isResumed && groupOn(node, SHARED_GROUP) !== undefined)
      fail(`a volume group named ${SHARED_GROUP} already exists on ${node.name}`);
    const settings = await lvmSettingsOf(node);
    if (
      settings.devicesFile !== undefined ||
      settings.scansVolumes ||
      isScanned(['/dev/drbd0'], settings) === false
    )
      fail(
        `LVM on ${node.name} uses a devices file, scan_lvs or a filter for DRBD, so the shared volume group needs further settings. ${manual}`,
      );
  }
  if (!/^[\w-]{1,32}$/.test(config.name))
    fail('GFS2 requires a cluster name of at most 32 letters, digits, hyphens and underscores');
}

function deactivation(node: SurveyedNode): Step {
  return {
    text: `Deactivate the volume group ${SHARED_GROUP} on ${node.name}`,
    run: () => node.run(['lvm', 'vgchange', ...WITHOUT_LOCKS, '--activate', 'n', SHARED_GROUP]),
  };
}

function format(
  { local, config }: Inventory,
  design: DesignName,
  path: string,
  size: number,
): readonly Step[] {
  const mkfs = (device: string): Step => ({
    text: `Create a GFS2 file system on ${device}`,
    run: () =>
      local.run(
        ['mkfs.gfs2', '-O', '-K', '-q', '-p', 'lock_dlm', '-t', `${config.name}:images`, '-j', '2', device],
        UNLIMITED,
      ),
  });
  if (design === 'gfs2') return [mkfs(path)];
  const images = Math.min(50 * 1024, Math.max(128, Math.floor(size / 10 / MIB))) * MIB;
  const deactivate = deactivation(local);
  return [
    {
      text: `Create the volume group ${SHARED_GROUP} on ${path}, with the volume images (${sizeText(images)})`,
      async run() {
        await local.run([
          'lvm',
          'vgcreate',
          ...WITHOUT_LOCKS,
          '--setautoactivation',
          'n',
          SHARED_GROUP,
          path,
        ]);
        await local.run([
          'lvm',
          'lvcreate',
          ...WITHOUT_LOCKS,
          '--addtag',
          OWNED,
          '--name',
          'images',
          '--size',
          `${images}b`,
          SHARED_GROUP,
        ]);
      },
      // The group no longer exists for LVM once DRBD is demoted.
      undo: () => deactivate.run(() => {}).catch(() => undefined),
    },
    mkfs(`/dev/${SHARED_GROUP}/images`),
    deactivate,
  ];
}
