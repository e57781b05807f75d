/**
 * Carries out a live migration, as coordinator: has the target prepare, has the source migrate, and then asks both who
 * runs the service, whatever they answered. After a change of the coordinator only the last part is left to do.
 */

import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { MigrationOutcome, ServiceEvent } from '#src/resources/rules/service-events.ts';
import type { Operation } from '#src/wire/frame-types.ts';
import { judgeMigration } from './migration-verdict.ts';

/** Has a node carry out an operation on a service. `target`: the node to which a `migrate` goes. */
export type Perform = (
  node: NodeId,
  service: string,
  operation: Operation,
  target?: NodeId,
) => Promise<Performed>;

/** Repeats an order that was refused or whose reply was lost, up to `attempts` times in total and while `current`. */
export function withRetries(
  { perform, clock }: { readonly perform: Perform; readonly clock: Clock },
  attempts: number,
  current = (): boolean => true,
): Perform {
  return async (...order) => {
    for (let attempt = 1; ; attempt += 1) {
      const result = await perform(...order);
      if (result.kind === 'done' || attempt >= attempts) return result;
      await pause(clock, LOOK_AGAIN_MS);
      if (!current()) return result;
    }
  };
}

export interface MigrationRunnerDeps extends Pick<NodeContext, 'clock' | 'log' | 'nodeName'> {
  readonly perform: Perform;
  readonly members: ReadonlySet<NodeId>;
  /** See mustLend. */
  readonly mustLend: (service: string) => boolean;
  /** Notes for status what keeps a migration from ending. */
  readonly saidOnTheWay: (service: string, words: string) => void;
}

export interface Way {
  /** Source node of the migration. */
  readonly node: NodeId;
  readonly to: NodeId;
}

export interface MigrationRunner {
  /** Undefined when the outcome can't be known in this view, or is no longer needed (`current`). Never rejects. */
  migrate(service: string, way: Way, current: () => boolean): Promise<ServiceEvent | undefined>;
  /** Finds out how a migration ended that may still be in progress; begins nothing. */
  judge(service: string, way: Way, current: () => boolean): Promise<ServiceEvent | undefined>;
}

/** A target that takes longer to say whether it is ready is named in status. */
const SAY_AFTER_MS: Millis = 1_000;
/** Pause between two looks at both nodes. */
const LOOK_AGAIN_MS: Millis = 500;
/** Time for which one look counts at most: on a host under load each may take as long as all of them should. */
const LOOK_COUNTS_MS: Millis = 6_000;
/** The same pause after a leftover copy could not be stopped. */
const END_AGAIN_MS: Millis = 5_000;

interface Attempt {
  /** Failure so far, in words. */
  readonly reason: string;
  /** The source was told to begin. */
  readonly begun: boolean;
  /** No node has reported a failure: a service that stayed on the source counts as interrupted, not as refused. */
  readonly blameless: boolean;
}

const TAKEN_OVER: Attempt = { reason: 'its coordinator changed meanwhile', begun: true, blameless: true };

export function createMigrationRunner(deps: MigrationRunnerDeps): MigrationRunner {
  const { perform, members, nodeName, clock, log } = deps;

  async function attempt(service: string, { node, to }: Way, current: () => boolean): Promise<Attempt> {
    if (deps.mustLend(service)) {
      const lent = await perform(node, service, 'lend');
      const reason = `${nodeName(node)} can't share its disks: ${lent.reason}`;
      // An earlier version knows no such order, and would be asked for ever if that were nobody's fault.
      if (!isDone(lent)) return { reason, begun: false, blameless: false };
    }
    const words = `${nodeName(to)} is asked whether it can take it`;
    const answered = clock.after(SAY_AFTER_MS, () => deps.saidOnTheWay(service, words));
    const prepared = await perform(to, service, 'prepare');
    answered();
    const begun = isDone(prepared) && current();
    const { kind, reason } = begun ? await perform(node, service, 'migrate', to).then(readAnswer) : prepared;
    const why = begun ? reason : `${nodeName(to)} can't take it: ${reason}`;
    return { reason: why, begun, blameless: kind === 'unknown' };
  }

  /** State of the service by a probe on the node; undefined without an answer. */
  async function look(node: NodeId, service: string): Promise<Look | undefined> {
    const looked = await perform(node, service, 'probe');
    return looked.kind === 'done' ? looked : undefined;
  }

  /** Stops a leftover copy. Returns the pause before the next look, or why it can't be stopped. */
  async function endCopy(service: string, where: NodeId, goesOn: boolean): Promise<Millis | string> {
    log.warn({ service, node: where }, 'what a migration has left behind is stopped');
    const stopped = await perform(where, service, 'stop');
    if (stopped.kind === 'unknown' || stopped.ok) return LOOK_AGAIN_MS;
    const words = `what it has left on ${nodeName(where)} can't be stopped: ${stopped.reason}`;
    if (!goesOn) return words;
    deps.saidOnTheWay(service, words);
    return END_AGAIN_MS;
  }

  async function judge(
    service: string,
    { node, to }: Way,
    { reason, begun, blameless }: Attempt,
    current: () => boolean,
  ): Promise<ServiceEvent | undefined> {
    const began = clock.now();
    const stayed = blameless ? 'interrupted' : begun ? 'stayed' : 'refused';
    let ranOnTarget = false;
    let looked = 0;
    const end = (outcome: MigrationOutcome, words: string): ServiceEvent => {
      return { type: 'migrated', node, to, outcome, reason: words };
    };
    // A node that is no member any more is fenced, or comes back into another view: either settles the outcome.
    while (current() && members.has(node) && members.has(to)) {
      let wait: Millis | string = LOOK_AGAIN_MS;
      const here = await look(node, service);
      // Nothing was sent, so the target does not matter; it may be unable to answer for long.
      if (!begun && here?.state === 'running' && current()) return end(stayed, reason);
      // A guest that was not resumed is reported as `may-run`, and would be destroyed as a leftover copy.
      if (current()) await acceptOnTarget(withRetries(deps, Infinity, current), service, to, here);
      const there = here && current() ? await look(to, service) : undefined;
      if (!current()) return undefined;
      if (here !== undefined && there !== undefined) {
        looked += 1;
        const waited = Math.min(clock.now() - began, looked * LOOK_COUNTS_MS);
        const migrating = here.migrating === true;
        const looks = { source: here.state, target: there.state, migrating, ranOnTarget, waited };
        const verdict = judgeMigration(looks);
        if (migrating) deps.saidOnTheWay(service, here.reason);
        const words = reason || [here.reason, there.reason].filter((one) => one !== '').join('; ');
        if (verdict.kind === 'over')
          return end(verdict.outcome === 'stayed' ? stayed : verdict.outcome, words);
        ranOnTarget = there.state === 'running';
        // Two running copies must be confirmed and paused without delay.
        if (ranOnTarget && here.state === 'running') wait = 0;
        // A service that still runs goes on, whatever is left on the other node.
        if (verdict.kind === 'stop')
          wait = await endCopy(service, verdict.where === 'source' ? node : to, here.state !== 'stopped');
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
 * Resumes the guest on the target if the probe of its source proves the handover. A source that is merely stopped or fenced
 * proves nothing: it may have resumed and written to the disks after the target received the guest's memory.
 */
export async function acceptOnTarget(
  perform: Perform,
  service: string,
  target: NodeId,
  source: Performed | undefined,
): Promise<void> {
  if (source?.kind !== 'done' || source.handover === undefined) return;
  await perform(target, service, source.handover === 'running' ? 'resume' : 'keep-paused');
}

type Look = Extract<Performed, { kind: 'done' }>;

function isDone(performed: Performed): boolean {
  return performed.kind === 'done' && performed.ok;
}

function readAnswer(performed: Performed): Pick<Performed, 'kind' | 'reason'> {
  return { kind: performed.kind, reason: isDone(performed) ? '' : performed.reason };
}
