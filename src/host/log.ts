/** The real Log, to standard output: lines for people where journald keeps them, else JSON. Secrets never get there. */

import { fstatSync } from 'node:fs';
import { Socket } from 'node:net';
import { type DestinationStream, destination, type Logger, pino, stdTimeFunctions } from 'pino';
import { type Log, NO_LOG } from '#src/host/ports.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export interface LogOptions {
  readonly level: LogLevel;
  /** Standard output goes to journald: lines begin with `<N>`, the priority of sd-daemon(3). */
  readonly journal: boolean;
  /** JSON also there. */
  readonly json?: boolean;
  /** 1 in the daemon; another descriptor in tests. */
  readonly fd?: number;
}

const SECRETS = new Set(['password', 'passwd', 'passphrase', 'secret', 'key', 'psk', 'token']);
/** Levels of fields in which secrets are looked for. */
const LEVELS = 3;
const PRIORITY: Readonly<Record<number, number>> = { 20: 7, 30: 6, 40: 4, 50: 3 };

/** How the environment of a program wants its log. */
export function logForm(
  env: Readonly<Record<string, string | undefined>>,
): Pick<LogOptions, 'journal' | 'json'> {
  return { journal: env['JOURNAL_STREAM'] !== undefined, json: env['PICKET_LOG_FORMAT'] === 'json' };
}

/** Fields with a secret's name are shown as `***`, at the top and one and two levels down. */
export function createLog(options: LogOptions): Log {
  const sink = openLogSink(options.fd ?? 1, (lines) =>
    logger.warn({ lines }, 'nobody took the lines of this log for a while: so many are lost'),
  );
  const logger: Logger = pino(
    {
      level: options.level,
      base: null,
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: shortError, err: shortError },
    },
    options.journal ? withPriority(sink, options.json === true ? (line) => line : readable) : sink,
  );
  return asPort(() => logger, options.level === 'debug');
}

/** A child is made with its first line: each operation of a resource gets one, and most say nothing. */
function asPort(make: () => Logger, isDebugging: boolean): Log {
  let made: Logger | undefined;
  const logger = (): Logger => {
    made ??= make();
    return made;
  };
  return {
    debug: isDebugging ? (fields, message) => logger().debug(masked(fields), message) : NO_LOG.debug,
    info: (fields, message) => logger().info(masked(fields), message),
    warn: (fields, message) => logger().warn(masked(fields), message),
    error: (fields, message) => logger().error(masked(fields), message),
    child: (fields) => asPort(() => logger().child(masked(fields)), isDebugging),
  };
}

/**
 * The value with `***` for its secrets; what holds none is not copied. pino's own `redact` would walk each line once for
 * each name and level, which takes longer than writing it.
 */
function masked<T>(value: T, levels = LEVELS): T {
  if (levels === 0 || typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  let copy: object | undefined;
  for (const [name, field] of Object.entries(value)) {
    const shown = SECRETS.has(name) ? '***' : masked(field, levels - 1);
    if (Object.is(shown, field)) continue;
    copy = Object.assign(copy ?? (Array.isArray(value) ? [...value] : { ...value }), { [name]: shown });
  }
  return (copy ?? value) as T;
}

/** Words instead of a stack: an administrator reads this. */
function shortError(value: unknown): unknown {
  if (!(value instanceof Error)) return value;
  const { code } = value as NodeJS.ErrnoException;
  return { name: value.name, message: value.message, ...(code === undefined ? {} : { code }) };
}

/** pino sets `lastLevel` before each write on a stream that carries its metadata mark. */
function withPriority(file: DestinationStream, form: (line: string) => string): DestinationStream {
  const stream = {
    [Symbol.for('pino.metadata')]: true,
    lastLevel: 30,
    write: (line: string): void => {
      file.write(`<${PRIORITY[stream.lastLevel] ?? 6}>${form(line)}`);
    },
  };
  return stream;
}

function wordsOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  return 'message' in value ? String(value.message) : JSON.stringify(value);
}

const CONTROL = /\p{Cc}+/gu;

/**
 * A line of JSON as a person reads it: the message, then `[node.lost]` of an event, or `(key: value)` for what the message does not say.
 * journald has the time and the priority.
 */
function readable(line: string): string {
  const {
    level: _level,
    time: _time,
    msg = '',
    event,
    ...fields
  } = JSON.parse(line) as Record<string, unknown>;
  const message = String(msg);
  const more = Object.entries(fields).flatMap(([name, value]) => {
    const words = wordsOf(value);
    return message.includes(words) ? [] : [`${name}: ${words}`];
  });
  const rest = typeof event === 'string' ? ` [${event}]` : more.length === 0 ? '' : ` (${more.join(', ')})`;
  return `${`${message}${rest}`.replaceAll(CONTROL, ' ')}\n`;
}

/** Length of what waits for a reader at most. */
const MOST_WAITING = 8 * 1024 * 1024;

/**
 * Takes the lines of the log to standard output. A reader that hangs (a journald whose disk does) holds nobody up: what it
 * does not take waits in memory. A line is written before the call returns, so that it is not lost when the daemon is
 * killed, unless the reader hangs. `lost` is told how many lines had no room, once the reader goes on. A reader that went
 * away is no reason to stop.
 */
function openLogSink(fd: number, lost: (lines: number) => void): DestinationStream {
  const stream = openStream(fd);
  if (stream === undefined) {
    const file = destination({ fd, sync: true });
    file.on('error', () => {});
    return file;
  }
  let dropped = 0;
  stream.on('error', () => {});
  stream.on('drain', () => {
    const lines = dropped;
    dropped = 0;
    if (lines > 0) lost(lines);
  });
  return {
    write(line) {
      if (stream.writableLength >= MOST_WAITING) dropped += 1;
      else stream.write(line);
    },
  };
}

/** Undefined for what is always written at once: a file, a terminal. */
function openStream(fd: number): Socket | undefined {
  const found = fstatSync(fd);
  if (!found.isFIFO() && !found.isSocket()) return undefined;
  return new Socket({ fd, readable: false, writable: true }).unref();
}
