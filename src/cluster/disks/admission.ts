/**
 * Refuses a start on a disk that has another user (S1). A start records its claim before it collects those of the other
 * members, so of two concurrent starts, at least one finds the other.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import { wrapAgents } from '#src/cluster/base/wrap-agents.ts';
import type { Agent, AgentRegistry, Operation, OperationResult } from '#src/config/agent.ts';
import type { DiskUse } from '#src/libvirt/disk-uses.ts';
import {
  type DiskConflict,
  type DiskUser,
  isBetweenMounts,
  refusalText,
  sourcesOf,
} from '#src/preflight/disks/conflicts.ts';
import { establishedDisks } from './recorded-users.ts';
import type { DiskSurvey, DiskSurveyDeps } from './survey.ts';

export interface AdmissionDeps
  extends Pick<DiskSurveyDeps, 'clock' | 'config' | 'ledger' | 'configured' | 'local' | 'identities'> {
  readonly survey: DiskSurvey;
}

interface Attempt {
  readonly timeout: Millis;
  readonly cancel?: AbortSignal;
  readonly inHook?: boolean;
  /** When the start began. Its storage was active by then, so a later examination of a disk need not be repeated. */
  readonly began?: Millis;
}

/** A conflict is checked again, because the other user may have just stopped, or may withdraw its claim. */
const ATTEMPTS = 5;
const RETRY: Millis = 400;

/** Claims the user's disks. If that succeeds, the caller must settle the claim after the start. Never rejects. */
export async function admit(
  deps: AdmissionDeps,
  user: DiskUser,
  { timeout, cancel, inHook, began }: Attempt,
): Promise<OperationResult> {
  const { clock, local } = deps;
  if (user.disks.length === 0) return { ok: true };
  const end = clock.now() + timeout;
  const error = await deps.identities.require(sourcesOf([user]), timeout, began);
  if (error !== undefined) return failed(`cannot verify that its disks have no other user: ${error.message}`);
  for (let attempt = 1; ; attempt += 1) {
    local.claim(user);
    const conflict = await firstConflict(deps, user, inHook);
    if (conflict === undefined) {
      local.claim({ ...user, stage: 'assumed' }, began);
      return { ok: true };
    }
    const isLast = attempt === ATTEMPTS || clock.now() >= end || cancel?.aborted === true;
    const hasPrecedence = conflict.other.stage === 'claiming' && user.id < conflict.other.id;
    if (isLast || !hasPrecedence) local.release(user);
    if (isLast)
      return { ...failed(refusalText(conflict)), ...(!isBetweenMounts(conflict) && { diskInUse: true }) };
    // The pauses differ, so that the claim with precedence is checked while the other one is withdrawn.
    await pause(clock, hasPrecedence ? RETRY / 2 : RETRY, cancel);
  }
}

function failed(reason: string): Extract<OperationResult, { ok: false }> {
  return { ok: false, reason, timedOut: false };
}

/** A disk that is new to the user also conflicts with a stopped owner, so that a copy cannot displace the original. */
async function firstConflict(
  { survey, configured, config, ledger }: AdmissionDeps,
  user: DiskUser,
  inHook: boolean | undefined,
): Promise<DiskConflict | undefined> {
  const [inUse] = await survey.compare([user], await survey.active(undefined, inHook));
  const own = establishedDisks(user, ledger());
  const added = user.disks.filter((disk) => !own.includes(disk));
  if (added.length === 0 || (inUse !== undefined && inUse.other.stage !== 'claiming')) return inUse;
  const owners = configured
    .list(config())
    .filter(({ isEligible, isEnabled }) => isEligible && isEnabled)
    .map((owner) => ({ ...owner, disks: establishedDisks(owner, ledger()) }));
  const [owned] = await survey.compare([{ ...user, disks: added }], owners);
  return owned ?? inUse;
}

/** Wraps the agents whose resources use disks, so that each start is admitted first. */
export function guardDisks(agents: AgentRegistry, deps: AdmissionDeps): AgentRegistry {
  return wrapAgents(agents, (agent) => (agent.disks === undefined ? agent : guard(agent, deps)));
}

function guard(agent: Agent, deps: AdmissionDeps): Agent {
  const { clock, local } = deps;
  const usesDisks = ({ resource }: Operation): boolean =>
    resource.type === 'vm' || (agent.disks?.(resource).length ?? 0) > 0;
  const userOf = ({ resource, service, nodeName }: Operation) =>
    ({ id: `${resource.type}:${resource.name}`, service, node: nodeName, stage: 'claiming' }) as const;

  async function start(operation: Operation): Promise<OperationResult> {
    const { resource, timeout, cancel } = operation;
    const user = userOf(operation);
    const began = clock.now();
    const end = began + timeout;
    const claimDisks = async (disks: readonly DiskUse[]): Promise<OperationResult> => {
      const result = await admit(deps, { ...user, disks }, { timeout: timeout / 2, cancel, began });
      return cancel.aborted ? failed('canceled') : result;
    };
    try {
      const claimed = await claimDisks(agent.disks?.(resource) ?? []);
      if (!claimed.ok) return claimed;
      return await agent.start({ ...operation, claimDisks, timeout: Math.max(1, end - clock.now()) });
    } finally {
      local.settle(user.id, clock.now());
    }
  }

  async function stop(operation: Operation): Promise<OperationResult> {
    const result = await agent.stop(operation);
    if (result.ok) local.release(userOf(operation), true);
    return result;
  }

  return {
    ...agent,
    start: (operation) => (usesDisks(operation) ? start(operation) : agent.start(operation)),
    stop: (operation) => (usesDisks(operation) ? stop(operation) : agent.stop(operation)),
  };
}
