/** The page's view of a status document, in the words of `picket status`. Pure. */

import type { ClusterEvent, NodeStatus, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { mapTexts, oneLine } from '#src/config/harmless.ts';
import { duration } from '#src/config/lengths-of-time.ts';
import { check } from '#src/views/status/check.ts';
import { isAway } from '#src/views/status/failover.ts';
import { fenceRows, fencingRows, toBeFenced } from '#src/views/status/fencing.ts';
import { lockspaceRows } from '#src/views/status/lockspaces.ts';
import { nodeRows, withoutDeafLinks } from '#src/views/status/nodes.ts';
import { failedServices, serviceCounts, serviceRows } from '#src/views/status/services.ts';
import { withoutView } from '#src/views/status/text.ts';
import { clockTime } from '#src/views/times.ts';
import { failoversOf, standingFences } from './failovers.ts';
import type { Cell, NodeView, PageView, ServiceView, Tone, Trouble } from './model.ts';
import { TONES, tableOf } from './tones.ts';
import { troublesOf } from './troubles.ts';

/** `events`: those of failovers that this node has kept. */
export function pageView(status: StatusDocument, events: readonly ClusterEvent[]): PageView {
  const { state, reasons } = check(status);
  const troubles = troublesOf(status);
  const view: PageView = {
    cluster: status.cluster,
    node: status.node,
    clock: clockTime(status.at, status.at),
    tone: { OK: 'good', WARNING: 'careful', CRITICAL: 'bad', UNKNOWN: 'bad' }[state] as Tone,
    verdict: state,
    reasons: newReasons(reasons, troubles, status),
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
  // Names and words of agents are one line each, whatever they hold.
  return mapTexts(view, oneLine);
}

/** Without those that stand in full below; where all do, how the services are. */
function newReasons(
  reasons: readonly string[],
  troubles: readonly Trouble[],
  status: StatusDocument,
): readonly string[] {
  const told = troubles.map(({ what }) =>
    what.map((part) => (typeof part === 'string' ? part : part.line)).join(''),
  );
  const left = reasons
    .filter((reason) => !told.includes(reason))
    .map((reason) => {
      const cause = told.find((text) => reason.endsWith(`: ${text}`));
      return cause === undefined ? reason : reason.slice(0, -`: ${cause}`.length);
    });
  if (left.length > 0) return left;
  const open = troubles.filter(({ tone }) => tone !== 'plain').length;
  return [
    `${open} ${open === 1 ? 'thing needs' : 'things need'} a look`,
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
    const armed = fencing.find(([name]) => name?.text === node.name)?.[1];
    return {
      name: node.name,
      local: node.local,
      tone: state?.tone ?? 'plain',
      state: state?.text ?? '',
      // Without a view the time is that of a standing that may be long over.
      since: status.view === null ? '' : (since?.text ?? ''),
      why: why?.text ?? '',
      // Those of a node that has said goodbye count as up for a deadtime more.
      links: node.standing === 'left' ? [] : linksOf(node),
      fencing: fencingOf(matters.has(node.name) ? armed : undefined),
    };
  });
}

const ARMED: Readonly<Record<string, string>> = {
  yes: 'can be fenced',
  partly: 'can be fenced from some nodes only',
  no: "can't be fenced",
  unknown: 'not known yet whether it can be fenced',
};

function fencingOf(armed: Cell | undefined): Cell {
  return armed === undefined
    ? { text: '', tone: 'plain' }
    : { ...armed, text: ARMED[armed.text] ?? armed.text };
}

function linksOf({ links, local }: NodeStatus): NodeView['links'] {
  return links.map(({ name, address, up, silentFor, reason }) => {
    const silent = silentFor === null ? 'nothing ever heard' : `silent for ${duration(silentFor)}`;
    const state = up
      ? local
        ? ''
        : 'up'
      : [reason, local ? '' : silent].filter((one) => one !== '').join(', ');
    return { name, up, text: [address, state].filter((one) => one !== '').join(': ') };
  });
}

/** The gravest first, as the table of `picket status` has them; then as in cluster.xml. */
function servicesOf(status: StatusDocument): readonly ServiceView[] {
  // Why these are as they are stands above.
  const told = new Set([
    ...failedServices(status).map(({ id }) => id),
    ...status.waits.flatMap(({ service }) => service ?? []),
  ]);
  return tableOf(serviceRows(status, TONES)).rows.flatMap((row): readonly ServiceView[] => {
    const [id, state, owner, since, why] = row;
    const service = status.services.find((one) => one.id === id?.text);
    if (service === undefined || state === undefined) return [];
    const { id: name, migration, lastKnown } = service;
    const isTold = told.has(name) || state.text === 'owner lost' || lastKnown !== undefined;
    return [
      {
        id: name,
        tone: state.tone,
        owner: owner?.text ?? '',
        state: lastKnown === undefined ? state.text : `last known: ${lastKnown.state}`,
        node: nodeOf(service),
        since: since?.text ?? '',
        why: isTold && migration === undefined ? '' : (why?.text ?? ''),
        ...(migration !== undefined && { percent: migration.percent }),
      },
    ];
  });
}

/** What is on its way back stays where it was, or the page would jump. */
function nodeOf({ owner, lastKnown, lastOwner, state }: ServiceStatus): string {
  const place = owner ?? lastKnown?.owner ?? (state.startsWith('recover') ? lastOwner : null);
  return place ?? '';
}
