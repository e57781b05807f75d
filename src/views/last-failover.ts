/**
 * Derives the duration of each phase of the last failover from this node's events and the fence record. The clocks of two
 * nodes are never compared, so a duration that cannot be determined locally is null.
 */
import type { FailoverStatus } from '#src/api/types/fencing-status.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { isSilence } from '#src/cluster/base/event-history.ts';
import { confirmedFailover } from '#src/cluster/ledger/failover-id.ts';
import {
  type FenceRecord,
  fenceEpoch,
  fenceId,
  fenceRecords,
  isMute,
  isServiceKey,
  isSilent,
  lastFenceFacts,
  lastFenceOf,
  serviceEntry,
} from '#src/cluster/ledger/records.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** `time` excludes clock steps, so only differences between two values are meaningful. */
interface Timed {
  readonly event: ClusterEvent;
  readonly time: Millis;
}

/** A step that follows the previous one by this long was waiting for something else, such as an operator. */
const LATER: Millis = 60_000;

/**
 * `inView` is whether this node is in a view. If not, unfinished fences are ignored, because this node may have begun
 * them before it was fenced itself.
 */
export function lastFailover(
  ledger: Ledger,
  events: readonly ClusterEvent[],
  nodeName: (id: NodeId) => string,
  inView = true,
): FailoverStatus | undefined {
  const last = fenceRecords(ledger)
    .filter(({ record }) => record.drill !== true && record.repeats === undefined)
    .findLast(({ record }) =>
      record.state === 'called-off' ? record.booted : inView || record.state === 'fenced',
    );
  const all = timed(events);
  const confirmed = lastConfirmed(ledger);
  if (confirmed !== undefined && (last === undefined || fenceEpoch(confirmed.id) >= fenceEpoch(last.id))) {
    const node = nodeName(confirmed.node);
    const found = withoutFence(confirmed.id, all);
    const services =
      found.services.length > 0 ? found.services : takenOver(confirmed.node, confirmed.at, ledger, nodeName);
    return { ...found, services, node, at: confirmed.at };
  }
  if (last === undefined) return undefined;
  const { id, record } = last;
  const node = nodeName(record.node);
  const fenced = all.find(({ event }) => event.name === 'node.fenced' && event.failover === id);
  const lost = lossOf(node, id, all);
  // A node that did not observe the failover relies on the fence record.
  const silence: Silence =
    lost === undefined ? { ms: recordedSilence(record) } : silenceBefore(lost, record.asked, all);
  const { waited = 0 } = silence;
  const took = lost === undefined ? recordedLength(record) : fenced && fenced.time - lost.time;
  const { delay, fence } = fenceTimes(record, took);
  const starts = fenced === undefined ? undefined : startsAfter(fenced, id, all);
  return {
    id,
    node,
    asked: record.asked,
    ...returnOf(record, node, ledger, events),
    ...(record.answered !== undefined && { hostAnswered: true }),
    ...(record.hostSilent === true && { hostSilent: true }),
    ...(isMute(record) && { mute: true }),
    ...(record.alreadyOff === true && { foundOff: true }),
    ...(record.method === 'operator' && { confirmed: true }),
    ...(record.booted === true && record.ended !== null && { back: record.ended }),
    ...(record.why !== undefined && !isSilent(record) && { why: record.why }),
    ...(silence.deaf === true && { deaf: true }),
    at: Math.round((lost?.event.at ?? record.began) - (silence.ms ?? 0)),
    notice: silence.ms === undefined ? null : silence.ms - waited,
    delay: delay === null ? null : delay + waited,
    fence,
    start: starts?.took ?? null,
    services: starts?.services ?? takenOver(record.node, record.ended, ledger, nodeName),
  };
}

/** Every start of the node's daemon renews its record, so the return is derived from its boots and from the events. */
function returnOf(
  fence: FenceRecord,
  node: string,
  ledger: Ledger,
  events: readonly ClusterEvent[],
): Pick<FailoverStatus, 'rejoined' | 'rejoinedAgain'> {
  const { standing, since, before, incarnation, predecessors = [] } = nodeRecord(ledger, fence.node);
  if (standing !== 'member') return {};
  const boots = [...new Set([...predecessors, incarnation].map((one) => one?.boot))];
  const later =
    fence.boot !== undefined && boots.includes(fence.boot) ? boots.toReversed().indexOf(fence.boot) : 0;
  const isAgain = later === 0 ? before === undefined : later > 1;
  if (isAgain || lastFenceOf(ledger, fence.node)?.record.drill) return { rejoinedAgain: true };
  const joined = events.find(
    (one) => one.name === 'node.joined' && one.node === node && one.at > fence.began,
  );
  return { rejoined: Math.min(since, joined?.at ?? since) };
}

/** `fence` includes the delay, because only the fence record separates the two. */
type Observed = Pick<FailoverStatus, 'id' | 'node' | 'at' | 'notice' | 'fence' | 'start' | 'services'>;

/** Every completed failover in the events of one node. */
export function observedFailovers(events: readonly ClusterEvent[]): readonly Observed[] {
  const all = timed(events);
  return all.flatMap((fenced) => {
    const { name, node, failover: id } = fenced.event;
    if (name !== 'node.fenced' || node === undefined || id === undefined) return [];
    const lost = lossOf(node, id, all);
    const { ms, waited = 0 }: Silence = lost === undefined ? { ms: undefined } : storedSilence(lost, all);
    const notice = ms === undefined ? null : ms - waited;
    const fence = lost === undefined ? null : fenced.time - lost.time + waited;
    const { took: start, services } = startsAfter(fenced, id, all);
    return { id, node, at: (lost ?? fenced).event.at - (ms ?? 0), notice, fence, start, services };
  });
}

/** In the stored log, a detection has no failover ID, so it is found as the peer's last state before the loss. */
function storedSilence(lost: Timed, all: readonly Timed[]): Silence {
  const last = all
    .slice(0, all.indexOf(lost))
    .findLast(({ event }) => event.node === lost.event.node && event.name.startsWith('peer.'));
  if (last === undefined) return { ms: undefined };
  const { failover = '' } = lost.event;
  return silenceBefore(lost, true, [{ ...last, event: { ...last.event, failover } }]);
}

/** For a failover that this node did not observe: the services that were taken over and have not moved since. */
function takenOver(
  from: NodeId,
  confirmedAt: Millis | null,
  ledger: Ledger,
  nodeName: (id: NodeId) => string,
): FailoverStatus['services'] {
  if (confirmedAt === null) return [];
  return [...ledger.keys()].filter(isServiceKey).flatMap((service) => {
    const { choice, owner } = serviceEntry(ledger, service) ?? {};
    const isTaken = choice?.from === from && choice.node === owner && choice.node !== from;
    const isDueToThis = isTaken && choice.at >= confirmedAt && choice.at - confirmedAt < LATER;
    return isDueToThis ? [{ service, node: nodeName(choice.node) }] : [];
  });
}

/** The last node that an operator confirmed down without any fence. */
function lastConfirmed(
  ledger: Ledger,
): { readonly id: string; readonly node: NodeId; readonly at: Millis } | undefined {
  const nodes = [...ledger.keys()].flatMap((key) => (key.startsWith('node:') ? [Number(key.slice(5))] : []));
  return nodes
    .flatMap((node) => {
      const found = lastConfirmation(node, ledger);
      return found === undefined ? [] : [{ ...found, node }];
    })
    .toSorted((a, b) => fenceEpoch(a.id) - fenceEpoch(b.id))
    .at(-1);
}

function withoutFence(id: string, all: readonly Timed[]): Omit<FailoverStatus, 'node' | 'at'> {
  const fenced = all.find(({ event }) => event.name === 'node.fenced' && event.failover === id);
  const starts = fenced === undefined ? undefined : startsAfter(fenced, id, all);
  return {
    id,
    asked: false,
    confirmed: true,
    notice: null,
    delay: null,
    fence: null,
    start: starts?.took ?? null,
    services: starts?.services ?? [],
  };
}

interface Silence {
  readonly ms: Millis | undefined;
  /** The part of `ms` after the detection, if the loss could not be recorded for a long time, as without quorum. */
  readonly waited?: Millis;
  readonly deaf?: boolean;
}

/** The normal gap between two heartbeats. */
const NORMAL_GAP_MS: Millis = 1_000;

function recordedSilence({ asked, silence = {} }: FenceRecord): Millis | undefined {
  const known = Object.values(silence).filter((ms) => ms !== null);
  const least = Math.min(...known);
  // A node that was still sending heartbeats was lost for another reason.
  return asked || known.length === 0 || least < NORMAL_GAP_MS ? undefined : least;
}

function recordedLength({ began, ended }: FenceRecord): Millis | undefined {
  return ended === null ? undefined : ended - began;
}

function timed(events: readonly ClusterEvent[]): readonly Timed[] {
  let steps = 0;
  return events.map((event) => {
    steps += event.clockStep ?? 0;
    return { event, time: event.at - steps };
  });
}

/**
 * Finds the event for the loss that led to this fence. The event has a different failover ID if another coordinator
 * took over the fence.
 */
function lossOf(node: string, id: string, all: readonly Timed[]): Timed | undefined {
  const begun = all.findIndex(({ event }) => event.failover === id && !isSilence(event));
  const own = all.find(({ event }) => event.name === 'node.lost' && event.failover === id);
  if (own !== undefined || begun < 0) return own;
  const before = all
    .slice(0, begun)
    .findLast(({ event }) => event.node === node && /^node\.(lost|joined|fenced)$/.test(event.name));
  return before?.event.name === 'node.lost' ? before : undefined;
}

/** The time from the last heartbeat to the loss; undefined if it is unknown or the heartbeats never stopped. */
function silenceBefore(lost: Timed, asked: boolean, all: readonly Timed[]): Silence {
  const { node, failover } = lost.event;
  const detections = all.filter(({ event }) => {
    return isSilence(event) && event.node === node && event.failover === failover;
  });
  // This node may detect the missing heartbeats only after the loss is recorded, if other nodes were faster. That
  // detection is not used if an operator requested the fence.
  const late = asked ? undefined : detections[0];
  const best = detections.findLast(({ event }) => event.sequence < lost.event.sequence) ?? late;
  if (best === undefined) return { ms: undefined };
  const { silentFor, deafFor } = best.event.data ?? {};
  // A node that does not receive this node's heartbeats is also lost, even though its own heartbeats arrive.
  const deaf = typeof deafFor === 'number';
  const silent = deaf ? deafFor : silentFor;
  if (typeof silent !== 'number') return { ms: undefined };
  const gap = lost.time - best.time;
  const waited = best.event.name === 'peer.dead' && gap > LATER ? gap : 0;
  return gap + silent >= 0 ? { ms: gap + silent, waited, deaf } : { ms: undefined };
}

/** `took` is the time from the loss until the node was confirmed off, by this node's clock. */
function fenceTimes(
  { offMs, attempts, state }: FenceRecord,
  took: Millis | undefined,
): Pick<FailoverStatus, 'delay' | 'fence'> {
  if (state !== 'fenced') return { delay: null, fence: null };
  if (took === undefined) return { delay: null, fence: offMs ?? null };
  // If there were several attempts, the delays between them are counted as fencing time.
  if (offMs === undefined || attempts > 0 || offMs > took) return { delay: 0, fence: took };
  return { delay: took - offMs, fence: offMs };
}

/** The services that the failover started. `took` is the time until the last one ran; null while one is starting. */
function startsAfter(
  fenced: Timed,
  id: string,
  all: readonly Timed[],
): { readonly took: Millis | null; readonly services: FailoverStatus['services'] } {
  const starting = new Set<string>();
  const started = new Map<string, string>();
  let end = fenced.time;
  for (const { event, time } of all) {
    const { service, node, name, failover } = event;
    if (event.sequence <= fenced.event.sequence || service === undefined) continue;
    // The fenced node may rejoin during a start, and the new view then probes the service.
    if (name === 'service.checking') continue;
    if (name === 'service.starting' && failover === id && !started.has(service)) {
      if (starting.size === 0 && time - end > LATER) break;
      starting.add(service);
    } else if (name.startsWith('service.') && starting.delete(service)) {
      if (name !== 'service.started' || node === undefined) continue;
      started.set(service, node);
      end = time;
    }
  }
  const services = [...started].map(([service, node]) => ({ service, node }));
  const isOver = starting.size === 0 && services.length > 0;
  return { took: isOver ? end - fenced.time : null, services };
}

/** Like {@link confirmedFailover}, but also for a node that has rejoined. `at` is the wall-clock confirmation time. */
export function lastConfirmation(
  node: NodeId,
  ledger: Ledger,
): { readonly id: string; readonly at: Millis } | undefined {
  const { standing, since, before } = nodeRecord(ledger, node);
  const id = confirmedFailover(node, ledger);
  if (id !== undefined) return { id, at: since };
  if (standing !== 'member' || before?.standing !== 'fenced') return undefined;
  const last = lastFenceFacts(ledger, node);
  const isProof = last !== undefined && fenceEpoch(last.id) >= before.epoch;
  return isProof ? undefined : { id: fenceId(before.epoch, node), at: before.since };
}
