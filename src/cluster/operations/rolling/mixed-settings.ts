/** Decides whether daemons with the old and the new startup settings can form one cluster during a rolling restart. */
import { formatDuration } from '#src/base/duration.ts';
import { sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import { nodeChanges } from '#src/cluster/config/restart-parts.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import { listed } from '#src/conditions/format.ts';
import { START_WITNESS } from '#src/conditions/remedies.ts';
import { isReweighted } from '#src/config/membership/pair.ts';
import type { ClusterConfig, HeartbeatConfig } from '#src/config/model.ts';
import { judgeQuorum, type QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';

const WHILE_STOPPED = 'stop Picket on all nodes, copy the file to each, and start Picket again';
/** The peers must wait at least this long for a restarting daemon. */
const RESTART_MS: Millis = 3_000;
const KEEPALIVES_PER_DEADTIME = 3;

/** `linksUp` has the positions of the links on which this node reaches all peers. Each objection includes its remedy. */
export function mixedObjections(
  running: ClusterConfig,
  next: ClusterConfig,
  linksUp: readonly number[],
  changesNodes = false,
): readonly string[] {
  if (running.name !== next.name) return [`to change the cluster name, ${WHILE_STOPPED}`];
  if (!changesNodes && !hasSameNodes(running, next))
    return ['to add, remove, rename or renumber a node, use picket node add and picket node remove'];
  return [
    linkObjection(running, next, linksUp),
    timingObjection(running.heartbeat, next.heartbeat),
    timingObjection(next.heartbeat, running.heartbeat),
    holdObjection(running.heartbeat) ?? holdObjection(next.heartbeat),
    quorumObjection(next),
    watchdogObjection(running, next),
  ].filter((objection) => objection !== undefined);
}

export function hasSameNodes(one: ClusterConfig, other: ClusterConfig): boolean {
  const names = ({ nodes }: ClusterConfig): unknown => nodes.map(({ id, name }) => `${id} ${name}`).sort();
  return sameJson(names(one), names(other));
}

/** Heartbeats identify their link by its position, so a link that moves in the list is a different link. */
function linkObjection(
  running: ClusterConfig,
  next: ClusterConfig,
  linksUp: readonly number[],
): string | undefined {
  const kept = nodeChanges(running, next).kept.map(({ id }) => id);
  const endpoints = ({ nodes }: ClusterConfig, link: number): unknown =>
    nodes
      .filter(({ id }) => kept.includes(id))
      .map(({ id, addresses }) => `${id} ${addresses[link]?.ip} ${addresses[link]?.port}`)
      .sort();
  const isKept = (link: number): boolean => sameJson(endpoints(running, link), endpoints(next, link));
  if (next.nodes.length === 1 || linksUp.some(isKept)) return undefined;
  return (
    'the nodes would lose contact, because no working link keeps its addresses, port and position in the list. ' +
    `Change one link at a time while another one is up, or ${WHILE_STOPPED}`
  );
}

function timingObjection(sender: HeartbeatConfig, receiver: HeartbeatConfig): string | undefined {
  const { keepalive } = sender;
  const { warntime, deadtime } = receiver;
  if (keepalive <= receiver.keepalive) return undefined;
  if (keepalive <= warntime && deadtime >= Math.min(sender.deadtime, KEEPALIVES_PER_DEADTIME * keepalive))
    return undefined;
  const longer = (name: 'warntime' | 'deadtime'): string =>
    formatDuration(Math.max(sender[name], receiver[name]));
  return (
    `during the restarts, keepalive ${formatDuration(keepalive)} would be too long for a node with ` +
    `warntime ${formatDuration(warntime)} and deadtime ${formatDuration(deadtime)}. First apply ` +
    `keepalive="${formatDuration(receiver.keepalive)}" warntime="${longer('warntime')}" deadtime="${longer('deadtime')}"`
  );
}

function holdObjection({ restartHold, deadtime, warntime, fastDeath }: HeartbeatConfig): string | undefined {
  const longestWait = Math.max(restartHold, fastDeath ? warntime : deadtime);
  if (longestWait >= RESTART_MS) return undefined;
  return (
    `a node could be fenced if its daemon took more than ${formatDuration(longestWait)} to restart. ` +
    `Use a restart_hold of at least ${formatDuration(RESTART_MS)} in both versions, or ${WHILE_STOPPED}`
  );
}

/** A new witness may be unreachable, so its votes are not counted. */
function quorumObjection({ nodes, quorum }: ClusterConfig): string | undefined {
  const votes = nodes.reduce((sum, node) => sum + node.votes, 0);
  if (quorum.twoNode || 2 * votes > quorum.expectedVotes) return undefined;
  return (
    `the nodes would have only ${votes} of ${quorum.expectedVotes} votes, and could lose quorum during the restarts. ` +
    `Correct the votes, or ${WHILE_STOPPED}`
  );
}

/** Checks the votes while an added node is not running yet, or while a removed member has left but is still counted. */
export function nodeChangeObjection(
  active: ClusterConfig,
  next: ClusterConfig,
  members: readonly NodeId[],
  reachesWitness: boolean,
): string | undefined {
  const { added, removed, kept } = nodeChanges(active, next);
  const names = listed(kept.map(({ name }) => name));
  const ids = kept.map(({ id }) => id);
  const judge = (config: ClusterConfig, voters: readonly NodeId[], witnessed: boolean): QuorumVerdict =>
    judgeQuorum(votesOf(config), voters, witnessed);
  const restoreWitness = `The witness (${active.quorum.witness?.host}) does not respond to every node. First ${START_WITNESS.text}. If it is permanently lost, run: picket witness remove`;
  // Only the witness can keep a removed node from continuing with its old cluster.xml. See isUseful in quorum/watch.ts.
  const movesVote = removed.length > 0 && isReweighted(active.nodes, next.nodes);
  if (movesVote && active.quorum.witness !== undefined && !reachesWitness)
    return `${listed(removed.map(({ name }) => name))} cannot pass on its vote without the witness. ${restoreWitness}`;
  const drained = judge(active, ids, reachesWitness);
  const leaving = removed.find(({ id }) => members.includes(id));
  if (leaving !== undefined && !drained.quorate) {
    const remedy = judge(active, ids, true).quorate
      ? restoreWitness
      : 'First change the votes or two_node with picket config edit';
    return `${names} would have only ${drained.reason}, once ${leaving.name} has left. ${remedy}`;
  }
  // The peer of a single node is started together with the restart.
  const voters = [...ids, ...added.slice(0, kept.length === 1 ? 1 : 0).map(({ id }) => id)];
  const voter = ({ quorum: { witness } }: ClusterConfig): unknown => [
    witness?.host,
    witness?.port,
    witness?.votes,
  ];
  const isSameWitness = sameJson(voter(active), voter(next));
  const { quorate, reason } = judge(next, voters, reachesWitness && isSameWitness);
  if (quorate) return undefined;
  const remedy =
    isSameWitness && judge(next, voters, true).quorate
      ? restoreWitness
      : 'Change the votes or the witness separately, with picket config edit';
  return `after their restarts, ${names} would have only ${reason}. ${remedy}`;
}

/** The old fence methods apply until the last step, and an armed watchdog keeps its timeout until the next boot. */
function watchdogObjection(running: ClusterConfig, next: ClusterConfig): string | undefined {
  const fencesItself = running.nodes.some(({ fence }) => fence.some(({ self }) => self === true));
  if (fencesItself && (next.watchdog === undefined || next.quorum.twoNode))
    return 'the active <method name="self"> depends on the watchdog and on a majority. First remove that method in a separate change';
  const [before, after] = [running.quorum.witness, next.quorum.witness];
  // Each witness could give a majority to one side, and both sides would then fence by timeout.
  if (fencesItself && before && after && (before.host !== after.host || before.port !== after.port))
    return `the active <method name="self"> is unsafe while the nodes use different witnesses. Use picket witness remove and picket witness add, or ${WHILE_STOPPED}`;
  const { keepalive } = next.heartbeat;
  const timeout = running.watchdog?.timeout ?? Infinity;
  if (keepalive <= running.heartbeat.keepalive || 2 * keepalive <= timeout) return undefined;
  return `keepalive ${formatDuration(keepalive)} is too long for the armed watchdog. First increase its timeout, and reboot each node`;
}
