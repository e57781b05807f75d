/**
 * Decides whether a target is due an alert, by comparing the current problems with what the target has received. No
 * alert is ever queued, so a retry always reports the current state. An outage is current until it is reported.
 */
import { backoff } from '#src/base/backoff.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Announced, Problem } from '#src/cluster/base/alert-report.ts';
import type { Alert, AlertSeverity } from './alert.ts';
import { isPastOutage, seriesOf } from './occurrences.ts';

const MINUTE: Millis = 60_000;
const HOUR: Millis = 60 * MINUTE;
const LEVELS = { ok: 0, warning: 1, critical: 2 } as const;
/** How long an improvement must last, by the number of recent rises. A flapping problem thus stays one incident. */
const HOLDS_MS: readonly Millis[] = [MINUTE, MINUTE, MINUTE, 5 * MINUTE, 25 * MINUTE];
/** The delay between alerts that only add problems. It doubles with each of them. */
const GAPS_MS = {
  critical: { first: MINUTE, longest: 15 * MINUTE },
  /** A service keeps failing. */
  repeat: { first: MINUTE, longest: HOUR },
  warning: { first: 5 * MINUTE, longest: HOUR },
} as const;
/** The counts of rises and additions are reset after this time without an alert. */
const CALM_MS: Millis = 2 * HOUR;
const MAX_IDS = 1_000;
const MAX_OUTAGES = 300;

export interface Situation {
  /** The current problems of all members. */
  readonly problems: readonly Problem[];
  /** The problems that had settled, but ended before an alert reported them. */
  readonly missed: readonly Problem[];
  /** How long there has been no critical problem, and no problem at all. */
  readonly calmFor: Readonly<Record<AlertSeverity, Millis>>;
  /** Undefined if the target has never received an alert. */
  readonly announced: Announced | undefined;
  /** The interval of reminders; 0 if there are none. */
  readonly remind: Millis;
  /** Wall clock. */
  readonly now: Millis;
}

export interface Due {
  readonly phase: Exclude<Alert['phase'], 'test'>;
  readonly problems: readonly Problem[];
  readonly missed: readonly Problem[];
  /** The IDs that the target already knows. */
  readonly known: readonly string[];
  readonly isImprovement: boolean;
  /** What the target has received once the alert is delivered. */
  readonly announced: Announced;
}

/** How long an improvement must last after that many setbacks. */
export function holdOf(setbacks: number): Millis {
  return HOLDS_MS[setbacks] ?? HOUR;
}

/** Whether the target has received the outage. */
export function hasReported(announced: Announced | undefined, id: string): boolean {
  return announced !== undefined && (announced.ids.includes(id) || announced.outages?.includes(id) === true);
}

/** Whether a member has only the core's summary, so that a problem may be hidden instead of resolved. */
export function mayHideProblems(problems: readonly Problem[]): boolean {
  return problems.some(({ code }) => code === 'status.incomplete');
}

export function dueAlert(situation: Situation): Due | undefined {
  const { problems, missed, calmFor, announced, remind, now } = situation;
  const last = announced?.severity ?? 'ok';
  const known = announced?.ids ?? [];
  const settled = problems.filter(({ isSettled }) => isSettled);
  const current = worstOf(settled);
  const hold = holdOf(announced?.rises ?? 0);
  const age = announced === undefined ? Infinity : Math.abs(now - announced.at);
  const isRecent = age < CALM_MS;
  const counts = { additions: 0, rises: 0, ...(isRecent && announced) };

  function due(phase: Due['phase'], severity: Announced['severity'], change: Partial<Announced> = {}): Due {
    const shown = severity === 'ok' ? [] : reported(problems, current);
    const since = Math.min(now, ...[...missed, ...shown].flatMap((one) => (one.isExpected ? [] : one.since)));
    const incident =
      last === 'ok' || announced === undefined ? { incident: String(Math.round(now)), since } : announced;
    // An expected problem causes an alert of its own if it outlasts its tolerance.
    const added = [...missed, ...shown].flatMap(({ id, isExpected }) => (isExpected ? [] : id));
    const ids = [...new Set([...known, ...added])].slice(-MAX_IDS);
    const outages = [...missed, ...shown].filter(isPastOutage).map(({ id }) => id);
    return {
      phase,
      problems: shown,
      missed,
      known,
      isImprovement: LEVELS[severity] < LEVELS[last],
      announced: {
        order: Math.max(now, (announced?.order ?? 0) + 1),
        at: now,
        severity,
        incident: incident.incident,
        since: incident.since,
        ids: severity === 'ok' ? [] : ids,
        outages: [...new Set([...(announced?.outages ?? []), ...outages])].slice(-MAX_OUTAGES),
        additions: severity === 'ok' ? 0 : counts.additions,
        rises: counts.rises,
        ...change,
      },
    };
  }

  const rise = { rises: counts.rises + 1 };
  if (LEVELS[current] > LEVELS[last]) return due(last === 'ok' ? 'began' : 'changed', current, rise);
  if (problems.length === 0) {
    if (calmFor.warning < hold || (last === 'ok' && missed.length === 0)) return undefined;
    return due('cleared', 'ok', last === 'ok' ? rise : {});
  }
  if (last === 'ok') return missed.length === 0 ? undefined : due('began', 'warning', rise);
  const isImproving = last === 'critical' && worstOf(problems) !== 'critical' && !mayHideProblems(problems);
  if (isImproving && calmFor.critical >= hold) {
    if (problems.some(({ code }) => code !== 'service.recovering')) return due('changed', 'warning');
    // Services that have restarted at the end of the incident need no alert of their own.
    const ended = [...missed, ...problems.filter(({ id }) => !known.includes(id))];
    return dueAlert({ ...situation, problems: [], missed: ended, calmFor: { ...calmFor, warning: hold } });
  }
  // The alert about the improvement is imminent, and includes the outages.
  if (isImproving && calmFor.critical < holdOf(0)) return undefined;
  const news = [...missed, ...settled.filter(({ id }) => !known.includes(id))];
  const outages = news.filter(isPastOutage);
  if (outages.some((one) => !known.some((id) => id.startsWith(seriesOf(one))))) return due('changed', last);
  const added = isImproving ? 'ok' : worstOf(news);
  const gap = added !== 'critical' && outages.length > 0 ? GAPS_MS.repeat : added !== 'ok' && GAPS_MS[added];
  if (gap && age >= backoff(gap.first, gap.longest, counts.additions))
    return due('changed', last, { additions: counts.additions + 1 });
  return !isImproving && current !== 'ok' && remind > 0 && age >= remind ? due('persists', last) : undefined;
}

function worstOf(problems: readonly Problem[]): Announced['severity'] {
  if (problems.some(({ severity }) => severity === 'critical')) return 'critical';
  return problems.length > 0 ? 'warning' : 'ok';
}

/**
 * The problems of one fault appear over several seconds, so an alert includes those that have not settled yet. If none
 * has settled, it lists what keeps the incident open.
 */
function reported(problems: readonly Problem[], current: Announced['severity']): readonly Problem[] {
  if (current === 'ok') return problems;
  return problems.filter(
    ({ isSettled, isExpected, severity }) =>
      isSettled || (!isExpected && (current === 'critical' || severity !== 'critical')),
  );
}
