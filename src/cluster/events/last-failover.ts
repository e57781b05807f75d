/**
 * How long the last failover took, and for what: from this node's own events, and from the record of the fence. The
 * clocks of two nodes are never compared, and what can't be told stays open. Pure.
 */

import type { FailoverStatus } from '#src/api/types/fencing-status.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { isSilence } from '#src/cluster/base/event-history.ts';
import { lastConfirmation } from '#src/cluster/ledger/failover-id.ts';
import {
  type FenceRecord,
  fenceRecords,
  isMute,
  isServiceKey,
  isSilent,
  serviceEntry,
} from '#src/cluster/ledger/records.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** `time`: as a clock that nobody sets would have it; only differences mean something. */
interface Timed {
  readonly event: ClusterEvent;
  readonly time: Millis;
}

/** A start that comes so long after all others are done waited for something else, such as an operator. */
const LATER: Millis = 60_000;

/** `inView`: without a view, a fence that has not ended may be one that this node began before it was fenced itself. */
export function lastFailover(
  ledger: Ledger,
  events: readonly ClusterEvent[],
  nodeName: (id: NodeId) => string,
  inView = true,
): FailoverStatus | undefined {
  const last = fenceRecords(ledger).findLast(({ record }) =>
    record.state === 'called-off' ? record.booted : inView || record.state === 'fenced',
  );
  const all = timed(events);
  const confirmed = lastConfirmed(ledger);
  if (confirmed !== undefined && confirmed.at >= (last?.record.began ?? 0)) {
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
  // A node that has seen nothing of it knows what the one that fenced has recorded.
  const silence =
    lost === undefined ? { ms: recordedSilence(record) } : silenceBefore(lost, record.asked, all);
  const starts = fenced === undefined ? undefined : startsAfter(fenced, id, all);
  return {
    id,
    node,
    asked: record.asked,
    ...(record.answered !== undefined && { hostAnswered: true }),
    ...(record.hostSilent === true && { hostSilent: true }),
    ...(isMute(record) && { mute: true }),
    ...(record.alreadyOff === true && { foundOff: true }),
    ...(record.method === 'operator' && { confirmed: true }),
    ...(record.booted === true && record.ended !== null && { back: record.ended }),
    ...(record.why !== undefined && !isSilent(record) && { why: record.why }),
    ...(silence.deaf === true && { deaf: true }),
    at: Math.round((lost?.event.at ?? record.began) - (silence.ms ?? 0)),
    notice: silence.ms ?? null,
    ...fenceTimes(record, lost === undefined ? recordedLength(record) : fenced && fenced.time - lost.time),
    start: starts?.took ?? null,
    services: starts?.services ?? takenOver(record.node, record.ended, ledger, nodeName),
  };
}

/** What the ledger says of a failover that this node has not seen: services that were taken over, and are still there. */
function takenOver(
  from: NodeId,
  proven: Millis | null,
  ledger: Ledger,
  nodeName: (id: NodeId) => string,
): FailoverStatus['services'] {
  if (proven === null) return [];
  return [...ledger.keys()].filter(isServiceKey).flatMap((service) => {
    const { choice, owner } = serviceEntry(ledger, service) ?? {};
    const isTaken = choice?.from === from && choice.node === owner && choice.node !== from;
    const isDueToThis = isTaken && choice.at >= proven && choice.at - proven < LATER;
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
    .toSorted((a, b) => a.at - b.at)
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
  readonly deaf?: boolean;
}

/** Silence that any node may show between two heartbeats. */
const HEARD_MS: Millis = 1_000;

function recordedSilence({ asked, silence = {} }: FenceRecord): Millis | undefined {
  const known = Object.values(silence).filter((ms) => ms !== null);
  const least = Math.min(...known);
  // One that was heard until then was lost for another reason.
  return asked || known.length === 0 || least < HEARD_MS ? undefined : least;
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

/** The loss that this fence followed. A fence that another coordinator took over has another id than the loss. */
function lossOf(node: string, id: string, all: readonly Timed[]): Timed | undefined {
  const begun = all.findIndex(({ event }) => event.failover === id && !isSilence(event));
  const own = all.find(({ event }) => event.name === 'node.lost' && event.failover === id);
  if (own !== undefined || begun < 0) return own;
  const before = all
    .slice(0, begun)
    .findLast(({ event }) => event.node === node && /^node\.(lost|joined|fenced)$/.test(event.name));
  return before?.event.name === 'node.lost' ? before : undefined;
}

/** ms from the last heartbeat to the loss; undefined when the node was heard until then, or nobody knows. */
function silenceBefore(lost: Timed, asked: boolean, all: readonly Timed[]): Silence {
  const { node, failover } = lost.event;
  const told = all.filter(({ event }) => {
    return isSilence(event) && event.node === node && event.failover === failover;
  });
  // Where other nodes were faster, this one notices only after the loss; so it does with a node that an operator shot.
  const late = asked ? undefined : told[0];
  const best = told.findLast(({ event }) => event.sequence < lost.event.sequence) ?? late;
  if (best === undefined) return { ms: undefined };
  const { silentFor, deafFor } = best.event.data ?? {};
  // A node that can't hear this one is gone as well, though it is heard.
  const deaf = typeof deafFor === 'number';
  const silent = deaf ? deafFor : silentFor;
  if (typeof silent !== 'number') return { ms: undefined };
  const ms = lost.time - best.time + silent;
  return ms >= 0 ? { ms, deaf } : { ms: undefined };
}

/** `took`: ms from the loss to the proof, by this node's clock. */
function fenceTimes(
  { offMs, attempts, state }: FenceRecord,
  took: Millis | undefined,
): Pick<FailoverStatus, 'delay' | 'fence'> {
  if (state !== 'fenced') return { delay: null, fence: null };
  if (took === undefined) return { delay: null, fence: offMs ?? null };
  // Delays between several attempts are part of the fence.
  if (offMs === undefined || attempts > 0 || offMs > took) return { delay: 0, fence: took };
  return { delay: took - offMs, fence: offMs };
}

/** Services that started because of the failover. `took`: ms until the last of them ran; null while one is starting. */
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
