/** The combined log of all simulated daemons, with simulated timestamps. It is printed when a run fails. */
import type { Log, LogFields } from '#src/base/ports.ts';

export interface WorldLog {
  note(who: string, message: string): void;
  /** The Log port of one daemon. */
  of(who: string): Log;
  /** The last lines, oldest first. */
  tail(count: number): string;
  readonly lines: readonly string[];
}

/** A log entry. Formatting is deferred because most runs succeed and never print their log. */
interface Entry {
  readonly at: number;
  readonly who: string;
  readonly level: string;
  readonly message: string;
  readonly fields: readonly LogFields[];
}

const KEPT = 20_000;

/** `onDebug` receives the fields of debug messages, which the log does not keep. */
export function createWorldLog(now: () => number, onDebug: (fields: LogFields) => void = () => {}): WorldLog {
  let entries: Entry[] = [];

  function add(entry: Entry): void {
    entries.push(entry);
    if (entries.length > 2 * KEPT) entries = entries.slice(-KEPT);
  }

  function of(who: string, always: readonly LogFields[] = []): Log {
    const logAt =
      (level: string) =>
      (fields: LogFields, message: string): void =>
        add({ at: now(), who, level: `${level} `, message, fields: [...always, fields] });
    return {
      debug: (fields) => onDebug(fields),
      info: logAt('info'),
      warn: logAt('warn'),
      error: logAt('error'),
      child: (fields) => of(who, [...always, fields]),
    };
  }

  function line({ at, who, level, message, fields }: Entry): string {
    const all = Object.assign({}, ...fields);
    const suffix = Object.keys(all).length > 0 ? ` ${JSON.stringify(all)}` : '';
    return `${(at / 1000).toFixed(3).padStart(9)} ${who.padEnd(6)} ${level}${message}${suffix}`;
  }

  return {
    note: (who, message) => add({ at: now(), who, level: '', message, fields: [] }),
    of,
    tail: (count) => entries.slice(-count).map(line).join('\n'),
    get lines() {
      return entries.slice(-KEPT).map(line);
    },
  };
}
