/** Converts a status document to the page's view, with the same wording as `picket status`. */

import type { FailoverStatus, FenceStatus } from '#src/api/types/fencing-status.ts';
import type { ClusterEvent, NodeStatus, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { lastFailover } from '#src/cluster/events/last-failover.ts';
import { fenceKey, newFence } from '#src/cluster/ledger/records.ts';
import { duration } from '#src/config/elapsed-time.ts';
import { mapTexts, oneLine } from '#src/config/harmless.ts';
import { check, headlines } from '#src/views/status/check.ts';
import { failoverLine, isAway, partsOf } from '#src/views/status/failover.ts';
import { ARMED, fenceRows, fencingRows, toBeFenced } from '#src/views/status/fencing.ts';
import { lockspaceRows } from '#src/views/status/lockspaces.ts';
import { nodeRows, withoutDeafLinks } from '#src/views/status/nodes.ts';
import { readinessImpact, readinessNote } from '#src/views/status/readiness.ts';
import { failedServices, serviceCounts, serviceRows } from '#src/views/status/services.ts';
import { withoutView } from '#src/views/status/text.ts';
import { clockTime } from '#src/views/times.ts';
import type { FailoverView, NodeView, PageView, ServiceView, Tone, Trouble } from './model.ts';
import { TONES, tableOf } from './tones.ts';
import { troublesOf } from './troubles.ts';

const SHOWN = 10;

/** `events` are the failover events that this node has retained. */
export function pageView(status: StatusDocument, events: readonly ClusterEvent[]): PageView {
  const { state } = check(status);
  const troubles = troublesOf(status);
  const view: PageView = {
    cluster: status.cluster,
    node: status.node,
    clock: clockTime(status.at, status.at),
    tone: { OK: 'good', WARNING: 'careful', CRITICAL: 'bad', UNKNOWN: 'bad' }[state] as Tone,
    verdict: state,
    reasons: [
      ...reasonsOf(status, troubles),
      ...readinessImpact(status),
      ...[readinessNote(status) ?? []].flat(),
    ],
    about: about(status),
    troubles,
    nodes: nodesOf(status),
    services: servicesOf(status),
    away: isAway(status),
    failovers: failoversOf(status, events),
    fences: tableOf(fenceRows(status, standingFences(status), TONES)),
    fencing: tableOf(fencingRows(status, TONES)),
    lockspaces: tableOf(lockspaceRows(status, TONES)),
    disks: (status.degraded ?? []).map(({ service, resource, why, percent }) => ({
      service,
      resource,
      why,
      percent,
    })),
    locked: status.locked !== undefined,
    maintenance: status.maintenance !== undefined,
  };
  // Names and agent output may contain any characters, but must fit on one line.
  return mapTexts(view, oneLine);
}

/** The reasons shown next to the verdict. If the problem list below covers them all, only counts are shown. */
function reasonsOf(status: StatusDocument, troubles: readonly Trouble[]): readonly string[] {
  const reasons = headlines(status);
  if (reasons.length > 0) return reasons;
  const open = troubles.filter(({ tone }) => tone !== 'plain').length;
  return [
    `${open} ${open === 1 ? 'problem needs' : 'problems need'} attention`,
    `services: ${serviceCounts(status)
      .map(([state, count]) => `${count} ${state}`)
      .join(', ')}`,
  ];
}

function about(status: StatusDocument): string {
  const { view, state, configVersion, version } = status;
  const file = `cluster.xml version ${configVersion}, Picket ${version}`;
  if (view === null) return `${state === 'joining' ? withoutView(status) : state}, ${file}`;
  return `${view.quorate ? 'quorate' : 'NOT QUORATE'}, coordinator ${view.coordinator}, view ${view.epoch}, ${file}`;
}

function nodesOf(status: StatusDocument): readonly NodeView[] {
  const rows = tableOf(nodeRows(status, TONES)).rows;
  const fencing = tableOf(fencingRows(status, TONES)).rows;
  const matters = new Set(toBeFenced(status).map(({ name }) => name));
  return withoutDeafLinks(status.nodes).map((node, index) => {
    const [, state, since, , why] = rows[index] ?? [];
    const tone = fencing.find(([name]) => name?.text === node.name)?.[1]?.tone ?? 'plain';
    return {
      name: node.name,
      local: node.local,
      tone: state?.tone ?? 'plain',
      state: state?.text ?? '',
      // Without a membership view, the node's stored state may be outdated, so its time is not shown.
      since: status.view === null ? '' : (since?.text ?? ''),
      why: why?.text ?? '',
      // The links of a node that left cleanly are still reported as up for one more deadtime.
      links: node.standing === 'left' ? [] : linksOf(node),
      fencing:
        node.fencing !== undefined && matters.has(node.name)
          ? { text: ARMED[node.fencing.armed], tone }
          : { text: '', tone: 'plain' },
    };
  });
}

function linksOf({ links, local }: NodeStatus): NodeView['links'] {
  return links.map(({ name, address, up, silentFor, reason }) => {
    const silent =
      silentFor === null ? 'no heartbeat received yet' : `no heartbeat for ${duration(silentFor)}`;
    const state = up
      ? local
        ? ''
        : 'up'
      : [reason, local ? '' : silent].filter((one) => one !== '').join(', ');
    return { name, up, text: [address, state].filter((one) => one !== '').join(': ') };
  });
}

/** Sorted like the table in `picket status`: the most urgent first, then in the order of cluster.xml. */
function servicesOf(status: StatusDocument): readonly ServiceView[] {
  // The list of problems already explains these services.
  const explained = new Set([
    ...failedServices(status).map(({ id }) => id),
    ...status.waits.flatMap(({ service }) => service ?? []),
  ]);
  return tableOf(serviceRows(status, TONES)).rows.flatMap((row): readonly ServiceView[] => {
    const [id, state, owner, since, why] = row;
    const service = status.services.find((one) => one.id === id?.text);
    if (service === undefined || state === undefined) return [];
    const { id: name, migration, lastKnown } = service;
    const isLost = status.nodes.some((node) => node.name === service.owner && node.standing === 'lost');
    const hasFlags = service.frozen || service.partial !== undefined;
    const isExplained = explained.has(name) || (isLost && !hasFlags) || lastKnown !== undefined;
    return [
      {
        id: name,
        tone: state.tone,
        owner: owner?.text ?? '',
        state: lastKnown === undefined ? state.text : `last known: ${lastKnown.state}`,
        node: nodeOf(service),
        since: since?.text ?? '',
        why: isExplained && migration === undefined ? '' : (why?.text ?? ''),
        ...(migration !== undefined && { percent: migration.percent }),
      },
    ];
  });
}

/** A recovering service stays under its last node, so that the layout does not jump. */
function nodeOf({ owner, lastKnown, lastOwner, state }: ServiceStatus): string {
  const place = owner ?? lastKnown?.owner ?? (state.startsWith('recover') ? lastOwner : null);
  return place ?? '';
}

/** The fences to show. Without a view, unfinished ones were abandoned, for example after losing a fence race. */
function standingFences({ fences, view }: StatusDocument): readonly FenceStatus[] {
  return view === null ? fences.filter(({ ended }) => ended !== null) : fences;
}

/** The daemon reports the phases of the last failover only. Earlier ones are computed here from events and fences. */
function failoversOf(status: StatusDocument, events: readonly ClusterEvent[]): readonly FailoverView[] {
  const last = status.lastFailover;
  const earlier = standingFences(status)
    .filter(({ id, state }) => state !== 'called-off' && id !== last?.id)
    .slice(0, SHOWN - 1)
    .flatMap((fence) => earlierOf(fence, status, events) ?? []);
  return [...(last === undefined ? [] : [last]), ...earlier]
    .toSorted((a, b) => b.at - a.at)
    .map((failover) => viewOf(failover, status));
}

function earlierOf(
  fence: FenceStatus,
  { nodes }: StatusDocument,
  events: readonly ClusterEvent[],
): FailoverStatus | undefined {
  const node = nodes.find(({ name }) => name === fence.node);
  if (node === undefined) return undefined;
  const how = { asked: fence.asked ?? false, lookFirst: false };
  const { state, began, ended, attempts, agentMs } = fence;
  const value = {
    ...newFence(node.id, 0, how, began),
    state,
    ended,
    attempts,
    // The status lacks the total duration of the fence attempt, but the agents account for most of it.
    ...(typeof agentMs === 'number' && { offMs: agentMs }),
  };
  const key = fenceKey(fence.id);
  const stamp = { epoch: { number: 0, proposer: 0, incarnation: { boot: '', count: 0 } }, version: 0 };
  return lastFailover(new Map([[key, { key, stamp, value }]]), events, () => fence.node);
}

function viewOf(failover: FailoverStatus, { at: now, fences }: StatusDocument): FailoverView {
  // A node that was offline during the failover has no record of how long the starts took.
  const isFenced = fences.some(({ id, state }) => id === failover.id && state === 'fenced');
  return {
    id: failover.id,
    // The text contains only the time of day.
    day: clockTime(failover.at, now).slice(0, -'hh:mm:ss'.length).trimEnd(),
    text: failoverLine({ lastFailover: failover, at: failover.at }) ?? '',
    spans: partsOf(failover),
    open: failover.start === null && !isFenced && failover.confirmed !== true,
  };
}
