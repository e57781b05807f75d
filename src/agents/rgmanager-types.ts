/** Maps the rgmanager resource types to the agents that implement them. */
import type { Agent, Operation } from '#src/config/agent.ts';
import { isDlmControldInUse, withLockManager } from './lock-manager.ts';
import { withLink } from './mapped/address-agent.ts';
import { IP } from './mapped/addresses.ts';
import { createMapped } from './mapped/create-mapped.ts';
import {
  MYSQL,
  ORACLEDB_INSTANCE,
  ORACLEDB_LISTENER,
  ORAINSTANCE,
  ORALISTENER,
  POSTGRES,
} from './mapped/databases.ts';
import { detectingDuplicates } from './mapped/duplicate-address.ts';
import { preservingLocks } from './mapped/export-locks.ts';
import { restoringExports } from './mapped/export-restore.ts';
import * as filesystems from './mapped/filesystems.ts';
import { detectingForeignMounts } from './mapped/foreign-mounts.ts';
import { isGfs2, mountingGfs2 } from './mapped/gfs2.ts';
import { detectingWithdrawal, toleratingBlockedIo } from './mapped/gfs2-mounts.ts';
import { hidingContent } from './mapped/hidden-volumes.ts';
import { withLvmlockd } from './mapped/lvmlockd.ts';
import type { MappedType } from './mapped/mapped-type.ts';
import { movingVolumes } from './mapped/moving-volumes.ts';
import { NFSCLIENT, NFSSERVER } from './mapped/nfs.ts';
import { SAP_DATABASE, SAP_INSTANCE } from './mapped/sap.ts';
import { APACHE, NAMED, OPENLDAP, TOMCATS } from './mapped/servers.ts';
import { type AlsoUnmounts, unmountingOwn } from './mapped/unmounting.ts';
import { CLVM, groupOf, LVM } from './mapped/volumes.ts';
import { createNfsExport, NFS_UNIT } from './nfs-export.ts';
import { createSambaAgents } from './samba.ts';
import { createScriptAgent } from './script.ts';
import { createSequence } from './sequence.ts';
import { createSharing } from './sharing.ts';
import { toleratingRestarts } from './systemd.ts';

const { FS, BIND_MOUNT, BTRFS, CLUSTERFS, GFS2, NETFS, netStaysMounted, staysMounted } = filesystems;

/** Types that need nothing beyond their table. */
const PLAIN: readonly MappedType[] = [
  ...[APACHE, NAMED, OPENLDAP, ...TOMCATS, MYSQL, POSTGRES],
  ...[ORAINSTANCE, ORALISTENER, SAP_INSTANCE, SAP_DATABASE],
];

/** All tables, so that tests can compare them with the agents' metadata. */
export const TABLES: readonly MappedType[] = [
  NFSSERVER,
  ...PLAIN,
  LVM,
  CLVM,
  ...[FS, BIND_MOUNT, BTRFS, IP, CLUSTERFS, GFS2, NETFS, NFSCLIENT, ORACLEDB_LISTENER, ORACLEDB_INSTANCE],
];

/** Creates agents for all rgmanager types. `ocf` executes the mapped ones. */
export function createExistingTypes(ocf: Agent): readonly Agent[] {
  const mapped = (table: MappedType): Agent => createMapped(table, ocf);
  const mounted = (table: MappedType, also: AlsoUnmounts): Agent => unmountingOwn(mapped(table), also);
  const shared = (table: MappedType): Agent => {
    const plain = mounted(table, 'none');
    return detectingWithdrawal(toleratingBlockedIo(withLockManager(plain, mountingGfs2(plain))));
  };
  const group = (table: MappedType): Agent => withLockManager(mapped(table), withLvmlockd(mapped(table)));
  const mountpoint = (attributes: Readonly<Record<string, string>>): string => attributes['mountpoint'] ?? '';
  const clustered = { key: mountpoint, unused: 'not-running', stays: staysClustered } as const;
  const { samba, smb } = createSambaAgents();
  const named = (_: unknown, name: string): string => name;
  return [
    detectingForeignMounts(mounted(FS, 'all')),
    mounted(BIND_MOUNT, 'none'),
    detectingForeignMounts(mounted(BTRFS, 'subvolume')),
    toleratingRestarts(mapped(NFSSERVER), () => NFS_UNIT),
    ...PLAIN.map(mapped),
    hidingContent(group(LVM)),
    movingVolumes(
      createSharing(group(CLVM), {
        key: (attributes, name) => `${groupOf(attributes, name)}/${attributes['lv_name'] ?? ''}`,
        unused: 'not-running',
      }),
    ),
    detectingDuplicates(withLink(mapped(IP))),
    createSharing(shared(CLUSTERFS), clustered),
    createSharing(shared(GFS2), clustered),
    createSharing(mounted(NETFS, 'none'), {
      key: mountpoint,
      unused: 'not-running',
      stays: ({ resource }) => netStaysMounted(resource.attributes),
    }),
    createSharing(
      toleratingRestarts(createNfsExport(), () => NFS_UNIT),
      { key: named, unused: 'not-running' },
    ),
    createSharing(restoringExports(preservingLocks(mapped(NFSCLIENT))), {
      key: ({ path, target }) => `${path ?? ''} ${target ?? ''}`,
      unused: 'look',
    }),
    createSequence([mapped(ORACLEDB_LISTENER), mapped(ORACLEDB_INSTANCE)]),
    samba,
    createSharing(smb, { key: ({ unit }) => unit ?? '', unused: 'look' }),
    createSharing(toleratingRestarts(createScriptAgent()), {
      key: ({ file }, name) => file ?? name,
      unused: 'look',
    }),
  ];
}

/** GFS2 cannot stay mounted on a node that has left the cluster, because no daemon controls its locks there. */
async function staysClustered(operation: Operation): Promise<boolean> {
  const { attributes } = operation.resource;
  return staysMounted(attributes) && (!isGfs2(attributes) || (await isDlmControldInUse(operation)) === true);
}
