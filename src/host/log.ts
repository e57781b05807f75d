/** The real Log. Writes readable lines to standard output under journald, otherwise JSON. Secrets are masked. */
import { type DestinationStream, type Logger, pino, stdTimeFunctions } from 'pino';
import { type Log, NO_LOG } from '#src/base/ports.ts';
import { openLogSink } from '#src/host/log-sink.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export interface LogOptions {
  readonly level: LogLevel;
  /** Standard output goes to journald: lines begin with `<N>`, the priority of sd-daemon(3). */
  readonly journal: boolean;
  /** Use JSON even under journald. */
  readonly json?: boolean;
  /** 1 in the daemon; another descriptor in tests. */
  readonly fd?: number;
}

const SECRETS = new Set(['password', 'passwd', 'passphrase', 'secret', 'key', 'psk', 'token']);
/** The nesting depth to which fields are searched for secrets. */
const LEVELS = 3;
const PRIORITY: Readonly<Record<number, number>> = { 20: 7, 30: 6, 40: 4, 50: 3 };

/** Determines the log format from the environment. */
export function logForm(
  env: Readonly<Record<string, string | undefined>>,
): Pick<LogOptions, 'journal' | 'json'> {
  return { journal: env['JOURNAL_STREAM'] !== undefined, json: env['PICKET_LOG_FORMAT'] === 'json' };
}

/** Creates the log. Fields that are named like a secret are shown as `***`, in the top three levels of nesting. */
export function createLog(options: LogOptions): Log {
  const sink = openLogSink(options.fd ?? 1, (lines) =>
    logger.warn({ lines }, 'log lines were dropped because they could not be written'),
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

/** Child loggers are created lazily, because every resource operation gets one and most never log. */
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
 * Masks secrets with `***`, copying only the values that contain any. pino's own `redact` would traverse each line once
 * per name and level, which takes longer than writing the line.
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

/** Omits the stack trace, because administrators read these logs. */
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

function textOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  return 'message' in value ? String(value.message) : JSON.stringify(value);
}

const CONTROL = /\p{Cc}+/gu;

/**
 * Formats a JSON line for reading: the message, followed by the event name as `[node.lost]`, or by `(key: value)` for
 * fields that the message does not include. journald records the time and the priority.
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
    const text = textOf(value);
    return message.includes(text) ? [] : [`${name}: ${text}`];
  });
  const rest = typeof event === 'string' ? ` [${event}]` : more.length === 0 ? '' : ` (${more.join(', ')})`;
  return `${`${message}${rest}`.replaceAll(CONTROL, ' ')}\n`;
}
