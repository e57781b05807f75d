/**
 * Determines the current period of a schedule. Its start identifies a scheduled backup, and is the same on nodes whose
 * clocks differ. systemd evaluates the calendar event without a time zone, because it would skip a time that does not
 * exist on the night when the clocks go forward.
 */
import { readlinkSync } from 'node:fs';
import type { Millis } from '#src/base/ports.ts';
import { isTimeZone } from '#src/config/backup.ts';
import { fail } from '../storage/node.ts';
import { runProgram } from './programs.ts';

/** Wall-clock times, with `start <= now < next`. */
export interface Period {
  readonly start: Millis;
  readonly next: Millis;
}

const HOUR: Millis = 3_600_000;
const DAY: Millis = 24 * HOUR;
/** systemd computes only later occurrences, so the search starts further and further in the past. */
const LOOK_BACK: readonly Millis[] = [1, 25, 8 * 24, 367 * 24].map((hours) => hours * HOUR);
const BATCH = 100;
const MOST_OCCURRENCES = 500;

/** Only a time zone can be a word at the end of a calendar event. */
const ZONE = /^(.*[^\s,])\s+([a-z][\w+/-]*)$/i;
/** systemd accepts the abbreviations of the host's own zone, such as CEST. */
const ABBREVIATION = /^[A-Z]{1,3}[SD]T$/;

/** The link has the name that the operator has chosen, whereas Intl may return an obsolete one. */
export function localTimeZone(): string {
  const own = new Intl.DateTimeFormat().resolvedOptions().timeZone ?? 'UTC';
  try {
    const timeZone = readlinkSync('/etc/localtime').replace(/.*zoneinfo\/(?:Etc\/(?=UTC))?/, '');
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone === own ? timeZone : own;
  } catch {
    return isTimeZone(own) ? own : 'UTC';
  }
}

function split(calendar: string, otherwise: string): readonly [event: string, zone: string] {
  const [, event = calendar, zone = otherwise] = ZONE.exec(calendar.trim()) ?? [];
  return [event, ABBREVIATION.test(zone) ? otherwise : zone];
}

/** A zone that the calendar event names takes precedence. */
export function withTimeZone(calendar: string, zone: string): string {
  return split(calendar, zone).join(' ');
}

export async function currentPeriod(calendar: string, now: Millis): Promise<Period> {
  const [event, zone] = split(calendar, localTimeZone());
  if (!isTimeZone(zone))
    fail(
      `the schedule "${calendar}" has an unknown time zone. List the names with: timedatectl list-timezones`,
    );
  const offsetAt = offsetsOf(zone);
  for (const distance of LOOK_BACK) {
    const times: Millis[] = [];
    let last: Millis | undefined = now - distance + offsetAt(now - distance);
    while (last !== undefined && !times.some((time) => time > now) && times.length < MOST_OCCURRENCES) {
      const batch = await occurrencesAfter(event, last);
      times.push(...batch.map((local) => instantOf(local, offsetAt)));
      last = batch.at(-1);
    }
    times.sort((a, b) => a - b);
    const start = times.findLast((time) => time <= now);
    const next = times.find((time) => time > now);
    if (start !== undefined && next !== undefined) return { start, next };
    if (next === undefined && times.length >= MOST_OCCURRENCES)
      fail(`the schedule "${calendar}" is due too often. Specify the hour and the minute, such as 02:00`);
  }
  return fail(`the schedule "${calendar}" does not repeat at least once a year. Specify one such as 02:00`);
}

function offsetsOf(timeZone: string): (time: Millis) => Millis {
  const format = new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  return (time) => {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(format.format(time)) ?? [];
    return (sign === '-' ? -1 : 1) * (Number(hours) * HOUR + Number(minutes) * 60_000);
  };
}

/** A local time that occurs twice is due the first time. One that does not occur is due as if the clocks had not changed. */
function instantOf(local: Millis, offsetAt: (time: Millis) => Millis): Millis {
  const [before, after] = [offsetAt(local - DAY), offsetAt(local + DAY)];
  const isAfterChange = offsetAt(local - before) !== before && offsetAt(local - after) === after;
  return local - (isAfterChange ? after : before);
}

/** The time from `due` until picket-backup.timer elapses, which is at every full hour of the local time. */
export function timerDelay(due: Millis): Millis {
  const local = due - new Date(due).getTimezoneOffset() * 60_000;
  return Math.ceil(local / HOUR) * HOUR - local;
}

/** The times are local ones, written as if they were in UTC. */
async function occurrencesAfter(calendar: string, time: Millis): Promise<readonly Millis[]> {
  const times: Millis[] = [];
  const options = [`--base-time=@${Math.floor(time / 1_000)}`, `--iterations=${BATCH}`];
  const command = ['env', 'TZ=UTC', 'systemd-analyze', 'calendar', ...options, '--', calendar];
  const { code, reason } = await runProgram(command, {
    onLine(line) {
      const [, date, clock] = /: \w{3} (\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) UTC$/.exec(line) ?? [];
      if (date !== undefined && !line.includes('form:')) times.push(Date.parse(`${date}T${clock}Z`));
    },
  });
  if (code !== 0)
    fail(
      `cannot evaluate the schedule: ${reason}. Specify a calendar event of systemd.time(7), such as 02:00`,
    );
  return times;
}
