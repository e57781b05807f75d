/** Composes the alert that is due: the cause comes first, and the same problem of many services is listed once. */
import { duration } from '#src/base/elapsed-time.ts';
import type { Problem } from '#src/cluster/base/alert-report.ts';
import { firstOf } from '#src/conditions/format.ts';
import type { Alert, AlertProblem, AlertSeverity } from './alert.ts';
import type { Due } from './incident.ts';
import { isPastOutage } from './occurrences.ts';

const MAX_PROBLEMS = 8;
const MAX_MISSED = 4;
/** More problems with the same code are listed as one. */
const MAX_ALIKE = 2;
const MAX_NAMES = 10;

/** `lowest` is the lowest severity that the target receives. */
export function composeAlert(
  due: Due,
  lowest: AlertSeverity,
  origin: Pick<Alert, 'cluster' | 'sender' | 'notes'>,
): Alert {
  const { phase, problems, missed, known, announced } = due;
  const { severity, incident, since, at } = announced;
  const all = grouped(problems, known);
  const listed = limited(all, MAX_PROBLEMS);
  const past = limited(grouped(missed, known), MAX_MISSED);
  const what = lowest === 'critical' ? 'critical problem' : 'problem';
  const notes = [
    ...(phase === 'cleared' ? [`No ${what} remains on any node.`] : []),
    ...(all.length > listed.length
      ? [`${all.length - listed.length} more not shown; run: picket status --all`]
      : []),
    ...past.map(({ text }) => `Resolved before it could be reported: ${text}`),
    ...origin.notes,
  ];
  const title =
    titleOf(due, all[0]?.text, past[0]?.text) ??
    `all ${what}s are resolved after ${duration(Math.max(0, at - since))}`;
  return {
    ...origin,
    phase,
    severity,
    incident,
    since,
    at,
    title,
    problems: listed,
    notes,
  };
}

/** An outage is never omitted, because `picket status` may no longer show it. */
function limited(problems: readonly AlertProblem[], limit: number): readonly AlertProblem[] {
  return problems.filter((one, index) => index < limit || isPastOutage(one));
}

function titleOf(
  { problems, missed, known, isImprovement }: Due,
  current?: string,
  past?: string,
): string | undefined {
  if (isImprovement) return current && `no longer critical: ${current}`;
  // After an outage of the network, the cause is over by the time that the first alert can be delivered.
  const [cause] = sorted([...problems.filter(({ isSettled }) => isSettled), ...missed], known);
  return cause !== undefined && missed.includes(cause) ? `resolved: ${past}` : current;
}

/** A new problem precedes those of the same severity that the target already knows, because it is the news. */
function sorted(problems: readonly Problem[], known: readonly string[]): readonly Problem[] {
  const isKnown = ({ id }: Problem): number => Number(known.includes(id));
  const isMinor = ({ severity }: Problem): number => Number(severity !== 'critical');
  return problems.toSorted((a, b) => isMinor(a) - isMinor(b) || isKnown(a) - isKnown(b) || a.rank - b.rank);
}

function grouped(problems: readonly Problem[], known: readonly string[]): readonly AlertProblem[] {
  const groups = Map.groupBy(sorted(problems, known), ({ code, severity }) => `${code} ${severity}`);
  return [...groups.values()].flatMap((alike) => {
    const distinct = alike.filter((one, index) => alike.findIndex(({ text }) => text === one.text) === index);
    const [first, ...rest] = distinct;
    if (first === undefined || distinct.length <= MAX_ALIKE) return distinct.map(shown);
    const names = [...new Set(rest.map(({ subject }) => subject))].filter(
      (name) => name !== '' && name !== first.subject,
    );
    const also = names.length === 0 ? `${rest.length} similar problems` : firstOf(names, MAX_NAMES);
    return { ...shown(first), text: `${first.text} (also: ${also})` };
  });
}

function shown({ code, severity, text, remedies }: Problem): AlertProblem {
  return { code, severity, text, remedies };
}
