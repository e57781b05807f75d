/** Selects and formats the demo's events. Each is shown once and in order, although every node reports it. */
import type { Millis } from '#src/base/ports.ts';
import { columns, type Paint, type Palette } from '#src/views/columns.ts';
import type { Seen } from './observer.ts';

/** The events that matter to a new user, with their colors. `picket events` shows the rest. */
const SHOWN: Readonly<Record<string, keyof Palette>> = {
  kill: 'bad',
  'peer.up': 'dim',
  'peer.suspect': 'careful',
  'peer.late': 'careful',
  'peer.dead': 'bad',
  'view.active': 'heading',
  'node.joined': 'good',
  'node.lost': 'bad',
  'node.fenced': 'good',
  'fence.waiting': 'careful',
  'fence.started': 'careful',
  'fence.shot': 'careful',
  'fence.failed': 'bad',
  'fence.succeeded': 'good',
  'fence.powered-on': 'dim',
  'service.starting': 'heading',
  'service.started': 'good',
  'service.stopping': 'heading',
  'service.failed': 'bad',
  'resource.started': 'dim',
  'resource.stopped': 'dim',
};

const SAME_MS: Millis = 700;
const TIME_WIDTH = '+99999 ms'.length;
const NAME_WIDTH = Math.max(...Object.keys(SHOWN).map((name) => name.length));

export interface Narrator {
  /** Queues an event for a later call of `due`. */
  hear(seen: Seen): void;
  /**
   * Returns the lines for the queued events up to `until` (wall-clock ms; default: all), in chronological order.
   * An event that two nodes report is returned once.
   */
  due(until?: Millis): readonly string[];
  /** Whether any events are queued. */
  readonly waiting: boolean;
  /** Makes times relative to `since` (wall-clock ms), and hides earlier events. */
  countFrom(since: Millis): void;
  /** Headings of the columns. */
  readonly head: string;
}

/** `nodes` lists all nodes that report events. `width` is the terminal width, or Infinity to disable wrapping. */
export function narrator(paint: Palette, nodes: readonly string[], width: number): Narrator {
  const lastShown = new Map<string, Millis>();
  const byWidth = Math.max(...nodes.map((node) => node.length));
  let queued: readonly Seen[] = [];
  let start: Millis = 0;

  function row(time: string, by: string, name: string, text: string, named: Paint): readonly string[] {
    const cells = [
      time.padStart(TIME_WIDTH),
      by.padEnd(byWidth),
      { text: name.padEnd(NAME_WIDTH), paint: named },
      text,
    ];
    return columns([cells], width, 0);
  }

  function line({ event, by }: Seen): readonly string[] {
    const style = SHOWN[event.name];
    if (style === undefined || event.at < start) return [];
    const key = identity({ event, by });
    // Two nodes report the same event at almost the same time. A later report is a new occurrence.
    if (event.at - (lastShown.get(key) ?? -Infinity) < SAME_MS) return [];
    lastShown.set(key, event.at);
    return row(relative(event.at - start), by, event.name, event.message, paint[style]);
  }

  return {
    hear(seen) {
      queued = [...queued, seen];
    },
    due(until = Infinity) {
      const now = queued.filter(({ event }) => event.at <= until);
      queued = queued.filter(({ event }) => event.at > until);
      return now.toSorted((a, b) => a.event.at - b.event.at).flatMap(line);
    },
    get waiting() {
      return queued.length > 0;
    },
    countFrom(since) {
      start = since;
    },
    head: row('TIME', 'BY', 'EVENT', 'MESSAGE', (text) => text).join('\n'),
  };
}

/**
 * Returns a key for detecting duplicates. All nodes report an event with the same message, except that a `peer.*` event
 * is specific to the node that reports it.
 */
function identity({ event, by }: Seen): string {
  const own = event.name.startsWith('peer.') ? by : '';
  return [event.name, own, event.message].join('|');
}

/** `+12 ms`, or seconds if that would not fit. */
function relative(ms: Millis): string {
  const whole = `+${Math.round(ms)} ms`;
  return whole.length <= TIME_WIDTH ? whole : `+${(ms / 1000).toFixed(1)} s`;
}
