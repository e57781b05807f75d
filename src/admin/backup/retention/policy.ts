/** The value of `--keep`. Its rules have the meaning of restic's `--keep-*` options, in UTC. */
import { fail } from '#src/admin/storage/node.ts';
import type { Millis } from '#src/base/ports.ts';

/** Selects the times to keep from distinct times, which are sorted newest first. */
export type Policy = (times: readonly Millis[]) => readonly Millis[];

const DAY: Millis = 86_400_000;

const PERIODS = new Map<string, (time: Millis) => number | string>([
  ['last', (time) => time],
  ['daily', (time) => Math.floor(time / DAY)],
  // Weeks begin on Monday, and 1970 began on a Thursday.
  ['weekly', (time) => Math.floor((time / DAY + 3) / 7)],
  ['monthly', (time) => new Date(time).toISOString().slice(0, 7)],
  ['yearly', (time) => new Date(time).getUTCFullYear()],
]);

/** An empty text is no policy. Every rule keeps the newest backup. */
export function parsePolicy(text: string): Policy | undefined {
  const rules = text
    .replace(/^\s*(\d+)\s*$/, 'last=$1')
    .match(/[^\s,]+/g)
    ?.map((rule) => parseRule(rule, text));
  return rules && ((times) => rules.flatMap((rule) => rule(times)));
}

function parseRule(rule: string, value: string): Policy {
  const [, name = '', digits, unit] = /^([a-z]+)=([1-9]\d*)(d?)$/.exec(rule) ?? [];
  const count = Number(digits);
  if (name === 'within' && unit === 'd') return (times) => within(count * DAY, times);
  const periodOf = PERIODS.get(name);
  if (periodOf === undefined || unit !== '')
    fail(
      `"${value}" is not a valid value for --keep. Specify either a single number, or rules such as last=3,within=2d,daily=7,weekly=4,monthly=6,yearly=2. Each number must be at least 1`,
    );
  return (times) =>
    [...Map.groupBy(times, periodOf).values()].slice(0, count).flatMap((period) => period.slice(0, 1));
}

/** A clock that has jumped ahead would expire all backups together, so those before a longer gap are kept too. */
function within(length: Millis, times: readonly Millis[]): readonly Millis[] {
  const before = (end = 0): readonly Millis[] => times.filter((time) => time <= end && time > end - length);
  const recent = before(times[0]);
  const [last = 0, previous = last] = times.slice(recent.length - 1);
  return last - previous > length ? [...recent, ...before(previous)] : recent;
}
