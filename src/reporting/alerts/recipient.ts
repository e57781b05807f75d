/** Sends the alerts for one target. One delivery is in progress at a time, and a failed one is retried until it is obsolete. */
import { backoff } from '#src/base/backoff.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Announced, Problem } from '#src/cluster/base/alert-report.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { AlertTarget } from '#src/config/model.ts';
import type { Alert } from './alert.ts';
import type { ChannelFailure } from './channels/transport.ts';
import { type Due, dueAlert, hasReported, holdOf, mayHideProblems } from './incident.ts';
import type { PeerReport } from './members.ts';
import { composeAlert } from './message.ts';
import type { Observation } from './observer.ts';
import { isPastOutage } from './occurrences.ts';
import { JOIN_MS } from './settling.ts';
import { type AlertStore, keyOf } from './store.ts';

export interface RecipientDeps extends Pick<NodeContext, 'self' | 'clock' | 'log' | 'config' | 'nodeName'> {
  readonly store: AlertStore;
  readonly deliver: (target: AlertTarget, alert: Alert) => Promise<ChannelFailure | undefined>;
  /** Called after each attempt, so that the other members learn its result immediately. */
  readonly attempted: () => void;
}

/** The observations of all members in one round. */
export interface Round extends Observation {
  readonly peers: readonly PeerReport[];
}

export interface Recipient {
  round(target: AlertTarget, round: Round): void;
  /** Why this node cannot deliver the alert that is due. */
  failure(): ChannelFailure | undefined;
}

/** A member sends an alert itself if a member ahead of it has neither delivered it nor reported a failure in this time. */
const TAKEOVER_MS: Millis = 45_000;
const FIRST_RETRY_MS: Millis = 10_000;
const LONGEST_RETRY_MS: Millis = 120_000;
/** A program that fails may already have sent its message. */
const LONGEST_PROGRAM_RETRY_MS: Millis = 30 * 60_000;
/** The delay after the target has refused an alert. */
const REFUSED_MS: Millis = 300_000;
const MAX_UNREPORTED = 200;

export function createRecipient(deps: RecipientDeps): Recipient {
  const { clock, store, log } = deps;
  const unreported = new Map<string, Problem>();
  const lastSeen = { critical: clock.now(), warning: clock.now() };
  /** Unlike `lastSeen`, this includes the problems that were too brief for an alert. */
  let lastProblem = -Infinity;
  /** When each announced problem was last seen, or `over` once it has stayed away long enough to be news again. */
  let seenAt = new Map<string, Millis | 'over'>();
  let followed: Announced | undefined;
  let dueSince: Millis | undefined;
  let failed:
    | { readonly failure: ChannelFailure; readonly attempts: number; readonly retryAt: Millis }
    | undefined;
  let isBusy = false;
  /** The peers may have reported the problems that an earlier run has left, so this node first waits for their reports. */
  let quietUntil: Millis | undefined;

  function restore(target: AlertTarget): void {
    followed = store.of(target);
    const { after, problems = [] } = store.backlog().unreported[keyOf(target)] ?? {};
    for (const one of after === (followed?.order ?? 0) ? problems : []) unreported.set(one.id, one);
    quietUntil = unreported.size > 0 ? clock.now() + JOIN_MS : -Infinity;
  }

  function save(target: AlertTarget): void {
    const { [keyOf(target)]: before, ...others } = store.backlog().unreported;
    const after = followed?.order ?? 0;
    const problems = [...unreported.values()].filter(({ severity }) => severity === 'critical');
    const idsOf = (all: readonly Problem[] = []): string => all.map(({ id }) => id).join();
    // The figures in a text can change in every round.
    if (idsOf(before?.problems) === idsOf(problems) && (before?.after ?? after) === after) return;
    store.update({
      unreported: { ...others, ...(problems.length > 0 && { [keyOf(target)]: { after, problems } }) },
    });
  }

  /** Returns what the target has received, without the problems that are over. */
  function follow(
    problems: readonly Problem[],
    announced: Announced | undefined,
    isUncertain: boolean,
  ): Announced | undefined {
    const isNew = announced !== followed;
    followed = announced;
    // An alert of any member includes the problems that all members had, but no ended ones while a status is incomplete.
    if (isNew) {
      for (const id of isUncertain ? (announced?.ids ?? []) : unreported.keys()) unreported.delete(id);
      dueSince = undefined;
    }
    if (announced === undefined) return undefined;
    const now = clock.now();
    const present = new Set(problems.map(({ id }) => id));
    const hold = holdOf(Math.max(announced.rises, announced.additions));
    const update = (id: string): Millis | 'over' => {
      const last = seenAt.get(id) ?? now;
      if (present.has(id) && (isNew || last !== 'over')) return now;
      if (isUncertain && last !== 'over') return now;
      return last === 'over' || now - last >= hold ? 'over' : last;
    };
    seenAt = new Map(announced.ids.map((id) => [id, update(id)]));
    return { ...announced, ids: announced.ids.filter((id) => seenAt.get(id) !== 'over') };
  }

  /** Returns the problems that have ended without being reported. */
  function track(problems: readonly Problem[], announced: Announced | undefined): readonly Problem[] {
    const known = new Set(announced?.ids);
    for (const one of problems) {
      if (!one.isSettled && !known.has(one.id)) continue;
      lastSeen.warning = clock.now();
      if (one.severity === 'critical') lastSeen.critical = clock.now();
      // Each member keeps its own outages until they are reported.
      if (known.has(one.id) || isPastOutage(one)) continue;
      if (unreported.size < MAX_UNREPORTED) unreported.set(one.id, one);
    }
    return [...unreported.values()].filter((one) => !problems.some(({ id }) => id === one.id));
  }

  async function send(target: AlertTarget, due: Due, peers: readonly PeerReport[]): Promise<void> {
    const { name } = target;
    const notes = peers.flatMap(({ node, failures }) =>
      Object.hasOwn(failures, name)
        ? `${node} could not deliver this alert: ${failures[name]}. To test it, run on ${node}: picket notify test`
        : [],
    );
    const alert = composeAlert(due, target.severity, {
      cluster: deps.config().name,
      sender: deps.nodeName(deps.self),
      notes,
    });
    isBusy = true;
    const failure = await deps.deliver(target, alert);
    isBusy = false;
    if (failure === undefined) {
      log.info(
        { target: name, phase: alert.phase, incident: alert.incident },
        `sent an alert: ${alert.title}`,
      );
      failed = undefined;
      store.merge({ [keyOf(target)]: due.announced });
    } else {
      if (failed === undefined) log.warn({ target: name }, `cannot send an alert: ${failure.message}`);
      const attempts = failed?.attempts ?? 0;
      const longest = target.kind === 'program' ? LONGEST_PROGRAM_RETRY_MS : LONGEST_RETRY_MS;
      const delay = failure.retry ? backoff(FIRST_RETRY_MS, longest, attempts) : REFUSED_MS;
      failed = { failure, attempts: attempts + 1, retryAt: clock.now() + delay };
    }
    deps.attempted();
  }

  return {
    failure: () => failed?.failure,
    round(target, { problems: all, peers, isChecking }) {
      const { name, remind } = target;
      const now = clock.now();
      if (quietUntil === undefined) restore(target);
      const problems = all.filter((one) => isFor(target, one) && !isOld(one, store.of(target)));
      const isUncertain = mayHideProblems(all);
      const announced = follow(problems, store.of(target), isUncertain);
      const ended = track(problems, announced);
      save(target);
      const missed = isUncertain ? [] : ended;
      if (isUncertain) lastSeen.critical = lastSeen.warning = now;
      if (problems.some(({ isExpected }) => !isExpected)) lastProblem = now;
      const isCalm = !isChecking && now - lastProblem >= holdOf(0);
      const calmFor = { critical: now - lastSeen.critical, warning: isCalm ? now - lastSeen.warning : 0 };
      const due = dueAlert({ problems, missed, calmFor, announced, remind, now: Math.round(clock.wall()) });
      if (isBusy || (peers.length === 0 && now < (quietUntil ?? now))) return;
      dueSince = due && (dueSince ?? now);
      if (due === undefined && missed.length === 0) failed = undefined;
      if (due === undefined || dueSince === undefined) return;
      const ahead = peers.filter(({ isAhead, failures }) => isAhead && !Object.hasOwn(failures, name));
      if (now >= Math.max(dueSince + ahead.length * TAKEOVER_MS, failed?.retryAt ?? 0))
        void send(target, due, peers);
    },
  };
}

function isFor({ name, severity }: AlertTarget, problem: Problem): boolean {
  // A target that receives an alert works again, so its own failure is no news.
  if (problem.code === 'alert.failed' && problem.subject === name) return false;
  return severity === 'warning' || problem.severity === 'critical' || isPastOutage(problem);
}

/** Whether the target has received the outage, which is now over or belongs to an earlier incident. */
function isOld({ id, isOver }: Problem, announced: Announced | undefined): boolean {
  return hasReported(announced, id) && (isOver === true || announced?.ids.includes(id) !== true);
}
