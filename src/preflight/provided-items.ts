/** Determines which of the required items belong to the host, and which a service sets up when it starts. */
import { IP } from '#src/agents/mapped/addresses.ts';
import { isOn } from '#src/agents/mapped/attribute-kinds.ts';
import { parametersOf } from '#src/agents/mapped/mapped-type.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { mayProvideAnything } from './provided.ts';
import type { HostItem } from './requirements.ts';
import { mountPointsOf } from './resource-requirements.ts';

/** Matches physical disks, as opposed to devices that a volume manager creates. */
const DISK = /^\/dev\/(?:sd|vd|hd|xvd|nvme|mmcblk)[a-z0-9]+$/;
/** Resources that attach disks, and resources that create devices on top of disks. */
const BRINGS_DISKS = /iscsi|aoe|nvme|rbd|scsi/i;
const BRINGS_DEVICES = /lvm|drbd|raid|crypt|zfs|zpool|multipath|vdo/i;
/** Programs and files in these places belong to the host, whatever the service mounts or creates. */
const SYSTEM_PATH = /^(?:[^/]|\/(?:usr|etc|s?bin|lib|lib64)\/)/;

/** Whether a service mounts, activates or attaches the item, so that it exists only where the service runs. */
export function broughtBy(resources: readonly ResourceConfig[]): (wanted: HostItem) => boolean {
  const mounts = mountPointsOf(resources);
  const kinds = resources.map(({ type, name, attributes }) => {
    const program =
      type === 'systemd' || type === 'script' ? name : (attributes['agent'] ?? attributes['type']);
    return `${type} ${program ?? ''}`;
  });
  const disks = kinds.some((kind) => BRINGS_DISKS.test(kind));
  const devices = disks || kinds.some((kind) => BRINGS_DEVICES.test(kind));
  // LVM cannot read a DRBD device that is not Primary.
  const onDrbd = resources.some(({ type }) => type === 'drbd');
  return (wanted) => {
    if (wanted.kind === 'group') return onDrbd;
    if (!('path' in wanted) || wanted.kind === 'mountpoint') return false;
    if (wanted.kind === 'device') return DISK.test(wanted.path) ? disks : devices;
    return isBelow(mounts, wanted);
  };
}

export function isBelow(mounts: readonly string[], item: HostItem): boolean {
  return 'path' in item && mounts.some((mount) => `${item.path}/`.startsWith(`${mount}/`));
}

/** An address with an explicit interface needs no route, and neither does a loopback address. */
export function networkOf({
  type,
  name,
  attributes,
}: ResourceConfig): readonly Extract<HostItem, { kind: 'network' }>[] {
  if (type !== 'ip') return [];
  const { ip, cidr_netmask: length, nic } = parametersOf(IP, attributes, name);
  if (ip === undefined || nic !== undefined || ip.startsWith('127.')) return [];
  return [{ kind: 'network', ip, length, needsLink: isOn(attributes['monitor_link'], true) }];
}

/** An address on an explicit interface adds the route to its own network. */
export function mayAddRoute(resource: ResourceConfig): boolean {
  return mayProvideAnything(resource) || (resource.type === 'ip' && networkOf(resource).length === 0);
}

export function belongsToHost(item: HostItem): boolean {
  return 'path' in item ? SYSTEM_PATH.test(item.path) : !['interface', 'group'].includes(item.kind);
}
