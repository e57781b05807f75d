/** Generates summary.txt: the hardware of the nodes and the times that were measured on it, without logs or addresses. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { durationText } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { columns } from '#src/views/columns.ts';
import { observedFailovers } from '#src/views/last-failover.ts';
import { BMC_FILE } from './bmc.ts';
import { HARDWARE_FILE } from './hardware.ts';
import { eventsOf, type HostPart, textOf } from './host-part.ts';
import type { Contents } from './readme.ts';

interface Recorded {
  readonly node: string;
  readonly events: readonly ClusterEvent[];
}

interface Row {
  readonly at: Millis;
  readonly cells: readonly string[];
}

type NodeRow = Row & { readonly node: string };

const MOST_ROWS = 100;
const ENDS_MIGRATION = /^service\.(started|starting|stopped|stopping|recovering|failed|error|disabled)$/;

export function summary({ cluster, span, parts: placed, missing, stamp }: Contents): string {
  const parts = placed.map(({ part }) => part);
  const recorded = parts.map((part) => ({ node: part.node, events: eventsOf(part) }));
  const second = (at: Millis): string => stamp(at).replace(/\.\d+$/, '');

  function table(title: string, head: readonly string[], rows: readonly Row[]): readonly string[] {
    if (rows.length === 0) return [title, '  none in this period'];
    const shown = rows.toSorted((a, b) => a.at - b.at).slice(-MOST_ROWS);
    const texts = [['Time', ...head], ...shown.map(({ at, cells }) => [second(at), ...cells])];
    const cells = texts.map((row) => row.map((text) => ({ text })));
    const note = shown.length < rows.length ? ` (the last ${shown.length} of ${rows.length})` : '';
    return [title + note, ...columns(cells, Infinity, 2)];
  }

  const bmcs = parts.flatMap((part) => linesOf(part, BMC_FILE) ?? []).toSorted();
  const sections = [
    [`Summary of the Picket cluster ${cluster}, from ${second(span.from)} to ${second(span.to)}`],
    ...parts.map((part) => [
      `${part.node}, Picket ${part.version}`,
      ...(linesOf(part, HARDWARE_FILE) ?? ['  this version does not report its hardware']),
    ]),
    ...missing.map(({ node }) => [node, '  missing from this report']),
    ['BMCs', ...(bmcs.length > 0 ? bmcs : ['  not queried, because that requires picketd on a peer'])],
    table(
      'Fences and failovers',
      ['Node', 'Method', 'Detection', 'Delay and fence', 'In the device', 'Start', 'Services'],
      failovers(recorded),
    ),
    table(
      'Live migrations',
      ['Guest', 'From', 'Duration', 'Pause', 'Result'],
      mostComplete(recorded.map(migrations)),
    ),
    table('Drills', ['Result'], mostComplete(recorded.map(drills))),
  ];
  return `${sections.map((lines) => lines.join('\n')).join('\n\n')}\n`;
}

function linesOf(part: HostPart, name: string): readonly string[] | undefined {
  return textOf(part, name)?.trimEnd().replaceAll(/^/gm, '  ').split('\n');
}

function measured(ms: unknown): string {
  return typeof ms === 'number' ? durationText(ms) : '-';
}

function failovers(recorded: readonly Recorded[]): readonly Row[] {
  const all = recorded.flatMap(({ events }) =>
    observedFailovers(events).map((one) => ({
      ...one,
      proof: events.find(({ name, failover }) => name === 'fence.succeeded' && failover === one.id)?.data,
    })),
  );
  return [...Map.groupBy(all, ({ id }) => id).values()].flatMap((same) => {
    // Only the node that executed the fence has its method.
    const one = same.find(({ proof }) => proof) ?? same.find(({ fence }) => fence !== null) ?? same[0];
    if (one === undefined) return [];
    const { at, node, notice, fence, start, services, proof = {} } = one;
    const times = [notice, fence, proof['agentMs'], start].map(measured);
    return { at, cells: [node, String(proof['method'] ?? '-'), ...times, String(services.length)] };
  });
}

/** Every member records the same events, but a node that was down has missed some. The longest list is therefore used. */
function mostComplete(byNode: readonly (readonly NodeRow[])[]): readonly Row[] {
  return [...new Set(byNode.flat().map(({ node }) => node))].flatMap((subject) => {
    const lists = byNode.map((rows) => rows.filter(({ node }) => node === subject));
    return lists.toSorted((a, b) => b.length - a.length)[0] ?? [];
  });
}

function migrations(own: Recorded): readonly NodeRow[] {
  const begun = new Map<string, { readonly from: string; readonly at: Millis; readonly time: Millis }>();
  let steps = 0;
  return own.events.flatMap(({ name, service = '', node = '', at, clockStep = 0, data }) => {
    steps += clockStep;
    const time = at - steps;
    // The node has missed the end of these migrations.
    if (name === 'node.joined' && node === own.node) begun.clear();
    if (name === 'service.migrating') begun.set(service, { from: node, at, time });
    const start = begun.get(service);
    if (start === undefined || !ENDS_MIGRATION.test(name)) return [];
    begun.delete(service);
    const result = name === 'service.started' && node !== start.from ? `on ${node}` : 'not completed';
    const times = [time - start.time, data?.['pauseMs']].map(measured);
    return { node: start.from, at: start.at, cells: [service, start.from, ...times, result] };
  });
}

/** The cause of a failure is omitted, because it may contain an address. */
function drills({ events }: Recorded): readonly NodeRow[] {
  return events.flatMap(({ at, name, node = '', message }) => {
    if (name === 'fence.drill-passed') return { node, at, cells: [message] };
    return name === 'fence.drill-failed' ? { node, at, cells: [`${node} failed the drill`] } : [];
  });
}
