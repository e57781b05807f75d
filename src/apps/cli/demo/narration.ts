/** Chooses and formats the events that the demo shows: once each, in order, though every node reports them. Pure. */
import type { Millis } from '#src/host/ports.ts';
import { columns, type Paint, type Palette } from '#src/views/columns.ts';
import type { Seen } from './observer.ts';

/** Events that a newcomer should see, with their colours. All others are left to `picket events`. */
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
  /** Takes an event; one of the next calls of `due` returns its lines. */
  hear(seen: Seen): void;
  /**
   * Lines for the events up to `until` (wall-clock ms) that were not returned yet, in order of time; without `until`
   * for all of them. An event that two nodes report is returned once.
   */
  due(until?: Millis): readonly string[];
  /** Whether events wait for a call of `due`. */
  readonly waiting: boolean;
  /** Counts times from `since` (wall-clock ms); earlier events are not shown any more. */
  countFrom(since: Millis): void;
  /** Headings of the columns. */
  readonly head: string;
}

/** `nodes`: all that report events. `width`: columns of the terminal, Infinity for no wrapping. */
export function narrator(paint: Palette, nodes: readonly string[], width: number): Narrator {
  const told = new Map<string, Millis>();
  const byWidth = Math.max(...nodes.map((node) => node.length));
  let heard: readonly Seen[] = [];
  let start: Millis = 0;

  function row(time: string, by: string, name: string, text: string, named: Paint): readonly string[] {
    const cells = [
      { text: time.padStart(TIME_WIDTH) },
      { text: by.padEnd(byWidth) },
      { text: name.padEnd(NAME_WIDTH), paint: named },
      { text },
    ];
    return columns([cells], width, 0);
  }

  function line({ event, by }: Seen): readonly string[] {
    const style = SHOWN[event.name];
    if (style === undefined || event.at < start) return [];
    const key = identity({ event, by });
    // Two nodes report the same event within moments; later it has happened again.
    if (event.at - (told.get(key) ?? -Infinity) < SAME_MS) return [];
    told.set(key, event.at);
    return row(relative(event.at - start), by, event.name, event.message, paint[style]);
  }

  return {
    hear(seen) {
      heard = [...heard, seen];
    },
    due(until = Infinity) {
      const now = heard.filter(({ event }) => event.at <= until);
      heard = heard.filter(({ event }) => event.at > until);
      return now.toSorted((a, b) => a.event.at - b.event.at).flatMap(line);
    },
    get waiting() {
      return heard.length > 0;
    },
    countFrom(since) {
      start = since;
    },
    head: row('TIME', 'BY', 'EVENT', 'WHAT HAPPENED', (text) => text).join('\n'),
  };
}

/** Key of an event. Nodes report one event in the same words; but a node's view of a peer is its own. */
function identity({ event, by }: Seen): string {
  const own = event.name.startsWith('peer.') ? by : '';
  return [event.name, own, event.message].join('|');
}

/** `+12 ms`; in seconds where that would not fit any more. */
function relative(ms: Millis): string {
  const whole = `+${Math.round(ms)} ms`;
  return whole.length <= TIME_WIDTH ? whole : `+${(ms / 1000).toFixed(1)} s`;
}
