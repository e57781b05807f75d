/**
 * What a resource's state in the kernel means: whether this copy of the data may be used, and what is wrong with it,
 * with the command that helps. Pure.
 */
import type { DrbdConnection, DrbdResource } from '#src/host/ports.ts';
import type { MigrationProgress, ReplicaState, Unready } from '../agent.ts';

/** Progress of a resync, as watch.ts has followed it. */
export interface ResyncPace {
  /** Minutes left at the pace so far; undefined while that is not known. */
  readonly minutes: number | undefined;
  /** Seconds without any progress; 0 while there is some. */
  readonly standsStill: number;
}

export type Promotion =
  | { readonly kind: 'yes' }
  /** The same, but a peer is missing: DRBD has to ask whether it is off, which only a fencing policy makes it do. */
  | { readonly kind: 'alone' }
  /** A peer counts as Primary, alive or not: only an attempt to promote makes DRBD ask it. */
  | { readonly kind: 'contested' }
  /** The reason may pass by itself within seconds. */
  | { readonly kind: 'wait'; readonly why: string }
  | { readonly kind: 'no'; readonly why: string };

/**
 * The state of a connection, with `Connecting` for one whose handshake can still end in a split brain. `replication`
 * holds the state of each volume that DRBD lists for the peer, and `volumes` is the number of local volumes.
 *
 * DRBD 8.4, and DRBD 9 with an older peer, report Connected as soon as the sockets are open. They then compare one volume
 * at a time. A volume is `Off` until then, and the peer's role is Unknown until the first one is done. Each side decides
 * on its own, so a sync source knows that the peer agrees only when the peer's bitmap has arrived.
 */
export function connectionState(
  { state, peerRole }: Pick<DrbdConnection, 'state' | 'peerRole'>,
  replication: readonly string[],
  volumes: number,
): string {
  const agreed = replication.filter((one) => one !== 'Off' && one !== 'WFBitMapS');
  return state === 'Connected' && (peerRole === 'Unknown' || agreed.length < volumes) ? 'Connecting' : state;
}

/** A resync without progress for so long needs a person. */
const STALLED_S = 60;

/**
 * Whether the resource may become Primary here: all volumes are up to date, and no peer that lives is Primary. `both`:
 * two Primaries are wanted, for good or while a guest migrates.
 */
export function mayPromote(resource: DrbdResource, both: boolean): Promotion {
  const { name, disks, connections } = resource;
  if (disks.length === 0) return { kind: 'no', why: `DRBD ${name} has no disk here: ${attach(name)}` };
  const stale = disks.find((disk) => disk !== 'UpToDate');
  if (stale === 'Consistent') return { kind: 'wait', why: mayBeOld(name) };
  if (stale !== undefined) return { kind: 'no', why: staleText(resource, stale) };
  if (!both && connections.some(({ peerRole }) => peerRole === 'Primary')) return { kind: 'contested' };
  const isWhole = connections.length > 0 && connections.every(({ state }) => state === 'Connected');
  return { kind: isWhole ? 'yes' : 'alone' };
}

/** What speaks against using this copy here, or against taking it away from the others. */
export function unready(resource: DrbdResource, node: string): Unready {
  const { name, disks, connections } = resource;
  const found = mayPromote(resource, true);
  if (found.kind === 'wait') {
    const why = `${found.why}; if its peer does not come back: picket drbd use-data ${name} ${node}`;
    return { start: why, move: why };
  }
  if (found.kind === 'no') {
    const byHand = disks.length === 0 || disks.some((disk) => NO_DISK.has(disk));
    return { start: found.why, move: found.why, ...(byHand && { byHand }) };
  }
  const isCurrent = ({ state, peerDisks }: DrbdConnection): boolean =>
    state === 'Connected' && peerDisks.length > 0 && peerDisks.every((disk) => disk === 'UpToDate');
  if (connections.some(isCurrent)) return {};
  const leave = `DRBD ${name} may be up to date only here: it is not connected to its peer`;
  if (found.kind === 'alone')
    return { move: `DRBD ${name} is not connected to its peer, so the copy here may be old`, leave };
  return {
    leave: `DRBD ${name} is up to date only here; ${resyncText(resource) ?? 'its peer lacks data'}`,
  };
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
  const connected = connections.filter(({ state }) => state === 'Connected');
  // DRBD 8.4 does not list a StandAlone connection.
  const peers = Math.max(1, connections.length);
  return {
    upToDate,
    inconsistent: disks.every((disk) => disk === 'Inconsistent'),
    writable: role === 'Primary' && suspended.length === 0,
    connected: connected.length === peers,
    synchronized: upToDate && connected.some(({ peerDisks }) => isAttached(peerDisks)),
    peers,
  };
}

const ATTACHED: ReadonlySet<string> = new Set(['Inconsistent', 'Outdated', 'Consistent', 'UpToDate']);

function isAttached(disks: readonly string[]): boolean {
  return disks.length > 0 && disks.every((disk) => ATTACHED.has(disk));
}

/** What is wrong with a resource that is in use here, in one line, and how far its resync is; undefined when nothing is. */
export function faultOf(
  resource: DrbdResource,
  pace?: ResyncPace,
): { readonly reason: string; readonly progress?: MigrationProgress } | undefined {
  const { name, disks, connections, suspended } = resource;
  const faults: string[] = [];
  if (suspended.length > 0) faults.push(`its I/O is frozen (${suspended.join(', ')})`);
  if (disks.length === 0 || disks.some((disk) => NO_DISK.has(disk)))
    faults.push(`it has no disk here and works on that of its peer: ${attach(name)}`);
  // DRBD 8.4 does not show a connection that it has given up.
  const givenUp = connections.length === 0 || connections.some(({ state }) => state === 'StandAlone');
  if (givenUp) faults.push(standAlone(name));
  const away = connections.filter(({ state }) => state !== 'Connected' && state !== 'StandAlone');
  if (away.length > 0) faults.push(`it is written here alone: ${away.map(awayText).join(', ')}`);
  const isResynced = hasResync(resource);
  const isStalled = (pace?.standsStill ?? 0) >= STALLED_S;
  if (isResynced)
    faults.push(
      isStalled
        ? `its resync stands still: run drbdadm disconnect ${name}, then drbdadm connect ${name}`
        : 'it is being resynced',
    );
  if (faults.length === 0) return undefined;
  const reason = faults.join('; ');
  const percent = resyncDone(resource);
  if (!isResynced || isStalled || percent === undefined) return { reason };
  const left = pace?.minutes === undefined ? '' : `, ${Math.max(1, Math.round(pace.minutes))} min left`;
  const whole = Math.floor(percent);
  return { reason, progress: { percent: whole, words: `${whole} %${left}` } };
}

const NO_DISK: ReadonlySet<string> = new Set(['Diskless', 'Failed', 'Detaching']);

/** Percentage of the slowest volume that is being resynced; undefined without a resync. */
export function resyncDone({ connections }: DrbdResource): number | undefined {
  const all = connections.flatMap(({ resyncs = [] }) => resyncs.flatMap(({ done }) => done ?? []));
  return all.length === 0 ? undefined : Math.min(...all);
}

function hasResync({ connections }: DrbdResource): boolean {
  return connections.some(({ resyncs = [] }) => resyncs.length > 0);
}

/** Text for the ledger: it changes only every ten percent. */
function resyncText(resource: DrbdResource): string | undefined {
  if (!hasResync(resource)) return undefined;
  const percent = resyncDone(resource);
  return `it is being resynced${percent === undefined ? '' : `: ${Math.floor(percent / 10) * 10} %`}`;
}

function staleText(resource: DrbdResource, disk: string): string {
  const { name } = resource;
  if (NO_DISK.has(disk)) return `DRBD ${name} has no disk here (${disk}): ${attach(name)}`;
  const resync = resyncText(resource);
  const until = resync ?? 'it needs the data of its peer';
  return `the data of DRBD ${name} here is ${disk}: ${until}`;
}

/** A copy that was up to date when it was last used, but whose peer may have gone on alone since. */
function mayBeOld(name: string): string {
  return `the copy of DRBD ${name} here may be old (Consistent): its peer may have been written since`;
}

function attach(name: string): string {
  return `mend the disk, then run drbdadm adjust ${name}`;
}

/** DRBD gives a connection up for good only for a reason that a person has to settle, or by command. */
function standAlone(name: string): string {
  return (
    `it has given up the connection to its peer (StandAlone): run drbdadm connect ${name} on both nodes; ` +
    `if it gives up again, both copies were written (split brain): on the node whose changes are to be lost run ` +
    `drbdadm secondary ${name}, drbdadm disconnect ${name} and drbdadm connect --discard-my-data ${name}, on the other drbdadm connect ${name}`
  );
}

function awayText(connection: DrbdConnection): string {
  return `${peerOf(connection)} is not connected (${connection.state})`;
}

/** DRBD 8.4 calls every peer `peer`. */
function peerOf({ name }: DrbdConnection): string {
  return name === 'peer' ? 'its peer' : name;
}
