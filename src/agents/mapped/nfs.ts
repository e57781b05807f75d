/** The nfsclient type (OCF agent exportfs) and the nfsserver type. See also nfs-export.ts. */
import type { Attributes } from '../attributes.ts';
import { attribute, flag, ignored, NFS_LOCK, needless, passed, SERVICE_NAME } from './attribute-kinds.ts';
import { given, type MappedAttribute, type MappedType } from './mapped-type.ts';

export const EXPORT_PATH: MappedAttribute = attribute('path', {
  type: 'path',
  required: true,
  inherit: 'mountpoint',
});

export const EXPORT_FSID: MappedAttribute = attribute('fsid', { inherit: 'fsid', shapes: 'fsid' });

const CLIENT_PATH: MappedAttribute = { ...EXPORT_PATH, to: 'directory', inherit: 'path' };

export const NFSCLIENT: MappedType = {
  type: 'nfsclient',
  agent: 'heartbeat:exportfs',
  // Current clients do not need the rmtab backup, which would be written to the exported file system.
  fixed: { rmtab_backup: 'none' },
  attributes: [
    attribute('name', { required: true }),
    passed('target', 'clientspec', { required: true }),
    CLIENT_PATH,
    passed('options', 'options'),
    EXPORT_FSID,
    flag('unlock_on_stop', 'unlock_on_stop', 'yes'),
    flag('wait_for_leasetime_on_stop', 'wait_for_leasetime_on_stop', 'no'),
    needless('svcname'),
    SERVICE_NAME,
    NFS_LOCK,
    ignored('nfs_client_cache', 'the monitor always rereads the export list'),
    ignored('use_cache', 'the monitor always rereads the export list'),
    needless('allow_recover'),
  ],
  derived: { fsid: fsidOf },
  place: ({ path }) => path,
};

export const NFSSERVER: MappedType = {
  type: 'nfsserver',
  agent: 'heartbeat:nfsserver',
  attributes: [
    attribute('name', { required: true }),
    attribute('path', { type: 'path', shapes: 'nfs_shared_infodir', inherit: 'mountpoint' }),
    attribute('nfspath', { shapes: 'nfs_shared_infodir', default: '.clumanager/nfs' }),
    passed('nfs_ip', 'nfs_ip'),
    attribute('nfs_server_scope', { shapes: 'nfs_server_scope' }),
    attribute('krbhost', { shapes: 'nfs_server_scope' }),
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
