/** What `picket simulate` prints: a time line, where each service is in the end, and what a person has to do. Pure. */

import { firstOf, times } from '#src/conditions/words.ts';
import { took } from '#src/config/lengths-of-time.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import { FORMS } from '#src/sim/whatif/event-forms.ts';
import type { ServiceOutcome, Simulated, StoryLine } from '#src/sim/whatif/result.ts';
import { type Cell, columns, type Look } from '#src/views/columns.ts';

const INDENT = 2;
/** Names that one line spells out. */
const MOST_NAMES = 3;
/** Starts on one node that follow each other that closely are one line. */
const TOGETHER_MS: Millis = 60_000;

export function simulatedText(result: Simulated, look: Look): string {
  const { heading, careful } = look.palette;
  const { cluster, asToday, notes, todo } = result;
  const begin = `${cluster}, ${asToday ? 'as it is now' : 'after a start of all nodes'}`;
  const table = (rows: readonly (readonly Cell[])[]): readonly string[] => columns(rows, look.width, INDENT);
  return [
    heading(begin),
    ...table(notes.map((text) => [{ text }])),
    ...table(storyRows(result.story, look)),
    '',
    heading('In the end'),
    ...table(outcomeRows(result, look)),
    ...(todo.length === 0 ? [] : ['', careful('To do')]),
    ...table(todo.map(({ text, steps }) => [{ text, steps }])),
  ].join('\n');
}

/** The events of the file in their forms, each name once. */
export function eventsText({ nodes, heartbeat, services }: ClusterConfig, look: Look): string {
  const forms = FORMS.filter(({ also }) => also !== true).map(({ words }) => [{ text: words }]);
  const names = (all: readonly string[]): string => (all.length === 0 ? '-' : firstOf(all, 12));
  const devices = nodes.flatMap(({ fence }) =>
    fence.flatMap((method) => method.devices.map(({ name }) => name)),
  );
  const rows = [
    ['NODE', names(nodes.map(({ name }) => name))],
    ['LINK', names(heartbeat.links)],
    ['SERVICE', names([...new Set(services.map(({ id, instanceOf }) => instanceOf ?? id))])],
    ['DEVICE', names([...new Set(devices)])],
  ].map((row) => row.map((text = '') => ({ text })));
  const { heading } = look.palette;
  return [
    heading('Events, each with "at TIME" behind it if it is not to happen at once'),
    ...columns(forms, look.width, INDENT),
    '',
    heading('Names'),
    ...columns(rows, look.width, INDENT),
  ].join('\n');
}

interface Group {
  readonly first: StoryLine;
  readonly services: string[];
  last: Millis;
}

/** One row for all services that come to the same node together. */
function storyRows(story: readonly StoryLine[], { palette }: Look): readonly (readonly Cell[])[] {
  const groups: Group[] = [];
  // Where services of one node go to many others, the nodes are one row, too.
  const targets = new Set(story.flatMap(({ name, node }) => (name === 'service.started' ? [node] : [])));
  const isSpread = targets.size > MOST_NAMES;
  for (const line of story) {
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
    if (services.length > 1)
      return [time, { text: togetherText(first, services, last, isSpread ? targets.size : 1) }];
    const more = again === 0 ? '' : ` (again ${times(again)})`;
    return [time, { text: `${text}${more}`, ...(isAsked && { paint: palette.careful }) }];
  });
}

function togetherText(
  { name, node, at }: StoryLine,
  services: readonly string[],
  last: Millis,
  nodes: number,
): string {
  const what = name.slice(name.indexOf('.') + 1).replace('-', ' ');
  const until = last - at < 1_000 ? '' : `, the last at ${secondsText(last).trim()}`;
  const where = node === undefined ? '' : ` on ${nodes === 1 ? node : `${nodes} nodes`}`;
  return `${services.length} services are ${what}${where}${until}: ${firstOf(services, MOST_NAMES)}`;
}

/** Services that fared alike are one row; those that nothing happened to, one line. */
function outcomeRows({ services, nodes }: Simulated, { palette }: Look): readonly (readonly Cell[])[] {
  const alike = new Map<string, ServiceOutcome[]>();
  for (const service of services) {
    const { before, after, lost, twice, down, why } = service;
    if (before === after && down === 0 && !lost && !twice) continue;
    const key = JSON.stringify([before, after === null, after === before, lost, twice, why]);
    alike.set(key, [...(alike.get(key) ?? []), service]);
  }
  const touched = [...alike.values()].flat();
  const rows = [...alike.values()].map((group) => {
    const paint = group.some(({ lost, twice }) => lost || twice) ? palette.bad : palette.good;
    return [
      {
        text: firstOf(
          group.map(({ id }) => id),
          MOST_NAMES,
        ),
        paint,
      },
      { text: fate(group) },
    ];
  });
  const others = services.filter((service) => !touched.includes(service) && service.after !== null);
  const rest =
    others.length === 0
      ? []
      : [
          [
            {
              text:
                touched.length === 0
                  ? 'all services'
                  : `${others.length} other${others.length === 1 ? '' : 's'}`,
            },
            { text: 'not touched' },
          ],
        ];
  const away = nodes
    .filter(({ standing, on }) => standing !== 'member' || !on)
    .map(({ name, standing, on }) => [
      { text: name, paint: palette.careful },
      { text: `${standing === 'member' ? 'not missed yet' : standing}, ${on ? 'has power' : 'off'}` },
    ]);
  return [...rows, ...rest, ...away];
}

function fate(group: readonly ServiceOutcome[]): string {
  const [{ before, after, lost, twice, why, state } = group[0] as ServiceOutcome] = group;
  const places = firstOf([...new Set(group.flatMap((one) => one.after ?? []))], MOST_NAMES);
  const downs = group.map(({ down }) => down);
  const [least, most] = [Math.min(...downs), Math.max(...downs)];
  const time =
    most === 0
      ? 'never down'
      : `down for ${took(least) === took(most) ? '' : `${took(least)} to `}${took(most)}`;
  if (twice) return `ran on two nodes at once: a fence device says off of a node that is on`;
  const given = state === 'started' ? '' : `, ${state}`;
  if (lost) return `${after === null ? 'down' : `may still run on ${places}`}${given}: ${why.join('; ')}`;
  if (before === null) return `runs on ${places}, did not run before`;
  if (before === after) return `runs on ${places} as before, ${time}`;
  return `runs on ${places}, before that on ${before}; ${time}`;
}

function secondsText(at: Millis): string {
  return `${(at / 1_000).toFixed(1)} s`.padStart(8);
}
