/** Resource types that appear in existing files but have no agent in this version. */

/** The suggested replacement for each type, or an empty string if there is none. */
export const TYPES_WITHOUT_AGENT: Readonly<Record<string, string>> = {
  'lvm-cluster': '',
  ASEHAagent: ocf('sybaseASE'),
  db2: ocf('db2'),
  'db2.sh': ocf('db2'),
  oradg: ocf('oracle'),
};

/** The attribute that names a resource without `name`, for types whose rgmanager agent had no `name`. */
export const NAMED_BY: Readonly<Record<string, string>> = { db2: 'instance', 'db2.sh': 'instance' };

/** Returns the attribute that names a resource of this type, which is `name` for most types. */
export function primaryAttribute(type: string): string {
  if (type === 'ip') return 'address';
  if (type === 'SAPInstance') return 'InstanceName';
  return type === 'SAPDatabase' ? 'SID' : 'name';
}

/** Types that rgmanager allows several services to share. A shared resource of any other type would run twice. */
export const SHAREABLE: ReadonlySet<string> = new Set([
  ...['clusterfs', 'gfs2', 'clvm', 'netfs', 'nfsexport', 'nfsclient', 'script', 'smb'],
]);

/** The hint for a shareable resource that two services define. Undefined for types that cannot be shared. */
export function sharingHint(type: string): string | undefined {
  return SHAREABLE.has(type)
    ? `define it once in <resources>, and refer to it with <${type} ref="..."/>`
    : undefined;
}

/** The child types that rgmanager's agents forbid directly inside each type. */
export const FORBIDDEN: Readonly<Record<string, readonly string[]>> = {
  ip: ['nfsclient', 'nfsexport'],
  netfs: ['nfsclient', 'nfsexport'],
  nfsexport: ['nfsexport'],
  nfsserver: ['nfsexport', 'nfsserver'],
  'bind-mount': ['nfsexport'],
};

function ocf(agent: string): string {
  return `<ocf name="..." agent="${agent}" .../>`;
}
