/** Durations in cluster.xml. Picket's own attributes use Heartbeat's syntax, and rgmanager's keep theirs. */
import type { Millis } from './ports.ts';

/** `plain`: one number with ms, s, min or h. `rgmanager`: also sums with s, m, h, d, w, y such as 1h30m. */
export type DurationStyle = 'plain' | 'rgmanager';

export const SECOND = 1000;
const MINUTE = 60 * SECOND;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

const UNITS: Readonly<Record<string, Millis>> = {
  ms: 1,
  s: SECOND,
  sec: SECOND,
  min: MINUTE,
  m: MINUTE,
  h: HOUR,
  d: DAY,
  w: 7 * DAY,
  y: 365 * DAY,
};

const NUMBER = '[0-9]+(\\.[0-9]+)?';
const PLAIN_TEXT = `${NUMBER} ?([mM][sS]|[sS]|[sS][eE][cC]|[mM][iI][nN]|[hH])?`;
const SUM_TEXT = `(${NUMBER}([mM][sS]|[sS][eE][cC]|[mM][iI][nN]|[smhdwySMHDWY]))+`;

/** Patterns for the input of {@link parseDuration}, in the syntax common to JavaScript and XML Schema. */
export const TIME_PATTERNS: Readonly<Record<DurationStyle, string>> = {
  plain: PLAIN_TEXT,
  rgmanager: `${PLAIN_TEXT}|${SUM_TEXT}`,
};

const PLAIN = new RegExp(`^${PLAIN_TEXT}$`);
const SUM = new RegExp(`^${SUM_TEXT}$`);

/**
 * Parses a duration into whole milliseconds. A number without a unit means seconds, as in ha.cf. Returns undefined for
 * invalid input, including negative numbers and values beyond the safe integer range.
 */
export function parseDuration(text: string, style: DurationStyle): Millis | undefined {
  const time = Math.round(PLAIN.test(text) || style === 'plain' ? plainTime(text) : sumOf(text));
  return Number.isSafeInteger(time) ? time : undefined;
}

function plainTime(text: string): Millis {
  const plain = PLAIN.exec(text);
  return plain === null ? Number.NaN : Number.parseFloat(text) * unit(plain[2] ?? 's');
}

function sumOf(text: string): Millis {
  if (!SUM.test(text)) return Number.NaN;
  const parts = [...text.matchAll(/(\d+(?:\.\d+)?)([a-z]+)/gi)];
  return parts.reduce((total, [, count, name]) => total + Number(count) * unit(name ?? 's'), 0);
}

/** Returns a hint on the duration syntax. */
export function durationHelp(text: string, style: DurationStyle): string {
  if (text.startsWith('-')) return 'a duration cannot be negative';
  if (style === 'rgmanager')
    return 'use a duration such as "30", "90s" or "1h30m"; a number without a unit means seconds';
  if (/^\d+(\.\d+)? ?m$/i.test(text)) return 'use "min" for minutes or "ms" for milliseconds';
  return 'use a number with ms, s, min or h, such as "500ms" or "10s"; a number without a unit means seconds';
}

/** Formats a duration in the shortest form that {@link parseDuration} parses to the same value. */
export function formatDuration(duration: Millis): string {
  if (duration !== 0 && duration % HOUR === 0) return `${duration / HOUR}h`;
  if (duration !== 0 && duration % MINUTE === 0) return `${duration / MINUTE}min`;
  return duration % 100 === 0 ? `${duration / SECOND}s` : `${duration}ms`;
}

function unit(name: string): Millis {
  return UNITS[name.toLowerCase()] ?? SECOND;
}
