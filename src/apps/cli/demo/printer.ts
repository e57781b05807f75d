/** Prints the demo as it runs. Events are delayed briefly so that they can be printed in chronological order. */
import { type Cancel, type Clock, type Millis, pause } from '#src/base/ports.ts';
import { type Palette, wrap } from '#src/views/columns.ts';
import type { Act } from './explanations.ts';
import { narrator } from './narration.ts';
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

export function createDemoPrinter({ clock, print, paint, width, nodes }: Stage): DemoPrinter {
  const lines = narrator(paint, nodes, width);
  let timer: Cancel | undefined;

  function printUntil(until?: Millis): void {
    timer?.();
    timer = undefined;
    for (const line of lines.due(until)) print(line);
    if (lines.waiting) timer = clock.after(HOLD_MS / 4, printDue);
  }

  function printDue(): void {
    printUntil(clock.wall() - HOLD_MS);
  }

  function hear(seen: Seen): void {
    lines.hear(seen);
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
      lines.countFrom(since);
      print(`\n${paint.heading(title)}`);
      for (const line of prose(explanation)) print(paint.dim(line));
      print(paint.dim(lines.head));
    },
    async close() {
      await pause(clock, HOLD_MS);
      printUntil();
    },
    flush: () => printUntil(),
  };
}
