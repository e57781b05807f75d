/** The nfsclient type (OCF agent exportfs) and the nfsserver type. See also nfs-export.ts. */
import type { Attributes } from '../attributes.ts';
import { attribute, flag, ignored, NFS_LOCK, needless, passed, SERVICE_NAME } from './attribute-kinds.ts';
import { given, type MappedAttribute, type MappedType } from './mapped-type.ts';

export const EXPORT_PATH: MappedAttribute = attribute(
  'path',
  'Directory to export. Defaults to the mount point of the parent resource.',
  {
    type: 'path',
    required: true,
    inherit: 'mountpoint',
  },
);

export const EXPORT_FSID: MappedAttribute = attribute(
  'fsid',
  'File system ID for clients, identical on all nodes. Derived from the path by default.',
  { inherit: 'fsid', shapes: 'fsid' },
);

const CLIENT_PATH: MappedAttribute = { ...EXPORT_PATH, to: 'directory', inherit: 'path' };

export const NFSCLIENT: MappedType = {
  type: 'nfsclient',
  primary: 'name',
  summary: 'Grants clients access to the parent `nfsexport`.',
  agent: 'heartbeat:exportfs',
  // Current clients do not need the rmtab backup, which would be written to the exported file system.
  fixed: { rmtab_backup: 'none' },
  attributes: [
    attribute('name', 'Name of the resource.', { required: true }),
    passed('target', 'clientspec', 'A host, network, netgroup (`@name`) or pattern, as in exports(5).', {
      required: true,
    }),
    CLIENT_PATH,
    passed('options', 'options', 'Export options, as in exports(5).'),
    EXPORT_FSID,
    flag(
      'unlock_on_stop',
      'unlock_on_stop',
      'Release client locks when the last export of the file system stops.',
      'yes',
    ),
    flag(
      'wait_for_leasetime_on_stop',
      'wait_for_leasetime_on_stop',
      'On stop, wait until the NFSv4 client leases have expired. This requires a stop <action> with a longer timeout.',
      'no',
    ),
    needless('svcname', 'Picket supplies the service name'),
    SERVICE_NAME,
    NFS_LOCK,
    ignored('nfs_client_cache', 'the monitor always rereads the export list'),
    ignored('use_cache', 'the monitor always rereads the export list'),
    needless('allow_recover', 'a failed export is recovered together with its service'),
  ],
  derived: { fsid: fsidOf },
  place: ({ path }) => path,
};

export const NFSSERVER: MappedType = {
  type: 'nfsserver',
  primary: 'name',
  summary:
    "The kernel's NFS server, with its state (locks, leases) on a file system that moves with the service.",
  agent: 'heartbeat:nfsserver',
  attributes: [
    attribute('name', 'Name of the resource.', { required: true }),
    attribute('path', 'Mount point of the file system that stores the server state.', {
      type: 'path',
      shapes: 'nfs_shared_infodir',
      inherit: 'mountpoint',
    }),
    attribute('nfspath', 'State directory, relative to `path`.', {
      shapes: 'nfs_shared_infodir',
      default: '.clumanager/nfs',
    }),
    passed('nfs_ip', 'nfs_ip', 'Comma-separated addresses that clients use to reach the server.'),
    attribute(
      'nfs_server_scope',
      'Host name that the server uses on all nodes, so that clients can reclaim their locks.',
      { shapes: 'nfs_server_scope' },
    ),
    attribute('krbhost', 'RHEL 6 name for `nfs_server_scope`: the Kerberos host name of the server.', {
      shapes: 'nfs_server_scope',
    }),
    ignored('statdport', 'set the rpc.statd port in /etc/nfs.conf'),
    SERVICE_NAME,
    NFS_LOCK,
  ],
  derived: {
    nfs_server_scope: (attributes) => given(attributes, 'nfs_server_scope') ?? given(attributes, 'krbhost'),
    nfs_shared_infodir: (attributes) => {
      const path = given(attributes, 'path');
      if (path === undefined) return undefined;
      const directory = given(attributes, 'nfspath') ?? '.clumanager/nfs';
      return `${path.replace(/\/+$/, '')}/${directory.replace(/^\/+/, '')}`;
    },
  },
};

/** Takes the file system ID from the attribute or the options, or else derives it from the path. */
function fsidOf(attributes: Attributes): string | undefined {
  const own = given(attributes, 'fsid') ?? /(?:^|,)\s*fsid=([^,\s]+)/.exec(attributes['options'] ?? '')?.[1];
  const path = given(attributes, 'path');
  return own ?? (path === undefined ? undefined : String(numberOf(path)));
}

/** 1 .. 2^31 - 1, by FNV-1a (http://www.isthe.com/chongo/tech/comp/fnv/). */
function numberOf(text: string): number {
  const hash = [...new TextEncoder().encode(text)].reduce(
    (sum, byte) => Math.imul(sum ^ byte, 0x01000193) >>> 0,
    0x811c9dc5,
  );
  return hash % 0x7fffffff || 1;
}
