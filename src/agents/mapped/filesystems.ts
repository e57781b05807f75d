/** The types based on the OCF agent Filesystem: fs, clusterfs, gfs2, netfs, bind-mount and btrfs. */
import type { AttributeFinding } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';
import {
  attribute,
  doubtful,
  flag,
  ignored,
  isOn,
  NFS_LOCK,
  passed,
  SELF_FENCE,
  wrong,
} from './attribute-kinds.ts';
import { blockDevice } from './block-device.ts';
import { isGfs2 } from './gfs2.ts';
import { given, type MappedAttribute, type MappedType } from './mapped-type.ts';

const AGENT = 'heartbeat:Filesystem';

const NAME = attribute('name', 'Name of the resource.', { required: true });

const MOUNTPOINT = passed('mountpoint', 'directory', 'Mount point. Created if it does not exist.', {
  type: 'path',
  required: true,
  unique: true,
  uniqueAmong: 'mount point',
  uniqueKey: withoutSlash,
});

const DEVICE = passed('device', 'device', 'The block device, or `LABEL=...` or `UUID=...`.', {
  required: true,
  unique: true,
  uniqueAmong: 'device',
  uniqueKey: (device) => withoutSlash(blockDevice(device)),
  convert: blockDevice,
});

const OPTIONS = passed('options', 'options', 'Mount options, as for `mount -o`.');

/** `safe` kills only users of the mount point. `true` would kill users of any mount of the file system. */
const FORCE_UNMOUNT: MappedAttribute = {
  ...flag(
    'force_unmount',
    'force_unmount',
    'On stop, send SIGTERM and then SIGKILL to processes that use the mount. Otherwise, the stop fails while the mount is in use.',
    'no',
  ),
  convert: (value) => (isOn(value, false) ? 'safe' : 'false'),
};

/** Attributes that rgmanager's file systems have in common, beyond the mount itself. */
const COMMON: readonly MappedAttribute[] = [
  SELF_FENCE,
  NFS_LOCK,
  attribute(
    'fsid',
    'File system ID for NFS clients. Nested `nfsexport` and `nfsclient` resources inherit it.',
  ),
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
  passed('fstype', 'fstype', 'File system type: gfs2 or ocfs2.', { default: 'gfs2', anyCase: true }),
  OPTIONS,
  {
    ...FORCE_UNMOUNT,
    doc: 'When the last local service that uses the mount stops, send SIGTERM and then SIGKILL to processes that use it. Otherwise, the stop fails while GFS2 is in use; OCFS2, and GFS2 under dlm_controld, stay mounted.',
  },
  ...COMMON,
];

export const FS: MappedType = {
  type: 'fs',
  primary: 'name',
  summary: 'A file system that is mounted on one node at a time.',
  agent: AGENT,
  attributes: [
    NAME,
    MOUNTPOINT,
    DEVICE,
    passed('fstype', 'fstype', 'File system type, such as ext4 or xfs. Detected automatically by default.', {
      anyCase: true,
    }),
    OPTIONS,
    FORCE_UNMOUNT,
    passed('force_fsck', 'run_fsck', 'Run fsck before every mount, even on a journaling file system.', {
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
  primary: 'name',
  summary:
    'A cluster file system. Several services on a node can share it, and it is unmounted when the last one stops.',
  agent: AGENT,
  attributes: CLUSTER_ATTRIBUTES,
  review: reviewClusterType,
  hasLockspace: isGfs2,
};

export const GFS2: MappedType = { ...CLUSTERFS, type: 'gfs2', summary: 'Alias for clusterfs.' };

export const BTRFS: MappedType = {
  type: 'btrfs',
  primary: 'name',
  summary: 'A btrfs file system or one of its subvolumes (`options="subvol=a"`).',
  agent: AGENT,
  fixed: { fstype: 'btrfs' },
  attributes: [
    NAME,
    MOUNTPOINT,
    // Subvolumes share a device.
    { ...DEVICE, unique: false },
    attribute('fstype', 'Must be btrfs.', { default: 'btrfs', anyCase: true }),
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
  primary: 'name',
  summary: 'A bind mount, which makes a directory available at a second path.',
  agent: AGENT,
  fixed: { fstype: 'none', options: 'bind' },
  attributes: [
    NAME,
    MOUNTPOINT,
    passed('source', 'device', 'Directory to mount.', { type: 'path', required: true }),
    FORCE_UNMOUNT,
    SELF_FENCE,
  ],
};

const NETWORK_TYPES = ['nfs', 'nfs4', 'cifs'];

export const NETFS: MappedType = {
  type: 'netfs',
  primary: 'name',
  summary: 'An NFS or CIFS mount.',
  agent: AGENT,
  attributes: [
    NAME,
    MOUNTPOINT,
    attribute('host', 'Host name or address of the server.', { required: true, shapes: 'device' }),
    attribute('export', 'Exported directory (NFS) or share name (CIFS).', {
      shapes: 'device',
      required: true,
    }),
    passed('fstype', 'fstype', 'File system type: nfs, nfs4 or cifs.', {
      default: 'nfs',
      choices: NETWORK_TYPES,
    }),
    OPTIONS,
    FORCE_UNMOUNT,
    attribute('no_unmount', 'Leave the file system mounted when the service stops.', {
      type: 'boolean',
      default: 'no',
    }),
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
