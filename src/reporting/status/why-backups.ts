/** What `picket why` adds about the backups and rollbacks of a service's guests. */
import type { StatusDocument, Why } from '#src/api/types/status.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { ageText } from '#src/views/status/backups.ts';

export function interruptedRollbacks({ conditions = [] }: StatusDocument): readonly Condition[] {
  return conditions.filter((one) => hasCode(one, 'restore.interrupted'));
}

export function whyBackups(id: string, status: StatusDocument): Pick<Why, 'known' | 'next'> {
  const { guests = [], schedules = [] } = status.backups ?? {};
  const known: Why['known'][number][] = [];
  const next: Why['next'][number][] = [];
  for (const { guest, running, lastGood, lastFailure } of guests.filter(({ service }) => service === id)) {
    const of = ({ target }: { readonly target: string }): string => `backup of ${guest} to ${target}`;
    if (lastGood !== null)
      known.push({
        at: lastGood.at,
        text: `last good ${of(lastGood)} (${ageText(status.at - lastGood.at)})`,
      });
    if (lastFailure !== null)
      known.push({ at: lastFailure.at, text: `${of(lastFailure)} failed: ${lastFailure.error}` });
    if (running !== null) {
      const percent = running.percent === null ? '' : `${running.percent} %, `;
      known.push({ at: running.since, text: `${of(running)} is running (${percent}led by ${running.node})` });
    }
    for (const schedule of schedules) {
      const hasFailed = schedule.failed.includes(guest);
      if (!hasFailed && !schedule.overdue.includes(guest)) continue;
      const code = hasFailed ? 'backup.failed' : 'backup.overdue';
      const warning = status.conditions?.find(
        (one) => hasCode(one, code) && one.resource === schedule.target,
      );
      const [fix] = warning?.ends ?? [];
      const problem =
        hasFailed && schedule.onlyDamage
          ? `a ${of(schedule)} is damaged or missing`
          : `the scheduled ${of(schedule)} ${hasFailed ? 'failed' : 'is overdue'}`;
      if (fix !== undefined) next.push({ text: `${problem}; ${fix.text}`, steps: fix.steps });
    }
  }
  return { known, next };
}
