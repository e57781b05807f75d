/** The types based on the OCF agent Filesystem: fs, clusterfs, gfs2, netfs, bind-mount and btrfs. */
import type { AttributeFinding } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';
import {
  attribute,
  doubtful,
  flag,
  ignored,
  isOn,
  NAME,
  NFS_LOCK,
  passed,
  SELF_FENCE,
  wrong,
} from './attribute-kinds.ts';
import { blockDevice } from './block-device.ts';
import { isGfs2 } from './gfs2.ts';
import { given, type MappedAttribute, type MappedType } from './mapped-type.ts';

const AGENT = 'heartbeat:Filesystem';

const MOUNTPOINT = passed('mountpoint', 'directory', {
  type: 'path',
  required: true,
  unique: true,
  uniqueAmong: 'mount point',
  uniqueKey: withoutSlash,
});

const DEVICE = passed('device', 'device', {
  required: true,
  unique: true,
  uniqueAmong: 'device',
  uniqueKey: (device) => withoutSlash(blockDevice(device)),
  convert: blockDevice,
});

const OPTIONS = passed('options', 'options');

/** `safe` kills only users of the mount point. `true` would kill users of any mount of the file system. */
const FORCE_UNMOUNT: MappedAttribute = {
  ...flag('force_unmount', 'force_unmount', 'no'),
  convert: (value) => (isOn(value, false) ? 'safe' : 'false'),
};

/** Attributes that rgmanager's file systems have in common, beyond the mount itself. */
const COMMON: readonly MappedAttribute[] = [
  SELF_FENCE,
  NFS_LOCK,
  attribute('fsid'),
  ignored(
    'nfsrestart',
    'nest the nfsclient resources in an nfsserver resource, which releases the file system when it stops',
  ),
  ignored('quick_status', 'the monitor only reads the mount table'),
  ignored('use_findmnt', 'the monitor reads /proc/mounts'),
  ignored('nfs_client_cache', 'the monitor always rereads the export list'),
  ignored('active_monitor', 'add <action name="status" depth="20" interval="60s"/> for a write test'),
];

const CLUSTER_ATTRIBUTES: readonly MappedAttribute[] = [
  NAME,
  MOUNTPOINT,
  DEVICE,
  passed('fstype', 'fstype', { default: 'gfs2', anyCase: true }),
  OPTIONS,
  FORCE_UNMOUNT,
  ...COMMON,
];

export const FS: MappedType = {
  type: 'fs',
  agent: AGENT,
  attributes: [
    NAME,
    MOUNTPOINT,
    DEVICE,
    passed('fstype', 'fstype', { anyCase: true }),
    OPTIONS,
    FORCE_UNMOUNT,
    passed('force_fsck', 'run_fsck', {
      type: 'boolean',
      default: 'no',
      convert: (value) => (isOn(value, false) ? 'force' : 'auto'),
    }),
    ...COMMON,
  ],
  review: (attributes) => {
    const fstype = given(attributes, 'fstype');
    if (fstype === undefined || !['gfs', 'gfs2', 'ocfs2', 'nfs', 'nfs4', 'cifs'].includes(fstype)) return [];
    const better = ['gfs', 'gfs2', 'ocfs2'].includes(fstype) ? 'clusterfs' : 'netfs';
    return [wrong('fstype', `${fstype} is not a local file system`, `use <${better} .../>`)];
  },
};

export const CLUSTERFS: MappedType = {
  type: 'clusterfs',
  agent: AGENT,
  attributes: CLUSTER_ATTRIBUTES,
  review: reviewClusterType,
  hasLockspace: isGfs2,
};

export const GFS2: MappedType = { ...CLUSTERFS, type: 'gfs2' };

export const BTRFS: MappedType = {
  type: 'btrfs',
  agent: AGENT,
  fixed: { fstype: 'btrfs' },
  attributes: [
    NAME,
    MOUNTPOINT,
    // Subvolumes share a device.
    { ...DEVICE, unique: false },
    attribute('fstype', { default: 'btrfs', anyCase: true }),
    OPTIONS,
    FORCE_UNMOUNT,
    ...COMMON,
  ],
  review: (attributes) =>
    (given(attributes, 'fstype') ?? 'btrfs') === 'btrfs'
      ? []
      : [
          wrong(
            'fstype',
            'fstype must be btrfs for this resource type',
            'use <fs .../> for other file systems',
          ),
        ],
};

export const BIND_MOUNT: MappedType = {
  type: 'bind-mount',
  agent: AGENT,
  fixed: { fstype: 'none', options: 'bind' },
  attributes: [
    NAME,
    MOUNTPOINT,
    passed('source', 'device', { type: 'path', required: true }),
    FORCE_UNMOUNT,
    SELF_FENCE,
  ],
};

const NETWORK_TYPES = ['nfs', 'nfs4', 'cifs'];

export const NETFS: MappedType = {
  type: 'netfs',
  agent: AGENT,
  attributes: [
    NAME,
    MOUNTPOINT,
    attribute('host', { required: true, shapes: 'device' }),
    attribute('export', { shapes: 'device', required: true }),
    passed('fstype', 'fstype', { default: 'nfs', choices: NETWORK_TYPES }),
    OPTIONS,
    FORCE_UNMOUNT,
    attribute('no_unmount', { type: 'boolean', default: 'no' }),
    SELF_FENCE,
    ignored('use_findmnt', 'the monitor reads /proc/mounts'),
  ],
  derived: { device: networkDevice },
  review: (attributes) => {
    const findings: AttributeFinding[] = [];
    const fstype = given(attributes, 'fstype') ?? 'nfs';
    if (fstype !== 'cifs' && given(attributes, 'export')?.startsWith('/') === false)
      findings.push(wrong('export', 'export must be an absolute path for NFS'));
    if (/(?:^|,)\s*pass(?:word|wd)?\s*=/.test(attributes['options'] ?? ''))
      findings.push(
        doubtful(
          'options',
          'options contains a password',
          'move the password to a file and set options="credentials=/etc/..."',
        ),
      );
    return findings;
  },
};

/** Whether a stop leaves the file system mounted. This is safe because several nodes may mount it. */
export function staysMounted(attributes: Attributes): boolean {
  return !isOn(attributes['force_unmount'], false);
}

/** Like staysMounted, for netfs. */
export function netStaysMounted(attributes: Attributes): boolean {
  return isOn(attributes['no_unmount'], false);
}

function reviewClusterType(attributes: Attributes): readonly AttributeFinding[] {
  const fstype = given(attributes, 'fstype') ?? 'gfs2';
  if (fstype === 'gfs2' || fstype === 'ocfs2') return [];
  if (fstype === 'gfs')
    return [
      wrong(
        'fstype',
        'current kernels do not support gfs',
        'convert the file system to gfs2 and set fstype="gfs2"',
      ),
    ];
  const message = `${fstype} is not a cluster file system, and mounting it on two nodes would corrupt it`;
  return [wrong('fstype', message, 'use <fs .../>, which is mounted on one node at a time')];
}

/** Returns `server:/export`, with an IPv6 address in brackets, or `//server/share` for CIFS. */
function networkDevice(attributes: Attributes): string | undefined {
  const host = given(attributes, 'host');
  const path = given(attributes, 'export');
  if (host === undefined || path === undefined) return undefined;
  if (attributes['fstype']?.trim() === 'cifs') return `//${host}/${path.replace(/^\/+/, '')}`;
  return `${host.includes(':') && !host.startsWith('[') ? `[${host}]` : host}:${path}`;
}

function withoutSlash(path: string): string {
  return path.replace(/(?<=.)\/+$/, '');
}
