/** Parses points in time in the forms of systemd.time(7), as `journalctl --since` does. */
import type { Millis } from '#src/base/ports.ts';
import { CliError } from './run.ts';

const DAY: Millis = 86_400_000;
const UNITS: readonly (readonly [names: RegExp, length: Millis])[] = [
  [/^(ms|msec)$/, 1],
  [/^(s|secs?|seconds?|)$/, 1_000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hr|hours?)$/, 3_600_000],
  [/^(d|days?)$/, DAY],
  [/^(w|weeks?)$/, 7 * DAY],
  [/^(M|months?)$/, 30.44 * DAY],
  [/^(y|years?)$/, 365.25 * DAY],
];
const DAYS = ['yesterday', 'today', 'tomorrow'];
const ABSOLUTE =
  /^(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]* )?(?:(\d{4})-(\d\d?)-(\d\d?)(?:[ T]|$))?(?:(\d\d?):(\d\d)(?::(\d\d(?:\.\d+)?))?)? ?(Z|UTC|[+-]\d\d(?::?[0-5]\d)?)?$/i;

/** Returns wall-clock ms. A time without a zone is local. Throws a CliError that names `option`. */
export function givenTime(option: string, text: string, now: Millis): Millis {
  const trimmed = text.trim();
  const time = named(trimmed, now) ?? relative(trimmed, now) ?? absolute(trimmed, now);
  if (time !== undefined && Number.isFinite(time)) return time;
  throw new CliError(
    `${option} requires a time such as "2026-11-21 02:13", 02:13, yesterday, -30min or "2 hours ago", not "${text}"`,
    2,
  );
}

function named(text: string, now: Millis): Millis | undefined {
  if (text === 'now') return now;
  if (/^@\d+(\.\d+)?$/.test(text)) return Number(text.slice(1)) * 1_000;
  if (!DAYS.includes(text)) return undefined;
  const today = new Date(now);
  return new Date(today.getFullYear(), today.getMonth(), today.getDate() + DAYS.indexOf(text) - 1).getTime();
}

function relative(text: string, now: Millis): Millis | undefined {
  const [, sign, signed, past] = /^(?:([+-])(\d.*)|(\d.*) ago)$/.exec(text) ?? [];
  const span = signed ?? past;
  if (span === undefined) return undefined;
  const parts = span.split(/(?<=[a-zA-Z])\s*(?=\d)/).map((part) => {
    const [, count, unit = ''] = /^(\d+(?:\.\d+)?)\s*([a-zA-Z]*)$/.exec(part) ?? [];
    return Number(count) * (UNITS.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
  });
  return now + (sign === '+' ? 1 : -1) * parts.reduce((sum, part) => sum + part);
}

function absolute(text: string, now: Millis): Millis | undefined {
  const [, year, month, day, hours, minutes = '0', seconds = '0', zone] = ABSOLUTE.exec(text) ?? [];
  if ((year ?? hours) === undefined || Number(hours) > 23 || Number(minutes) > 59 || Number(seconds) >= 60)
    return undefined;
  const east = zone === undefined ? -new Date(now).getTimezoneOffset() : minutesEast(zone);
  const date = new Date(
    year === undefined ? now + east * 60_000 : Date.UTC(Number(year), Number(month) - 1, Number(day)),
  );
  // Date turns February 30 into a day in March.
  if (month !== undefined && date.getUTCMonth() !== Number(month) - 1) return undefined;
  const fields = [
    date.getUTCFullYear(),
    date.getUTCMonth(),
    date.getUTCDate(),
    Number(hours ?? 0),
    Number(minutes),
  ] as const;
  const minute = zone === undefined ? new Date(...fields).getTime() : Date.UTC(...fields) - east * 60_000;
  return minute + Math.round(Number(seconds) * 1_000);
}

function minutesEast(zone: string): number {
  const [, sign, hours = '0', minutes = '0'] = /^([+-])(\d\d):?(\d\d)?$/.exec(zone) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
}
