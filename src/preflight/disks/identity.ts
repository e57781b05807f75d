/** Determines which disk a path refers to on this host, however it is spelled. */
import { type Mount, mountOf, readMounts } from '#src/agents/mapped/mount-table.ts';
import { isOwnStorage } from '#src/base/own-storage.ts';
import type { Clock, Commands, Files, Millis } from '#src/base/ports.ts';
import { SHARED as SHARED_MOUNTS } from '#src/libvirt/image-locks.ts';
import { blockIdentifier, type DiskIdentity, networkKeys } from './block-identity.ts';
import { type Fingerprint, ROOT } from './fingerprint.ts';
import { deviceName, examinePaths, type PathFacts } from './path-facts.ts';

export interface IdentityDeps {
  readonly clock: Pick<Clock, 'now'>;
  readonly commands: Pick<Commands, 'run'>;
  readonly files: Pick<Files, 'read' | 'list' | 'device'>;
  /** Distinguishes this host's local files from those of other hosts. */
  readonly nodeName: string;
  /** Returns the path of a libvirt storage volume, if libvirt reports it. Never rejects. */
  readonly volumePath: (pool: string, volume: string) => Promise<string | undefined>;
}

export interface DiskIdentities {
  /** Examines the disks whose last result is older than `maxAge`, except on storage that hangs. Never rejects. */
  refresh(sources: readonly string[], maxAge: Millis): Promise<void>;
  /** Examines the disks now, unless they were found `since` that time. Returns the error of slow storage. Never rejects. */
  require(sources: readonly string[], timeout: Millis, since?: Millis): Promise<Error | undefined>;
  /** The last result. A disk that is missing or was never examined is identified by its name alone. */
  of(source: string): DiskIdentity;
  /** The disk's path without symbolic links. Undefined if the disk is missing or was never examined. */
  pathOf(source: string): string | undefined;
  /** Undefined if the disk is missing, or has not been examined since that time. */
  fingerprintOf(source: string, since: Millis): Fingerprint | undefined;
  /** Where a disk should be that was not found since that time. */
  absenceOf(source: string, since: Millis): Pick<Result, 'resolved' | 'export'> | undefined;
}

/** File systems that only one host mounts at a time, as stat names them. */
const LOCAL = ['ext2/ext3', 'xfs', 'btrfs', 'zfs', 'f2fs', 'tmpfs'];
const SHARED = ['nfs', 'cifs', 'smb2', 'ceph', 'gfs/gfs2', 'ocfs2'];
/** ZFS volumes and RAM disks. */
const LOCAL_DEVICE = /^\/dev\/(?:zd|z?ram)\d/;
/** Keeps the script's output within the limit for a command. */
const BATCH_SIZE = 50;
const TIMEOUT: Millis = 3_000;
/** A process that hangs on dead storage may be unkillable, so such storage is left alone for this long. */
const HUNG_PAUSE: Millis = 5 * 60_000;
const FORGET_AFTER: Millis = 24 * 3_600_000;

interface Result extends DiskIdentity {
  readonly at: Millis;
  readonly exists: boolean;
  readonly resolved: string;
  readonly export: string | undefined;
  readonly fingerprint: Fingerprint;
}

export function createDiskIdentities(deps: IdentityDeps): DiskIdentities {
  const { clock } = deps;
  const results = new Map<string, Result>();
  const volumes = new Map<string, string>();
  const hungUntil = new Map<string, Millis>();
  /** The latest `refresh` in progress, by path. */
  const refreshing = new Map<string, { readonly at: Millis; readonly done: Promise<unknown> }>();
  const pathOf = (source: string): string => volumes.get(source) ?? source;

  async function pathsOf(sources: readonly string[]): Promise<readonly string[]> {
    const lookups = [...new Set(sources)].map(async (source) => {
      const [, pool, volume] = /^volume:([^/]*)\/(.*)$/.exec(source) ?? [];
      const path = pool && volume && (await deps.volumePath(pool, volume));
      if (path) volumes.set(source, path);
      return pathOf(source);
    });
    return (await Promise.all(lookups)).filter((path) => /^\/[^\n\0]*$/.test(path));
  }

  async function examineBatch(paths: readonly string[], timeout: Millis): Promise<Error | undefined> {
    const at = clock.now();
    const facts = await examinePaths(deps, paths, timeout);
    if (facts instanceof Error) return facts;
    const identifyBlock = blockIdentifier(deps.files);
    const hasFiles = facts.values().some(({ resolved }) => !resolved.startsWith('/dev/'));
    const mounts = hasFiles ? await readMounts(deps.files).catch(() => []) : [];
    for (const [path, found] of facts) {
      const { resolved, kind = '', inode = '', device = '', type = '' } = found;
      const block = kind.startsWith('block') ? await identifyBlock(device) : undefined;
      const inodes = [
        `inode ${inode}`,
        ...(LOCAL.includes(type) ? [`id ${deps.nodeName} inode ${inode}`] : []),
      ];
      const own = block?.keys ?? (kind.startsWith('regular') ? inodes : []);
      const exported = exportOf(mounts, resolved);
      const fingerprint = /^(?:regular|directory)/.test(kind)
        ? await fileFingerprint(found, exported, identifyBlock)
        : { ids: block?.ids ?? {} };
      const keys = [
        nameKey(resolved),
        ...own,
        ...(LOCAL_DEVICE.test(resolved) ? [`id ${deps.nodeName} ${resolved}`] : []),
      ];
      if ((results.get(path)?.at ?? at) > at) continue;
      results.set(path, {
        keys,
        underlying: block?.underlying ?? [],
        at,
        exists: kind !== '',
        resolved,
        export: exported,
        fingerprint,
      });
    }
    return undefined;
  }

  /** Each storage has its own process, so that one which hangs does not hide the others. */
  async function examine(paths: readonly string[], timeout: Millis): Promise<Error | undefined> {
    const errors = [...Map.groupBy(paths, storageOf)].map(async ([storage, all]) => {
      let error: Error | undefined;
      for (let at = 0; at < all.length; at += BATCH_SIZE)
        error ??= await examineBatch(all.slice(at, at + BATCH_SIZE), timeout);
      if (error === undefined) hungUntil.delete(storage);
      else if (storage !== '') hungUntil.set(storage, clock.now() + HUNG_PAUSE);
      return error;
    });
    return (await Promise.all(errors)).find((error) => error !== undefined);
  }

  const isResponsive = (path: string): boolean => clock.now() >= (hungUntil.get(storageOf(path)) ?? 0);

  /** Also examines the files behind loop devices, which may have other names too. */
  async function examineStack(paths: readonly string[], timeout: Millis): Promise<Error | undefined> {
    const error = await examine(paths, timeout);
    const files = paths.flatMap((path) => filesIn(results.get(path)?.underlying ?? []));
    await examine([...new Set(files)].filter(isResponsive), TIMEOUT);
    return error;
  }

  /** Every start compares its disks with all others, so concurrent starts share the examinations that are recent enough. */
  async function refreshPaths(paths: readonly string[], maxAge: Millis): Promise<void> {
    const at = clock.now();
    const shared = paths.map((path) => {
      const other = results.get(path)?.exists === true ? refreshing.get(path) : undefined;
      return other !== undefined && at - other.at < maxAge ? other.done : undefined;
    });
    const own = paths.filter((_, index) => shared[index] === undefined);
    const done = examineStack(own, TIMEOUT);
    for (const path of own) refreshing.set(path, { at, done });
    await done;
    for (const path of own) if (refreshing.get(path)?.done === done) refreshing.delete(path);
    for (const other of new Set(shared)) await other;
  }

  function withInodes(keys: readonly string[]): readonly string[] {
    const ofFiles = filesIn(keys).flatMap((file) => results.get(file)?.keys ?? []);
    return [...new Set([...keys, ...ofFiles.filter((key) => key.startsWith('inode '))])];
  }

  function fingerprintOf(source: string, since: Millis): Fingerprint | undefined {
    const result = results.get(pathOf(source));
    return result?.exists === true && result.at >= since ? result.fingerprint : undefined;
  }

  return {
    async refresh(sources, maxAge) {
      const now = clock.now();
      for (const [path, { at }] of results) if (now - at > FORGET_AFTER) results.delete(path);
      const outdated = sources.filter((source) => {
        const last = results.get(pathOf(source));
        // A missing disk appears as soon as its service has activated the storage.
        return last === undefined || !last.exists || now - last.at >= maxAge;
      });
      await refreshPaths((await pathsOf(outdated)).filter(isResponsive), maxAge);
    },
    async require(sources, timeout, since = Infinity) {
      const due = sources.filter((source) => fingerprintOf(source, since) === undefined);
      return examineStack(await pathsOf(due), timeout);
    },
    pathOf(source) {
      const result = results.get(pathOf(source));
      return result?.exists === true ? result.resolved : undefined;
    },
    fingerprintOf,
    absenceOf(source, since) {
      const result = results.get(pathOf(source));
      return result?.exists === false && result.at >= since ? result : undefined;
    },
    of(source) {
      const { keys = [], underlying = [] } = results.get(pathOf(source)) ?? {};
      return {
        keys: [nameKey(source), ...(underlying.length > 0 ? withInodes(keys) : keys)],
        underlying: [...withInodes(underlying), ...networkKeys(pathOf(source))],
      };
    },
  };
}

function filesIn(keys: readonly string[]): readonly string[] {
  return keys.flatMap((key) => /^path (\/.*)$/.exec(key)?.[1] ?? []);
}

/** Includes the server's address, because a host keeps its mount when the name is given to another server. */
function exportOf(mounts: readonly Mount[], path: string): string | undefined {
  const mount = mountOf(mounts, path);
  if (mount === undefined || !SHARED_MOUNTS.includes(mount.type)) return undefined;
  const { type, source, root, options } = mount;
  // Without that option, each SMB client invents its own inode numbers.
  if (source.startsWith('/dev/') || (/cifs|smb/.test(type) && !options.includes('serverino')))
    return undefined;
  const names = `${root}/${path.slice(mount.path.length)}`.split('/').slice(0, -1).filter(Boolean);
  const address = options.find((one) => one.startsWith('addr='))?.slice('addr='.length) ?? '';
  return [source.replace(/\/$/, ''), ...names].join('/') + (source.includes(address) ? '' : ` (${address})`);
}

async function fileFingerprint(
  { type = '', id = '', inode = '', isOnSystemDisk }: PathFacts,
  exported: string | undefined,
  identifyBlock: ReturnType<typeof blockIdentifier>,
): Promise<Fingerprint> {
  const [device = '', number = ''] = inode.split(':');
  const { ids } = await identifyBlock(deviceName(Number(device)));
  if (exported !== undefined) return { ids, fileSystem: 'shared', inode: number, export: exported };
  if (SHARED.includes(type)) return { ids, fileSystem: 'shared', inode: number };
  if (!LOCAL.includes(type)) return { ids, inode: number };
  // The ID of XFS depends on the device number, so only that of a file system which never changes hosts is evidence.
  const root = isOnSystemDisk === true && { [ROOT]: id };
  if (!root && Object.keys(ids).length === 0) return { ids, inode: number };
  return { ids: { ...ids, ...root }, fileSystem: 'local', inode: number };
}

/** The part of an identity that other hosts can compare. Undefined if it would not identify the disk. */
export function portable({ keys, underlying }: DiskIdentity): DiskIdentity | undefined {
  const ids = (all: readonly string[]): readonly string[] => all.filter((key) => key.startsWith('id '));
  const remote = underlying.filter((key) => /^path (?:rbd|iscsi):/.test(key));
  return ids(keys).length === 0
    ? undefined
    : { keys: ids(keys), underlying: [...ids(underlying), ...remote] };
}

/** Approximates the mount point. Empty for storage that cannot hang. */
function storageOf(path: string): string {
  return isOwnStorage(path) ? '' : path.split('/').slice(0, -1).slice(0, 3).join('/');
}

/** Both paths of a logical volume have the same key, because neither exists while it is inactive. */
function nameKey(source: string): string {
  // A definition may omit the default port.
  if (source.startsWith('nbd:')) return `path ${source.replace(/:10809$/, '')}`;
  const names = /^\/dev\/mapper\/((?:[^-]|--)+)-((?:[^-]|--)+)$/.exec(source)?.slice(1);
  return `path ${names === undefined ? source : `/dev/${names.join('/').replaceAll('--', '-')}`}`;
}
