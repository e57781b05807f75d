/**
 * Determines the current period of a schedule. Its start identifies a scheduled backup, and is the same on nodes whose
 * clocks differ. systemd evaluates the calendar event, including time zones and daylight saving time.
 */
import type { Millis } from '#src/host/ports.ts';
import { fail } from '../storage/node.ts';
import { runProgram } from './programs.ts';

/** Wall-clock times, with `start <= now < next`. */
export interface Period {
  readonly start: Millis;
  readonly next: Millis;
}

const HOUR: Millis = 3_600_000;
/** systemd computes only later occurrences, so the search starts further and further in the past. */
const LOOK_BACK: readonly Millis[] = [1, 25, 8 * 24, 367 * 24].map((hours) => hours * HOUR);
/** With a time zone, systemd starts a process for each occurrence. */
const BATCH = 25;
const MOST_OCCURRENCES = 500;

export async function currentPeriod(calendar: string, now: Millis): Promise<Period> {
  for (const distance of LOOK_BACK) {
    const times: Millis[] = [];
    for (let last = now - distance; last <= now && times.length < MOST_OCCURRENCES; ) {
      const batch = await occurrencesAfter(calendar, last);
      times.push(...batch);
      last = batch.at(-1) ?? Infinity;
    }
    const start = times.findLast((time) => time <= now);
    const next = times.find((time) => time > now);
    if (start !== undefined && next !== undefined) return { start, next };
    if (next === undefined && times.length >= MOST_OCCURRENCES)
      fail(`the schedule "${calendar}" is due too often. Specify the hour and the minute, such as 02:00`);
  }
  return fail(`the schedule "${calendar}" does not repeat at least once a year. Specify one such as 02:00`);
}

/** The time from `due` until picket-backup.timer elapses, which is at every full hour of the local time. */
export function timerDelay(due: Millis): Millis {
  const local = due - new Date(due).getTimezoneOffset() * 60_000;
  return Math.ceil(local / HOUR) * HOUR - local;
}

async function occurrencesAfter(calendar: string, time: Millis): Promise<readonly Millis[]> {
  const times: Millis[] = [];
  const options = [`--base-time=@${Math.floor(time / 1_000)}`, `--iterations=${BATCH}`];
  const { code, reason } = await runProgram(['systemd-analyze', 'calendar', ...options, '--', calendar], {
    onLine(line) {
      // systemd adds a line in UTC to each local time, unless the zone is always GMT, as in Iceland.
      const [, date, clock] = /: \w{3} (\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) (?:UTC|GMT)$/.exec(line) ?? [];
      if (date !== undefined && !line.includes('form:')) times.push(Date.parse(`${date}T${clock}Z`));
    },
  });
  if (code !== 0)
    fail(
      `cannot evaluate the schedule: ${reason}. Specify a calendar event of systemd.time(7), such as 02:00`,
    );
  return times;
}
