/** Converts DRBD, LVM and file systems to the resource types with which Picket protects them. */
import { type Conversion, type Converted, noteIgnored } from './conversion.ts';
import { Refusal } from './document.ts';
import { isOcf, type Primitive, runsEverywhere } from './resources.ts';
import { isTrue } from './values.ts';

/** File systems that several nodes may mount without a lock manager. */
const SHAREABLE = /^(?:nfs4?|cifs|smb3|glusterfs|ceph|lustre|tmpfs|overlay(?:fs)?|none|fuse.*)$/;

/** The agents that provide storage, in the order in which they are usually stacked. */
const LAYERS = [
  ['iscsi'],
  ['drbd'],
  ['Raid1', 'mdraid'],
  ['crypt'],
  ['LVM', 'LVM-activate'],
  ['Filesystem', 'ZFS'],
];

/** Higher layers use lower ones. Returns undefined if the primitive provides no storage. */
export function storageLayer(primitive: Primitive): number | undefined {
  const layer = LAYERS.findIndex((types) =>
    isDrbd(primitive) ? types.includes('drbd') : isOcf(primitive, ...types),
  );
  return layer < 0 ? undefined : layer;
}

export function isDrbd(primitive: Primitive): boolean {
  return isOcf(primitive, 'drbd') || primitive.agent.type === 'drbddisk';
}

/** Returns undefined if the primitive keeps its OCF agent. Throws Refusal. */
export function convertStorage(conversion: Conversion): Converted | 'omitted' | undefined {
  const { primitive } = conversion;
  if (isDrbd(primitive)) return convertDrbd(conversion);
  if (isOcf(primitive, 'Filesystem')) return convertFileSystem(conversion);
  return isOcf(primitive, 'LVM', 'LVM-activate') ? convertVolumeGroup(conversion) : undefined;
}

function convertDrbd(conversion: Conversion): Converted | 'omitted' {
  const { primitive, name, cluster } = conversion;
  const { element, clone, parameters } = primitive;
  const {
    drbd_resource: named,
    1: positional,
    drbdconf = '/etc/drbd.conf',
    ...rest
  } = Object.fromEntries(parameters);
  const resource = named ?? positional;
  if (resource === undefined) throw new Refusal(element, 'the parameter drbd_resource is missing');
  if (isOcf(primitive, 'drbd') && !clone?.promotable) {
    cluster.report.note(
      element,
      `not converted, because it is never promoted. To keep DRBD ${resource} replicating, enable drbd.service`,
      { impact: 'behavior', resources: [primitive.id] },
    );
    return 'omitted';
  }
  noteIgnored(conversion, rest);
  if (drbdconf !== '/etc/drbd.conf')
    cluster.report.note(element, `Picket reads only /etc/drbd.conf. Include ${drbdconf} there`);
  cluster.report.note(
    element,
    "replace the handlers of this DRBD resource with Picket's (docs/drbd.md). Its operation timeouts are not converted, because a promotion must be able to wait for a fence",
  );
  return ['drbd', { name, resource, shared: runsEverywhere(primitive) ? 'yes' : undefined }, []];
}

function convertFileSystem(conversion: Conversion): Converted | undefined {
  const { primitive, name, cluster } = conversion;
  const { element, parameters } = primitive;
  const {
    device = '',
    directory,
    fstype = '',
    options,
    force_unmount: force,
    run_fsck: fsck,
    ...rest
  } = Object.fromEntries(parameters);
  const isClustered = fstype === 'gfs2' || fstype === 'ocfs2';
  if (SHAREABLE.test(fstype) || options?.split(',').includes('bind')) return undefined;
  if (!isClustered && runsEverywhere(primitive))
    throw new Refusal(
      element,
      'it is cloned, but is not a cluster or network file system, so several mounts would corrupt it. Set fstype, or remove the clone',
    );
  const common = {
    name,
    device: device.replace(/^(?:-L|--label) */, 'LABEL=').replace(/^(?:-U|--uuid) */, 'UUID='),
    mountpoint: directory,
    fstype: fstype || undefined,
    options,
    force_unmount: isTrue(force, true) ? 'yes' : undefined,
  };
  const isPlain = Object.keys(rest).length === 0 && fsck !== 'no' && fstype !== 'zfs';
  if (!isClustered)
    return isPlain ? ['fs', { ...common, force_fsck: fsck === 'force' ? 'yes' : undefined }] : undefined;
  noteIgnored(conversion, rest);
  const stack =
    fstype === 'gfs2'
      ? 'Picket replaces dlm_controld'
      : 'OCFS2 needs its own o2cb stack (tunefs.ocfs2 --update-cluster-stack)';
  cluster.report.note(
    element,
    `the file system must be unmounted on all nodes for the switch, because ${stack}`,
  );
  return ['clusterfs', common];
}

function convertVolumeGroup(conversion: Conversion): Converted | undefined {
  const { primitive, name, cluster } = conversion;
  const { element, parameters } = primitive;
  const isLegacy = isOcf(primitive, 'LVM');
  const isExclusive = isLegacy && isTrue(parameters.get('exclusive'));
  if (isExclusive && runsEverywhere(primitive))
    throw new Refusal(element, 'it is cloned, but activates its volume group exclusively. Remove the clone');
  if (isExclusive)
    cluster.report.note(
      element,
      'Picket does not run clvmd. If the volume group is clustered, deactivate it for the switch, and replace this resource with <clvm>',
    );
  if (isLegacy && !runsEverywhere(primitive)) return undefined;
  const {
    volgrpname,
    vgname = volgrpname,
    lvname,
    vg_access_mode: access = isLegacy ? 'clvmd' : undefined,
    activation_mode: mode = isLegacy ? 'shared' : 'exclusive',
    tag = 'pacemaker',
    partial_activation: partial,
    ...rest
  } = Object.fromEntries(parameters);
  noteIgnored(conversion, rest);
  const common = {
    name,
    vg_name: vgname,
    lv_name: lvname,
    partial_activation: isTrue(partial) ? 'yes' : undefined,
  };
  if (access !== 'lvmlockd' && access !== 'clvmd')
    return ['lvm', { ...common, vg_access_mode: access, tag: access === 'tagging' ? tag : undefined }];
  const change =
    access === 'clvmd'
      ? `, and converted with: vgchange --lock-type dlm ${vgname}`
      : ', because Picket replaces dlm_controld';
  cluster.report.note(element, `the volume group must be deactivated on all nodes for the switch${change}`);
  return ['clvm', { ...common, activation_mode: mode }];
}
