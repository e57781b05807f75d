/** The setup that `picket disk init` and `picket node rebuild` perform on a new host. */
import {
  isScanned,
  LVM_SETTINGS,
  type LvmSettings,
  parseLvmSettings,
} from '#src/preflight/drbd/lvm-settings.ts';
import { OWNED, type SurveyedNode } from './designs/design.ts';
import { addLine, fail, type Node } from './node.ts';
import { nodesWhere, onEach, type Step } from './plan.ts';
import { lsblk, physicalDisksOf, signaturesOf } from './tools/block-devices.ts';
import { listGuests } from './tools/libvirt.ts';
import { type Group, lvmReport, WITHOUT_LOCKS } from './tools/lvm.ts';
import { MIB, sizeText } from './values.ts';

const LVM_FILE = '/etc/lvm/lvmlocal.conf';
const EXTENT = 4 * MIB;

/** Returns the size of a block device, or throws unless it is unused and has no signature of any kind. */
export async function requireEmptyDevice(node: Node, device: string): Promise<number> {
  const [found] = await lsblk(node, ['--bytes', '--paths', '-o', 'NAME,SIZE,MOUNTPOINT'], device);
  if (found === undefined) fail(`${device} is not a block device on ${node.name}; see lsblk there`);
  if (found.children !== undefined || found.mountpoint !== null)
    fail(`${device} on ${node.name} is partitioned or in use; see lsblk ${device} there`);
  const signatures = (await signaturesOf(node, device)).join(', ');
  // An interrupted vgcreate leaves a physical volume that belongs to no group.
  const isUnassigned =
    signatures === 'LVM2_member' &&
    (await lvmReport(node, 'pv', ['pv_name', 'vg_name', 'pv_in_use'])).some(
      (row) => row.pv_name === found.name && row.vg_name === '' && row.pv_in_use === '0',
    );
  if (signatures !== '' && !isUnassigned)
    fail(
      `${device} on ${node.name} is not empty (${signatures}). If you are sure that its data is not needed, run there: wipefs --all ${device}`,
    );
  return Number(found.size);
}

/** Plans a volume group on an empty device, and predicts its size. */
export async function planGroup(
  node: Node,
  name: string,
  device: string,
): Promise<{ readonly group: Group; readonly steps: readonly Step[] }> {
  await node.run(['lvm', 'version']);
  const size = await requireEmptyDevice(node, device);
  if ((await node.attempt(['test', '-e', `/dev/${name}`])).code === 0)
    fail(
      `/dev/${name} already exists on ${node.name}. If it is left over from a failed disk, run: picket reboot ${node.name}`,
    );
  const free = (Math.floor(size / EXTENT) - 1) * EXTENT;
  const details = [sizeText(size), ...(await physicalDisksOf(node, device))].join(', ');
  let isCreated = false;
  async function create(): Promise<void> {
    await node.run(['lvm', 'vgcreate', ...WITHOUT_LOCKS, '--addtag', OWNED, name, device]);
    isCreated = true;
  }
  // Without --yes, LVM refuses to remove a group that has volumes.
  const undo = async (): Promise<unknown> =>
    isCreated && node.run(['lvm', 'vgremove', ...WITHOUT_LOCKS, name]);
  return {
    group: { name, free, extent: EXTENT, tags: [OWNED], uuid: node.name, isShared: false, isPartial: false },
    steps: onEach([node], `Create the volume group ${name} from ${device} (${details})`, create, {
      undo,
    }),
  };
}

export async function lvmSettingsOf(node: Node): Promise<LvmSettings> {
  const text = (await node.attempt(['lvm', 'config', '--type', 'full', ...LVM_SETTINGS])).stdout;
  if (text === '') await node.run(['lvm', 'version']);
  return parseLvmSettings(text) ?? fail(`cannot read the LVM settings of ${node.name}; see lvmconfig there`);
}

/** Hides the volume groups inside guests from the hosts. A filter that an operator has set is left to `picket doctor`. */
export async function hideGuestDisks(nodes: readonly Node[]): Promise<readonly Step[]> {
  const exposed = await nodesWhere(nodes, async (node) => {
    const settings = await lvmSettingsOf(node);
    const isSet = (await node.attempt(['lvm', 'config', 'devices/global_filter'])).code === 0;
    return !isSet && settings.devicesFile === undefined && isScanned(['/dev/drbd0'], settings) === true;
  });
  return onEach(exposed, `Exclude DRBD devices from LVM in ${LVM_FILE}`, (node) =>
    addLine(node, LVM_FILE, 'devices/global_filter = [ "r|^/dev/drbd|" ]'),
  );
}

export async function enableLvmLocking(nodes: readonly Node[]): Promise<readonly Step[]> {
  const disabled = await nodesWhere(nodes, async (node) => {
    await node.run(['lvmlockd', '--version']);
    return !(await node.run(['lvm', 'config', '--type', 'full', 'global/use_lvmlockd'])).includes('=1');
  });
  return onEach(disabled, `Enable lvmlockd in ${LVM_FILE}`, (node) =>
    addLine(node, LVM_FILE, 'global/use_lvmlockd = 1'),
  );
}

/** Picket replaces these units. They are kept on a host that already has DRBD resources or running guests. */
export async function disableUnits(nodes: readonly SurveyedNode[]): Promise<readonly Step[]> {
  const steps: Step[] = [];
  const bare = await nodesWhere(
    nodes,
    async (node) => node.definitions.length === 0 && (await listGuests(node)).length === 0,
  );
  for (const unit of ['drbd.service', 'libvirt-guests.service']) {
    const enabled = await nodesWhere(
      bare,
      async (node) => (await node.attempt(['systemctl', 'is-enabled', unit])).stdout.trim() === 'enabled',
    );
    steps.push(
      ...onEach(enabled, `Disable ${unit}`, (node) => node.run(['systemctl', 'disable', '--now', unit])),
    );
  }
  return steps;
}
