/** Points in time as people type them for `picket report`. Pure. */
import type { Millis } from '#src/host/ports.ts';
import { CliError } from '../run.ts';

const MINUTE: Millis = 60_000;
const DAY: Millis = 1440 * MINUTE;
const UNITS: Readonly<Record<string, Millis>> = { s: 1_000, m: MINUTE, min: MINUTE, h: 60 * MINUTE, d: DAY };
const FORMS = '"2026-11-21 02:00", "02:00", 6h (so long ago) or now';

/** Throws CliError for anything else. `02:00` is the last one that was. */
export function readTime(text: string, option: string, now: Millis): Millis {
  const given = text.trim();
  if (given === 'now') return now;
  const ago = /^-?(\d{1,6})\s*(s|m|min|h|d)(?:\s+ago)?$/.exec(given);
  if (ago !== null) return now - Number(ago[1]) * (UNITS[ago[2] ?? ''] ?? 0);
  const seconds = /^@(\d{1,12}(?:\.\d{1,3})?)$/.exec(given);
  if (seconds !== null) return Math.round(Number(seconds[1]) * 1000);
  const date = /^(?:(\d{4})-(\d\d)-(\d\d))?(?:(?:^|[ T])(\d\d?):(\d\d)(?::(\d\d))?)?$/.exec(given);
  const at = date === null || given === '' ? undefined : localTime(date, now);
  if (at === undefined) throw new CliError(`${option} ${JSON.stringify(text)} is no time: write ${FORMS}`, 2);
  return at;
}

function localTime(found: RegExpExecArray, now: Millis): Millis | undefined {
  const [year, month, day, hour = 0, minute = 0, second = 0] = found
    .slice(1)
    .map((part: string | undefined) => (part === undefined ? undefined : Number(part)));
  if (hour > 23 || minute > 59 || second > 59) return undefined;
  if (year === undefined || month === undefined || day === undefined) {
    const today = new Date(now);
    const at = today.setHours(hour, minute, second, 0);
    return at <= now ? at : new Date(at).setDate(new Date(at).getDate() - 1);
  }
  const at = new Date(year, month - 1, day, hour, minute, second);
  return at.getMonth() === month - 1 && at.getDate() === day ? at.getTime() : undefined;
}
