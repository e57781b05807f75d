/**
 * The tables for order.ts: the start and stop order of sibling resources by type, which depends on the parent's type,
 * and the forbidden nestings.
 *
 * The sequences follow the levels declared by rgmanager's agents (service.sh, fs.sh, clusterfs.sh, nfsserver.sh,
 * nfsexport.sh), with two additions at service level. `drbd` starts first and stops last, because file systems on a
 * replicated disk need it. `vm` starts last and stops first, because a guest needs everything else. rgmanager treats
 * both like any unlisted type.
 */

import { FORBIDDEN } from './known-types.ts';

/** A placeholder for all types that a sequence does not list. */
const OTHERS = '*';

interface Sequences {
  readonly start: readonly string[];
  readonly stop: readonly string[];
}

const IN_A_SERVICE: Sequences = {
  start: [
    ...['drbd', 'lvm', 'fs', 'clusterfs', 'netfs', 'nfsexport', 'nfsclient', 'ip', 'smb', 'script'],
    ...[OTHERS, 'vm'],
  ],
  // This is not the exact reverse, because the address must go down before the Samba server that uses it.
  stop: [
    ...['vm', OTHERS],
    ...['script', 'ip', 'smb', 'nfsclient', 'nfsexport', 'netfs', 'clusterfs', 'fs', 'lvm', 'drbd'],
  ],
};

/** Inside a file system, fs and clusterfs share a level. rgmanager handles fs first on both start and stop. */
const IN_A_FILE_SYSTEM: Sequences = {
  start: ['fs', 'clusterfs', 'nfsexport', OTHERS],
  stop: [OTHERS, 'nfsexport', 'fs', 'clusterfs'],
};

/** Exports start before the address that clients use, and stop after it. */
const IN_AN_NFS_SERVER: Sequences = { start: ['nfsclient', 'ip', OTHERS], stop: [OTHERS, 'ip', 'nfsclient'] };

const IN_AN_EXPORT: Sequences = { start: ['nfsclient', OTHERS], stop: [OTHERS, 'nfsclient'] };

const ANYWHERE: Sequences = { start: [OTHERS], stop: [OTHERS] };

const SEQUENCES: ReadonlyMap<string, Sequences> = new Map([
  ['service', IN_A_SERVICE],
  ['fs', IN_A_FILE_SYSTEM],
  ['clusterfs', IN_A_FILE_SYSTEM],
  ['nfsserver', IN_AN_NFS_SERVER],
  ['nfsexport', IN_AN_EXPORT],
  ['bind-mount', IN_AN_EXPORT],
]);

/** Equivalent types share a position in the order. */
const LIKE: ReadonlyMap<string, string> = new Map([
  ['gfs2', 'clusterfs'],
  ['clvm', 'lvm'],
  ['systemd', 'script'],
]);

/**
 * Returns the position of a type among its siblings. Lower positions come first, and equal ones keep the file order.
 * `parent` is the enclosing type, or `service` at the top level.
 */
export function placeOf(op: 'start' | 'stop', type: string, parent: string): number {
  const sequence = (SEQUENCES.get(LIKE.get(parent) ?? parent) ?? ANYWHERE)[op];
  const place = sequence.indexOf(LIKE.get(type) ?? type);
  return place < 0 ? sequence.indexOf(OTHERS) : place;
}

/** Whether rgmanager silently skips such a child and its descendants. Validation of cluster.xml rejects it. */
export function isForbidden(type: string, parent: string): boolean {
  return FORBIDDEN[parent]?.includes(type) ?? false;
}
