/** Interprets the kernel state of a DRBD resource: whether the local copy may be used, and which faults it has. */
import type { DrbdConnection, DrbdResource, DrbdState } from '#src/base/ports.ts';
import type { PrerequisiteFault, PrerequisiteState, ReplicaState } from '#src/config/agent.ts';

export type Promotion =
  | { readonly kind: 'yes' }
  /** A peer is missing. DRBD must verify that it is off, which requires a fencing policy. */
  | { readonly kind: 'alone' }
  /** A peer is recorded as Primary. Only a promotion attempt makes DRBD check whether it is alive. */
  | { readonly kind: 'contested' }
  /** With `wait`, the fault may clear within seconds. */
  | { readonly kind: 'wait' | 'no'; readonly fault: PrerequisiteFault };

export function isUp(state: DrbdState): state is DrbdResource {
  return state !== undefined && !('problem' in state);
}

/**
 * Returns the state of a connection, but `Connecting` as long as its handshake can still end in a split brain.
 * `replication` holds the state of each volume that DRBD lists for the peer. `volumes` is the number of local volumes.
 *
 * DRBD 8.4, and DRBD 9 with an older peer, report Connected as soon as the sockets are open. They then compare one
 * volume at a time. A volume is `Off` until then, and the peer's role is Unknown until the first one is done. Each side
 * decides on its own, so a sync source knows that the peer agrees only when the peer's bitmap has arrived.
 */
export function connectionState(
  { state, peerRole }: Pick<DrbdConnection, 'state' | 'peerRole'>,
  replication: readonly string[],
  volumes: number,
): string {
  const agreed = replication.filter((one) => one !== 'Off' && one !== 'WFBitMapS');
  return state === 'Connected' && (peerRole === 'Unknown' || agreed.length < volumes) ? 'Connecting' : state;
}

/** DRBD 8.4 does not list a StandAlone connection. The parser supplies it, so that every resource has a connection. */
export function withStandAlone(listed: readonly DrbdConnection[]): readonly DrbdConnection[] {
  if (listed.length > 0) return listed;
  return [{ name: 'peer', peerId: undefined, state: 'StandAlone', peerRole: 'Unknown', peerDisks: [] }];
}

export function isConnected({ connections }: DrbdResource): boolean {
  return connections.length > 0 && connections.every(({ state }) => state === 'Connected');
}

const CLOSING: ReadonlySet<string> = new Set([
  'Timeout',
  'BrokenPipe',
  'NetworkFailure',
  'ProtocolError',
  'TearDown',
]);

/**
 * Whether DRBD is still closing a lost connection, for which it waits for the local disk (drbd_disconnected). Until that is
 * done, it neither calls its handler nor reconnects.
 */
export function isClosing({ connections }: DrbdResource): boolean {
  return connections.length === 1 && connections.every(({ state }) => CLOSING.has(state));
}

/** Whether a volume in this replication state is being resynced. `drbdadm verify` only compares the copies. */
export function isResync(replication: string): boolean {
  return !['Established', 'Off'].includes(replication) && !isVerification(replication);
}

export function isVerification(replication: string): boolean {
  return replication === 'VerifyS' || replication === 'VerifyT';
}

/**
 * The resource may become Primary if all volumes are up to date and no live peer is Primary. `both` allows two
 * Primaries, either permanently or during a migration.
 */
export function mayPromote(resource: DrbdResource, both: boolean): Promotion {
  const { disks, connections } = resource;
  const stops = 'start';
  if (resource.isClient === true) return { kind: 'no', fault: { code: 'client', stops } };
  const missing = disks.find((disk) => NO_DISK.has(disk));
  if (disks.length === 0 || missing) return { kind: 'no', fault: { code: 'diskless', stops, disk: missing } };
  const stale = disks.find((disk) => disk !== 'UpToDate');
  if (stale === 'Consistent') return { kind: 'wait', fault: { code: 'consistent', stops } };
  if (stale !== undefined)
    return { kind: 'no', fault: { code: 'stale', stops, disk: stale, resync: resyncOf(resource) } };
  if (!both && connections.some(({ peerRole }) => peerRole === 'Primary')) return { kind: 'contested' };
  return { kind: isConnected(resource) ? 'yes' : 'alone' };
}

/** What prevents using the local copy or taking it offline. Undefined if nothing does. */
export function obstacleOf(resource: DrbdResource): PrerequisiteFault | undefined {
  const found = mayPromote(resource, true);
  if ('fault' in found) return found.fault;
  const isCurrent = ({ state, peerDisks }: DrbdConnection): boolean =>
    state === 'Connected' && peerDisks.length > 0 && peerDisks.every((disk) => disk === 'UpToDate');
  if (resource.connections.some(isCurrent)) return undefined;
  return found.kind === 'alone'
    ? { code: 'disconnected', stops: 'move' }
    : { code: 'only-copy', stops: 'leave', resync: resyncOf(resource) };
}

/** Classifies the fault of the local copy, for the warning on all nodes. Undefined if it has none. */
export function copyFault(resource: DrbdResource): PrerequisiteState['copy'] {
  const found = mayPromote(resource, true);
  if (found.kind === 'yes' || resource.isClient === true) return undefined;
  if ('fault' in found && found.fault.code === 'diskless') return 'diskless';
  return isConnected(resource) || hasResync(resource) ? 'resyncing' : 'disconnected';
}

/** Undefined while a volume has no disk, or is still attaching. */
export function replicaState({
  role,
  suspended,
  disks,
  connections,
}: DrbdResource): ReplicaState | undefined {
  if (!isAttached(disks)) return undefined;
  const upToDate = disks.every((disk) => disk === 'UpToDate');
  const copies = connections.filter(({ isClient }) => isClient !== true);
  const connected = copies.filter(({ state }) => state === 'Connected');
  // The only other hosts may be diskless.
  const peers = Math.max(1, copies.length);
  const diskless = connected.find(({ peerDisks }) => !isAttached(peerDisks));
  return {
    upToDate,
    inconsistent: disks.every((disk) => disk === 'Inconsistent'),
    writable: role === 'Primary' && suspended.length === 0,
    connected: connected.length === peers,
    synchronized: upToDate && connected.some(({ peerDisks }) => isAttached(peerDisks)),
    peers,
    ...(disks.includes('Outdated') && { outdated: true }),
    ...(diskless && { disklessPeer: diskless.peerRole === 'Primary' ? 'Primary' : 'Secondary' }),
    ...(role === 'Primary' && suspended.includes('fencing') && { frozen: true }),
    ...(connections.length > 1 && {
      connectedTo: connections.flatMap(({ name, state }) => (state === 'Connected' ? [name] : [])),
    }),
  };
}

const ATTACHED: ReadonlySet<string> = new Set(['Inconsistent', 'Outdated', 'Consistent', 'UpToDate']);

function isAttached(disks: readonly string[]): boolean {
  return disks.length > 0 && disks.every((disk) => ATTACHED.has(disk));
}

/** A fault of a connection, or of a disk. It concerns the local disk if `peer` is absent. */
export interface DrbdFault {
  readonly kind: 'no-disk' | 'stale' | 'stand-alone' | 'away';
  readonly state: string;
  readonly peer?: DrbdConnection;
}

/** Lists the faults that the monitor, status and doctor report. A resync is already repairing a stale disk. */
export function listFaults(resource: DrbdResource): readonly DrbdFault[] {
  const { disks, connections, isClient } = resource;
  const own =
    isClient === true ? [] : diskFaults(disks, (disk) => disk !== 'UpToDate' && !hasResync(resource));
  const ofPeers = connections.flatMap((peer): readonly DrbdFault[] => {
    const { state, peerDisks, resyncs = [] } = peer;
    if (state !== 'Connected')
      return [{ kind: state === 'StandAlone' ? 'stand-alone' : 'away', state, peer }];
    // A diskless node does not list a resync between its peers.
    if (isClient === true || peer.isClient === true || peerDisks.length === 0) return [];
    const isStale = (disk: string): boolean => STALE.has(disk) && resyncs.length === 0;
    return diskFaults(peerDisks, isStale).map((fault) => ({ ...fault, peer }));
  });
  return [...own, ...ofPeers];
}

function diskFaults(disks: readonly string[], isStale: (disk: string) => boolean): readonly DrbdFault[] {
  const missing = disks.length === 0 ? 'Diskless' : disks.find((disk) => NO_DISK.has(disk));
  const state = missing ?? disks.find(isStale);
  return state === undefined ? [] : [{ kind: missing === undefined ? 'stale' : 'no-disk', state }];
}

/** The other states that are not UpToDate last only until DRBD has compared the copies. */
const STALE: ReadonlySet<string> = new Set(['Inconsistent', 'Outdated']);
export const NO_DISK: ReadonlySet<string> = new Set(['Diskless', 'Failed', 'Detaching']);

/** Percentage of the slowest volume that is being resynced; undefined without a resync. */
export function resyncDone({ connections }: DrbdResource): number | undefined {
  const all = connections.flatMap(({ resyncs = [] }) => resyncs.flatMap(({ done }) => done ?? []));
  return all.length === 0 ? undefined : Math.min(...all);
}

export function hasResync({ connections }: DrbdResource): boolean {
  return connections.some(({ resyncs = [] }) => resyncs.length > 0);
}

/** Whether all resyncs of the resource are paused, as they are in the queue of reporting/resyncs. */
export function isWaiting({ connections }: DrbdResource): boolean {
  const all = connections.flatMap(({ resyncs = [] }) => resyncs);
  return all.length > 0 && all.every(({ state }) => state.startsWith('PausedSync'));
}

/** The progress is stored in the ledger, so it changes only in steps of ten percent. */
function resyncOf(resource: DrbdResource): PrerequisiteFault['resync'] {
  const done = resyncDone(resource);
  if (isWaiting(resource)) return 'waiting';
  return hasResync(resource) ? { percent: done && Math.floor(done / 10) * 10 } : undefined;
}
