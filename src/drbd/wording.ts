/** Words the faults of condition.ts, with the commands that fix them. */
import type { DrbdConnection, DrbdResource, ResyncPace } from '#src/base/ports.ts';
import type { MigrationProgress, PrerequisiteFault } from '#src/config/agent.ts';
import { type DrbdFault, hasResync, isConnected, isWaiting, listFaults, resyncDone } from './condition.ts';

/** A resync that makes no progress for this long requires an operator. */
export const STALLED_S = 60;
export const WAITING = 'resync is waiting for its turn';

/** Why the copy of that resource on that node is not ready. */
export function whyUnready(
  { code, cause, disk, resync }: PrerequisiteFault,
  name: string,
  node: string,
): string {
  if (cause !== undefined) return cause;
  const percent = typeof resync === 'object' && resync.percent !== undefined ? `, ${resync.percent} %` : '';
  const progress = resync === 'waiting' ? WAITING : resync && `resync in progress${percent}`;
  switch (code) {
    case 'unknown':
    case 'down':
      return `DRBD ${name} is down on ${node}; if it stays down, run drbdadm adjust ${name} there to see why`;
    case 'client':
      return `DRBD ${name} is configured without a disk on this node`;
    case 'diskless':
      return `DRBD ${name} has no local disk${disk === undefined ? '' : ` (${disk})`}; ${attach(name)}`;
    case 'consistent':
      return `the local copy of DRBD ${name} may be stale (Consistent) because the peer may have newer writes`;
    case 'stale':
      return `the local copy of DRBD ${name} is ${disk} (${progress ?? 'a resync from the peer is required'})`;
    case 'disconnected':
      return `DRBD ${name} is not connected to its peer, so the local copy may be stale`;
    case 'only-copy':
      return `this node has the only up-to-date copy of DRBD ${name}; ${progress ?? 'the peer is not up to date'}`;
  }
}

/** Describes the faults and resync progress of a resource that is in use here. Undefined if it is healthy. */
export function faultOf(
  resource: DrbdResource,
  pace?: ResyncPace,
): { readonly reason: string; readonly progress?: MigrationProgress } | undefined {
  const { name, suspended } = resource;
  const faults: string[] = [];
  if (suspended.length > 0) faults.push(`I/O is suspended (${suspended.join(', ')})`);
  if (resource.isClient === true) faults.push('this node is configured without a disk');
  const found = listFaults(resource);
  faults.push(...found.flatMap((fault) => diskText(resource, fault) ?? []));
  if (found.some(({ kind }) => kind === 'stand-alone')) faults.push(standAlone(name));
  const away = found.flatMap(({ kind, peer }) => (kind === 'away' && peer) || []);
  const { copy, client = [] } = Object.groupBy(away, ({ isClient }) => (isClient ? 'client' : 'copy'));
  if (copy !== undefined) faults.push(`writes are not replicated because ${copy.map(awayText).join(', ')}`);
  faults.push(...client.map((connection) => `the diskless node ${awayText(connection)}`));
  const isResynced = hasResync(resource);
  const isStalled = (pace?.standsStill ?? 0) >= STALLED_S;
  const [activity, remedy] = isWaiting(resource)
    ? [WAITING, `on both nodes, run: drbdadm resume-sync ${name}`]
    : ['resync in progress', reconnect(name)];
  if (isResynced) faults.push(isStalled ? `resync has stalled (${remedy})` : activity);
  if (faults.length === 0) return undefined;
  const reason = faults.join('; ');
  const percent = resyncDone(resource);
  if (!isResynced || isStalled || percent === undefined) return { reason };
  const left = pace?.minutes === undefined ? '' : `, ${Math.max(1, Math.round(pace.minutes))} min left`;
  const whole = Math.floor(percent);
  return { reason, progress: { percent: whole, words: `${whole} %${left}` } };
}

function diskText(resource: DrbdResource, { kind, state, peer }: DrbdFault): string | undefined {
  const { name } = resource;
  const who = peer && peerOf(peer);
  // Without a connection, the remedy for a stale local disk is to restore that connection.
  if (kind === 'stale' && (peer !== undefined || isConnected(resource)))
    return `${who ? `the disk of ${who}` : 'the local disk'} is ${state} (to start a resync, ${reconnect(name)})`;
  if (kind !== 'no-disk') return undefined;
  return who
    ? `${who} has no disk (on ${who}, ${attach(name)})`
    : `no local disk, using the peer's disk (${attach(name)})`;
}

function reconnect(name: string): string {
  return `run drbdadm disconnect ${name}, then drbdadm connect ${name}`;
}

function attach(name: string): string {
  return `repair the disk, then run drbdadm adjust ${name}; for a replaced disk, use picket node rebuild`;
}

/** DRBD enters StandAlone only on command, or for a reason that an operator must resolve. */
function standAlone(name: string): string {
  return (
    `disconnected from the peer (StandAlone). Run drbdadm connect ${name} on both nodes. ` +
    `If the connection drops again, the copies have diverged (split brain); run picket drbd resolve ${name}. ` +
    `Alternatively, on the node whose changes you want to discard, run ` +
    `drbdadm secondary ${name}, drbdadm disconnect ${name} and drbdadm connect --discard-my-data ${name}. Then run drbdadm connect ${name} on the other node`
  );
}

function awayText(connection: DrbdConnection): string {
  return `${peerOf(connection)} is not connected (${connection.state})`;
}

/** DRBD 8.4 calls every peer `peer`. */
function peerOf({ name }: DrbdConnection): string {
  return name === 'peer' ? 'the peer' : name;
}
