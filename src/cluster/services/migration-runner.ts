/**
 * Runs a live migration on the coordinator. It prepares the target, starts the migration on the source, and then probes
 * both nodes regardless of their replies. A new coordinator that takes over performs only the probes.
 */
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { MigrationOutcome, ServiceEvent } from '#src/resources/rules/service-events.ts';
import type { Operation } from '#src/wire/frame-types.ts';
import { judgeMigration } from './migration-verdict.ts';

/** Executes an operation on a service on the given node. `target` is the destination of a `migrate`. */
export type Perform = (
  node: NodeId,
  service: string,
  operation: Operation,
  target?: NodeId,
) => Promise<Performed>;

/**
 * Repeats a command that was refused or whose reply was lost, up to `attempts` times in total and only while `current`
 * returns true.
 */
export function withRetries(
  { perform, clock }: { readonly perform: Perform; readonly clock: Clock },
  attempts: number,
  current = (): boolean => true,
): Perform {
  return async (...order) => {
    for (let attempt = 1; ; attempt += 1) {
      const result = await perform(...order);
      if (result.kind === 'done' || attempt >= attempts) return result;
      await pause(clock, RETRY_MS);
      if (!current()) return result;
    }
  };
}

export interface MigrationRunnerDeps extends Pick<NodeContext, 'clock' | 'log' | 'nodeName'> {
  readonly perform: Perform;
  readonly members: ReadonlySet<NodeId>;
  /** Whether the node has announced that it is leaving. The source then aborts a migration to it. */
  readonly isLeaving?: (node: NodeId) => boolean;
  /** Why the service's prerequisites do not allow a move to the node, as after the loss of the replication link. */
  readonly whyUnready?: (node: NodeId, service: string) => string | undefined;
  /** See mustLend. */
  readonly mustLend: (service: string) => boolean;
  /** Records for status why a migration has not finished. */
  readonly reportMigrationProgress: (service: string, message: string) => void;
}

export interface Way {
  /** Source node of the migration. */
  readonly node: NodeId;
  readonly to: NodeId;
}

export interface MigrationRunner {
  /**
   * Runs the migration and returns its outcome. Undefined if the outcome cannot be determined in this view, or
   * `current` returns false. Never rejects.
   */
  migrate(service: string, way: Way, current: () => boolean): Promise<ServiceEvent | undefined>;
  /** Determines the outcome of a migration that may still be in progress, without starting one. */
  judge(service: string, way: Way, current: () => boolean): Promise<ServiceEvent | undefined>;
}

/** If the target takes longer than this to prepare, status reports the wait. */
const REPORT_AFTER_MS: Millis = 1_000;
/** The delay between two probes of both nodes. */
const RETRY_MS: Millis = 500;
/**
 * Each round of probes counts toward the timeout for at most this long. On a loaded host, a single round could
 * otherwise use up the whole timeout.
 */
const MAX_ROUND_MS: Millis = 6_000;
/**
 * How long to wait for a target whose probes get no response, after the guest has left the source. The guest is probably
 * healthy, but it may also still be paused, so the wait is limited.
 */
const UNRESPONSIVE_TIMEOUT_MS: Millis = 5 * 60_000;
/** The delay after a leftover copy could not be stopped. */
const STOP_RETRY_MS: Millis = 5_000;

interface Attempt {
  /** The failure so far, if any. */
  readonly reason: string;
  /** The migrate command was sent to the source. */
  readonly begun: boolean;
  /** No node reported a failure, so a migration that left the service on the source was interrupted, not refused. */
  readonly blameless: boolean;
  /** When the guest was paused on the source, on this node's monotonic clock. */
  readonly pausedAt?: Millis | undefined;
  /** When the target resumed the guest, if the source's reply already proved the handover. */
  readonly resumedAt?: Millis | undefined;
}

const TAKEN_OVER: Attempt = {
  reason: 'the membership changed during the migration',
  begun: true,
  blameless: true,
};

export function createMigrationRunner(deps: MigrationRunnerDeps): MigrationRunner {
  const { perform, members, nodeName, clock, log } = deps;

  async function attempt(service: string, { node, to }: Way, current: () => boolean): Promise<Attempt> {
    if (deps.mustLend(service)) {
      const lent = await perform(node, service, 'lend');
      const reason = `${nodeName(node)} cannot share its disks: ${lent.reason}`;
      // The failure is not `blameless`, or it would be retried forever.
      if (!isDone(lent)) return { reason, begun: false, blameless: false };
    }
    const message = `waiting for ${nodeName(to)} to confirm that it can take the service`;
    const answered = clock.after(REPORT_AFTER_MS, () => deps.reportMigrationProgress(service, message));
    const prepared = await perform(to, service, 'prepare');
    answered();
    const begun = isDone(prepared) && current();
    if (!begun) {
      const reason = `${nodeName(to)} cannot take it: ${prepared.reason}`;
      return { reason, begun, blameless: prepared.kind === 'unknown' };
    }
    const sent = await perform(node, service, 'migrate', to);
    const times = await resumeEarly(service, to, sent, current);
    if (deps.isLeaving?.(to) === true)
      return { reason: `${nodeName(to)} is leaving the cluster`, begun, blameless: true, ...times };
    // A relocation would fail too, so `migrate="fallback"` must not stop the guest.
    const unready = isDone(sent) ? undefined : deps.whyUnready?.(to, service);
    if (unready !== undefined)
      return { reason: `${nodeName(to)} can no longer take it: ${unready}`, begun, blameless: true };
    return { reason: isDone(sent) ? '' : sent.reason, begun, blameless: sent.kind === 'unknown', ...times };
  }

  /** Resumes the guest if the source's reply proves the handover. One attempt suffices, because `judge` repeats it. */
  async function resumeEarly(
    service: string,
    to: NodeId,
    sent: Performed,
    current: () => boolean,
  ): Promise<Pick<Attempt, 'pausedAt' | 'resumedAt'>> {
    if (sent.kind !== 'done' || !sent.ok) return {};
    // The source sends a duration, because the clocks of two hosts may differ by more than the pause.
    const pausedAt = sent.pausedFor === undefined ? undefined : clock.now() - sent.pausedFor;
    const isResumed = current() && (await acceptOnTarget(perform, service, to, sent));
    return { pausedAt, resumedAt: isResumed ? clock.now() : undefined };
  }

  /** Probes the service on the node. Undefined if there is no reply. */
  async function probe(node: NodeId, service: string): Promise<ProbeResult | undefined> {
    const probed = await perform(node, service, 'probe');
    return probed.kind === 'done' ? probed : undefined;
  }

  /** Stops a leftover copy. Returns the delay before the next probe, or why the copy cannot be stopped. */
  async function stopCopy(service: string, where: NodeId, stillRuns: boolean): Promise<Millis | string> {
    log.warn({ service, node: where }, 'stopping a copy left over from a migration');
    const stopped = await perform(where, service, 'stop');
    if (stopped.kind === 'unknown' || stopped.ok) return RETRY_MS;
    const message = `cannot stop the leftover copy on ${nodeName(where)}: ${stopped.reason}`;
    if (!stillRuns) return message;
    deps.reportMigrationProgress(service, message);
    return STOP_RETRY_MS;
  }

  async function judge(
    service: string,
    { node, to }: Way,
    { reason, begun, blameless, pausedAt, resumedAt: resumedEarly }: Attempt,
    current: () => boolean,
  ): Promise<ServiceEvent | undefined> {
    let began = clock.now();
    let unresponsiveSince: Millis | undefined;
    const stayed = blameless ? 'interrupted' : begun ? 'stayed' : 'refused';
    let ranOnTarget = false;
    let probed = 0;
    let resumedAt = resumedEarly;
    const end = (outcome: MigrationOutcome, message: string): ServiceEvent => {
      const event = { type: 'migrated', node, to, outcome, reason: message } as const;
      if (pausedAt === undefined || resumedAt === undefined) return event;
      return { ...event, pause: Math.round(resumedAt - pausedAt) };
    };
    // If either node is no longer a member, it will be fenced or will rejoin, and that determines the outcome.
    while (current() && members.has(node) && members.has(to)) {
      let wait: Millis | string = RETRY_MS;
      const here = await probe(node, service);
      // Nothing was sent, so there is no need to wait for the target, which may be unresponsive.
      if (!begun && here?.state === 'running' && current()) return end(stayed, reason);
      // The guest is resumed first. While paused it is reported as `may-run`, and would be destroyed as a leftover
      // copy. After an early resume it has run for a while, and an operator may have paused it since.
      const mustResume = resumedEarly === undefined && current();
      if (mustResume && (await acceptOnTarget(withRetries(deps, Infinity, current), service, to, here)))
        resumedAt ??= clock.now();
      const there = here && current() ? await probe(to, service) : undefined;
      if (!current()) return undefined;
      if (here !== undefined && there !== undefined) {
        if (here.state === 'stopped' && there.unresponsive) {
          unresponsiveSince ??= clock.now();
          const message = `waiting for ${nodeName(to)} to report the state of the guest: ${there.reason}`;
          deps.reportMigrationProgress(service, message);
          // The verdict's timeout restarts, so that a paused guest can still be resumed once the target responds.
          if (clock.now() - unresponsiveSince < UNRESPONSIVE_TIMEOUT_MS) [began, probed] = [clock.now(), 0];
        }
        probed += 1;
        const waited = Math.min(clock.now() - began, probed * MAX_ROUND_MS);
        const migrating = here.migrating === true;
        const probes = { source: here.state, target: there.state, migrating, ranOnTarget, waited };
        const verdict = judgeMigration(probes);
        if (migrating) deps.reportMigrationProgress(service, here.reason);
        const message = reason || [here.reason, there.reason].filter((one) => one !== '').join('; ');
        if (verdict.kind === 'over')
          return end(verdict.outcome === 'stayed' ? stayed : verdict.outcome, message);
        ranOnTarget = there.state === 'running';
        // Two running copies must be confirmed and paused without delay.
        if (ranOnTarget && here.state === 'running') wait = 0;
        // A service that is still running keeps running, even if a leftover copy cannot be stopped.
        if (verdict.kind === 'stop')
          wait = await stopCopy(service, verdict.where === 'source' ? node : to, here.state !== 'stopped');
        if (!current()) return undefined;
        if (typeof wait === 'string') return end('unclear', wait);
      }
      await pause(clock, wait);
    }
    return undefined;
  }

  return {
    async migrate(service, way, current) {
      const made = await attempt(service, way, current);
      return current() ? judge(service, way, made, current) : undefined;
    },
    judge: (service, way, current) => judge(service, way, TAKEN_OVER, current),
  };
}

/**
 * Resumes the guest on the target if the reply of its source proves the handover. A source that is merely stopped or
 * fenced proves nothing: it may have resumed and written to the disks after the target received the guest's memory.
 * Returns whether the target has confirmed the command.
 */
export async function acceptOnTarget(
  perform: Perform,
  service: string,
  target: NodeId,
  source: Performed | undefined,
): Promise<boolean> {
  if (source?.kind !== 'done' || source.handover === undefined) return false;
  return isDone(await perform(target, service, source.handover === 'running' ? 'resume' : 'keep-paused'));
}

type ProbeResult = Extract<Performed, { kind: 'done' }>;

function isDone(performed: Performed): boolean {
  return performed.kind === 'done' && performed.ok;
}
