/** The output of `picket simulate`: a timeline, the final state of each service, and required operator actions. */
import { took } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { firstOf, times } from '#src/conditions/format.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { FORMS } from '#src/sim/whatif/event-forms.ts';
import type { ServiceOutcome, Simulated, TimelineEntry } from '#src/sim/whatif/result.ts';
import { columns, type OutputStyle, type Row } from '#src/views/columns.ts';

const INDENT = 2;
/** The maximum number of names listed on one line. */
const MOST_NAMES = 3;
/** Starts on the same node within this interval are combined into one line. */
const TOGETHER_MS: Millis = 60_000;

export function simulatedText(result: Simulated, style: OutputStyle): string {
  const { heading, careful } = style.palette;
  const { cluster, asToday, notes, todo } = result;
  const begin = `${cluster}, ${asToday ? 'current state' : 'after a fresh start of all nodes'}`;
  const table = (rows: readonly Row[]): readonly string[] => columns(rows, style.width, INDENT);
  return [
    heading(begin),
    ...table(notes.map((text) => [text])),
    ...table(timelineRows(result.story, style)),
    '',
    heading('Outcome'),
    ...table(outcomeRows(result, style)),
    ...(todo.length === 0 ? [] : ['', careful('To do')]),
    ...table(todo.map(({ text, steps }) => [{ text, steps }])),
  ].join('\n');
}

/** Lists the syntax of each event, and the names from cluster.xml that events accept. */
export function eventsText({ nodes, heartbeat, services }: ClusterConfig, style: OutputStyle): string {
  const forms = FORMS.filter(({ also }) => also !== true).map(({ syntax }) => [syntax]);
  const names = (all: readonly string[]): string => (all.length === 0 ? '-' : firstOf(all, 12));
  const devices = nodes.flatMap(({ fence }) =>
    fence.flatMap((method) => method.devices.map(({ name }) => name)),
  );
  const rows = [
    ['NODE', names(nodes.map(({ name }) => name))],
    ['LINK', names(heartbeat.links)],
    ['SERVICE', names([...new Set(services.map(({ id, instanceOf }) => instanceOf ?? id))])],
    ['DEVICE', names([...new Set(devices)])],
  ];
  const { heading } = style.palette;
  return [
    heading('Events (append "at TIME" to delay an event)'),
    ...columns(forms, style.width, INDENT),
    '',
    heading('Names'),
    ...columns(rows, style.width, INDENT),
  ].join('\n');
}

interface Group {
  readonly first: TimelineEntry;
  readonly services: string[];
  last: Millis;
}

/** Services that start on the same node at about the same time share one row. */
function timelineRows(timeline: readonly TimelineEntry[], { palette }: OutputStyle): readonly Row[] {
  const groups: Group[] = [];
  // If the services spread over many nodes, those nodes share one row too.
  const targets = new Set(timeline.flatMap(({ name, node }) => (name === 'service.started' ? [node] : [])));
  const isSpread = targets.size > MOST_NAMES;
  for (const line of timeline) {
    const { name, node, service, at } = line;
    const same = groups.findLast(
      ({ first, last }) =>
        service !== undefined &&
        first.name === name &&
        (isSpread || first.node === node) &&
        at - last < TOGETHER_MS,
    );
    if (same === undefined)
      groups.push({ first: line, services: service === undefined ? [] : [service], last: at });
    else {
      same.last = at;
      if (service !== undefined && !same.services.includes(service)) same.services.push(service);
    }
  }
  return groups.map(({ first, services, last }) => {
    const { at, name, text, again = 0 } = first;
    const isAsked = name === 'event';
    const time = { text: secondsText(at), paint: palette.dim };
    if (services.length > 1) return [time, togetherText(first, services, last, isSpread ? targets.size : 1)];
    const more = again === 0 ? '' : ` (repeated ${times(again)})`;
    return [time, { text: `${text}${more}`, ...(isAsked && { paint: palette.careful }) }];
  });
}

function togetherText(
  { name, node, at }: TimelineEntry,
  services: readonly string[],
  last: Millis,
  nodes: number,
): string {
  const state = name.slice(name.indexOf('.') + 1);
  const what = state.endsWith('failed') ? state.replace(/^(\w+)-failed$/, 'failed to $1') : `are ${state}`;
  const until = last - at < 1_000 ? '' : `, the last at ${secondsText(last).trim()}`;
  const preposition = name === 'service.migrating' ? 'from' : 'on';
  const where = node === undefined ? '' : ` ${preposition} ${nodes === 1 ? node : `${nodes} nodes`}`;
  return `${services.length} services ${what}${where}${until}: ${firstOf(services, MOST_NAMES)}`;
}

/** Services with the same outcome share one row, and so do all unaffected services. */
function outcomeRows({ services, nodes }: Simulated, { palette }: OutputStyle): readonly Row[] {
  const alike = new Map<string, ServiceOutcome[]>();
  for (const service of services) {
    const { before, after, lost, twice, down, restarted, withNode, why } = service;
    const isWithNode = withNode && before !== null;
    if (before === after && down === 0 && !lost && !twice && !isWithNode) continue;
    const key = JSON.stringify([
      before,
      after === null,
      after === before,
      lost,
      twice,
      restarted,
      withNode,
      why,
    ]);
    alike.getOrInsert(key, []).push(service);
  }
  const touched = [...alike.values()].flat();
  const rows = [...alike.values()].map((group) => {
    const paint = group.some(({ lost, twice }) => lost || twice) ? palette.bad : palette.good;
    const ids = group.map(({ id }) => id);
    return [{ text: firstOf(ids, MOST_NAMES), paint }, outcomeText(group)];
  });
  const others = services.filter((service) => !touched.includes(service) && service.after !== null);
  const unaffected =
    touched.length === 0 ? 'all services' : `${others.length} other${others.length === 1 ? '' : 's'}`;
  const rest = others.length === 0 ? [] : [[unaffected, 'not affected']];
  const away = nodes
    .filter(({ standing, on }) => standing !== 'member' || !on)
    .map(({ name, standing, on }) => [
      { text: name, paint: palette.careful },
      `${standing === 'member' ? 'failure not detected yet' : standing}, ${on ? 'powered on' : 'powered off'}`,
    ]);
  return [...rows, ...rest, ...away];
}

function outcomeText(group: readonly ServiceOutcome[]): string {
  const [{ before, after, lost, twice, restarted, withNode, why, state } = group[0] as ServiceOutcome] =
    group;
  const places = firstOf([...new Set(group.flatMap((one) => one.after ?? []))], MOST_NAMES);
  const downs = group.map(({ down }) => down);
  const [least, most] = [Math.min(...downs), Math.max(...downs)];
  const span = `${took(least) === took(most) ? '' : `${took(least)} to `}${took(most)}`;
  const time =
    most === 0
      ? 'never down'
      : `${restarted ? 'down' : 'unavailable'} for ${span}${restarted ? '' : ' without a restart'}`;
  if (twice) return 'ran on two nodes simultaneously because a fence device reported a running node as off';
  const given = state === 'started' ? '' : `, ${state}`;
  if (lost && after !== null && state === 'started')
    return `running on ${places}, but unavailable: ${why.join('; ')}`;
  if (lost)
    return `${after === null ? 'down' : `may still be running on ${places}`}${given}: ${why.join('; ')}`;
  if (before === null) return `running on ${places}, previously not running`;
  if (withNode) return `stopped together with ${before}${after === null ? '' : ', and is running again'}`;
  if (before === after) return `running on ${places} as before, ${time}`;
  return `running on ${places}, previously on ${before}; ${time}`;
}

function secondsText(at: Millis): string {
  return `${(at / 1_000).toFixed(1)} s`.padStart(8);
}
