/** The backups in `picket status`: one line for the whole cluster, or with `--all`, one row for each guest. */
import type { BackupsStatus, GuestBackupStatus, StatusDocument } from '#src/api/types/status.ts';
import { duration } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { firstOf } from '#src/conditions/format.ts';
import { type Cell, type Palette, type Table, titled } from '../columns.ts';

/** The clocks of the nodes may differ slightly. */
const SKEW: Millis = 60_000;

const MAX_NAMES = 3;

/** `db running (43 %, led by n1); last good: 28 guests, the oldest 9 h ago (web3); no backup yet: mail`. */
export function backupsLine({ backups, at }: StatusDocument): string | undefined {
  if (backups === undefined) return undefined;
  const { guests } = backups;
  const running = guests.flatMap((one) => (one.running ? `${one.guest} ${runningText(one)}` : []));
  const good = guests.flatMap(({ guest, lastGood }) => (lastGood ? { guest, age: at - lastGood.at } : []));
  const [oldest] = good.toSorted((a, b) => Math.abs(b.age) - Math.abs(a.age));
  function without(reason: GuestBackupStatus['noGoodReason'], label: string, hint = ''): string {
    const names = guests.flatMap((one) => (!one.lastGood && one.noGoodReason === reason ? one.guest : []));
    return names.length === 0 ? '' : `${label}: ${firstOf(names, MAX_NAMES)}${hint}`;
  }
  const ages =
    oldest !== undefined && good.length > MAX_NAMES
      ? `${good.length} guests, the oldest ${ageText(oldest.age)} (${oldest.guest})`
      : good.map(({ guest, age }) => `${guest} ${ageText(age)}`).join(', ');
  return [
    firstOf(running, MAX_NAMES),
    ages && `last good: ${ages}`,
    without('damaged', 'newest damaged or missing', ' (for older ones, see picket guest list-backups)'),
    without(undefined, 'no backup yet'),
    without('omitted', 'omitted from the schedule'),
  ]
    .filter((part) => part !== '')
    .join('; ');
}

export function backupRows({ backups, at }: StatusDocument, palette: Palette): Table {
  if (backups === undefined) return [];
  const rows = backups.guests.map((one): readonly Cell[] => {
    const { guest, running, lastGood, lastFailure } = one;
    const details = running
      ? runningText(one)
      : lastFailure
        ? `failed ${ageText(at - lastFailure.at)}: ${lastFailure.error}`
        : (lastGood?.consistency ?? '');
    return [
      { text: guest },
      lastGoodCell(one, backups, at, palette),
      { text: (lastGood ?? running ?? lastFailure)?.target ?? '-' },
      { text: details },
    ];
  });
  return titled(['Guest', 'Last good', 'Target', 'Details'], rows, palette);
}

/** The age of the last good backup. Only a schedule determines whether that age is acceptable. */
export function lastGoodCell(
  { guest, lastGood }: GuestBackupStatus,
  { schedules }: BackupsStatus,
  now: Millis,
  palette: Palette,
): Cell {
  const age = lastGood === null ? 'none' : ageText(now - lastGood.at);
  const problems = (['failed', 'overdue'] as const).filter((problem) =>
    schedules.some((schedule) => schedule[problem].includes(guest)),
  );
  if (problems.length > 0) return { text: `${age} [${problems.join(', ')}]`, paint: palette.careful };
  if (lastGood === null) return { text: age, paint: palette.dim };
  return {
    text: age,
    ...(schedules.some(({ guests }) => guests.includes(guest)) && { paint: palette.good }),
  };
}

function runningText({ running }: GuestBackupStatus): string {
  return `running (${typeof running?.percent === 'number' ? `${running.percent} %, ` : ''}led by ${running?.node})`;
}

/** `5 h ago`. A wrong clock must not make a time appear recent. */
export function ageText(age: Millis): string {
  return age < -SKEW ? `${duration(-age)} in the future` : `${duration(age)} ago`;
}
