/** Merges the events of all nodes in chronological order, one per line. */
import { eventsOf, type HostPart } from './host-part.ts';

interface Entry {
  readonly at: number;
  readonly message: string;
  readonly nodes: string[];
}

/** Every member reports the events that it derives from the ledger, at slightly different times. */
const SAME_WITHIN_MS = 5_000;

export function timeline(parts: readonly HostPart[], stamp: (at: number) => string): string {
  const events = parts.flatMap((part) => eventsOf(part).map((event) => ({ ...event, node: part.node })));
  const entries: Entry[] = [];
  const last = new Map<string, Entry>();
  for (const { at, message, node } of events.toSorted((a, b) => a.at - b.at)) {
    const before = last.get(message);
    if (before !== undefined && at - before.at <= SAME_WITHIN_MS && !before.nodes.includes(node)) {
      before.nodes.push(node);
      continue;
    }
    const next = { at, message, nodes: [node] };
    last.set(message, next);
    entries.push(next);
  }
  return entries
    .map(({ at, message, nodes }) => `${stamp(at)}  [${nodes.toSorted().join(' ')}]  ${message}\n`)
    .join('');
}
