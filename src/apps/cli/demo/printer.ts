/** Prints the demo as it runs. Events are delayed briefly, so that each is printed once and in chronological order. */
import { type Cancel, type Clock, type Millis, pause } from '#src/base/ports.ts';
import { columns, type Paint, type Palette, wrap } from '#src/views/columns.ts';
import type { Act } from './explanations.ts';
import type { Seen } from './observer.ts';

export interface DemoPrinter {
  hear(seen: Seen): void;
  /** Adds an event that no daemon reports. */
  note(name: string, at: Millis, message: string): void;
  /** Prints plain text, wrapped. */
  print(text: string): void;
  /** Begins a part of the demo, with times relative to `since` (wall-clock ms). */
  open(act: Act, since: Millis): void;
  /** Finishes the current part, and resolves when all of its events are printed. */
  close(): Promise<void>;
  /** Prints all delayed events immediately. */
  flush(): void;
}

export interface Stage {
  readonly clock: Clock;
  readonly print: (line: string) => void;
  readonly paint: Palette;
  /** Columns to wrap at, Infinity for none. */
  readonly width: number;
  /** Names of all nodes that report events. */
  readonly nodes: readonly string[];
}

/** How long an event is held before it is printed, so that earlier events from other daemons can still arrive. */
const HOLD_MS: Millis = 200;
/** Prose is wrapped at this width for readability. */
const LONGEST_LINE = 100;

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

export function createDemoPrinter({ clock, print, paint, width, nodes }: Stage): DemoPrinter {
  const lastShown = new Map<string, Millis>();
  const byWidth = Math.max(...nodes.map((node) => node.length));
  let queued: readonly Seen[] = [];
  let start: Millis = 0;
  let timer: Cancel | undefined;

  function row(time: string, by: string, name: string, text: string, named: Paint): readonly string[] {
    const cells = [
      time.padStart(TIME_WIDTH),
      by.padEnd(byWidth),
      { text: name.padEnd(NAME_WIDTH), paint: named },
      text,
    ];
    return columns([cells], width, 0);
  }

  function linesOf({ event, by }: Seen): readonly string[] {
    const style = SHOWN[event.name];
    if (style === undefined || event.at < start) return [];
    const key = identity({ event, by });
    // Two nodes report the same event at almost the same time. A later report is a new occurrence.
    if (event.at - (lastShown.get(key) ?? -Infinity) < SAME_MS) return [];
    lastShown.set(key, event.at);
    return row(relative(event.at - start), by, event.name, event.message, paint[style]);
  }

  /** `until` is in wall-clock ms. */
  function printUntil(until = Infinity): void {
    timer?.();
    timer = undefined;
    const due = queued.filter(({ event }) => event.at <= until);
    queued = queued.filter(({ event }) => event.at > until);
    for (const text of due.toSorted((a, b) => a.event.at - b.event.at).flatMap(linesOf)) print(text);
    if (queued.length > 0) timer = clock.after(HOLD_MS / 4, printDue);
  }

  function printDue(): void {
    printUntil(clock.wall() - HOLD_MS);
  }

  function hear(seen: Seen): void {
    queued = [...queued, seen];
    timer ??= clock.after(HOLD_MS, printDue);
  }

  function prose(text: string): readonly string[] {
    return text.split('\n').flatMap((paragraph) => wrap(paragraph, Math.min(width, LONGEST_LINE)));
  }

  return {
    hear,
    note(name, at, message) {
      hear({ event: { sequence: 0, at, name, message }, by: '' });
    },
    print(text) {
      for (const line of prose(text)) print(line);
    },
    open({ title, explanation }, since) {
      start = since;
      print(`\n${paint.heading(title)}`);
      for (const line of prose(explanation)) print(paint.dim(line));
      print(paint.dim(row('TIME', 'BY', 'EVENT', 'MESSAGE', (text) => text).join('\n')));
    },
    async close() {
      await pause(clock, HOLD_MS);
      printUntil();
    },
    flush: () => printUntil(),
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
