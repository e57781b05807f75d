/** Builds the lockspace status from the coordinator's observations of all members. */
import type { LockspaceStatus } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Advice } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { LockspacePlan } from './plan.ts';

/** The coordinator also sends this to the other members, in JSON. */
export interface ShownLockspaces {
  readonly lockspaces: readonly LockspaceStatus[];
  /** 0.3.0 ignores a status without this array. */
  readonly waits: readonly [];
  /** Absent if there are none. */
  readonly conditions?: readonly Condition[];
}

export interface ShownInput {
  readonly plans: readonly LockspacePlan[];
  /** The nodes whose daemon is restarting or down. Their kernels keep running, so the lockspaces are not blocked. */
  readonly withoutDaemon: ReadonlySet<NodeId>;
  /** Why the view cannot make decisions. Undefined if it can. */
  readonly undecided: string | undefined;
  readonly nodeName: (id: NodeId) => string;
  readonly reset: (id: NodeId) => Advice;
  /** Wall-clock ms. */
  readonly now: Millis;
  /** The previous status, possibly from an earlier view. An unchanged state keeps its `since`. */
  readonly before: readonly LockspaceStatus[];
}

export const NOTHING_SHOWN: ShownLockspaces = { lockspaces: [], waits: [] };

export function showLockspaces(input: ShownInput): ShownLockspaces {
  const shown = input.plans.map((plan) => ({ plan, lockspace: showOne(plan, input) }));
  const conditions = shown.flatMap(({ plan, lockspace }) =>
    lockspace.waitsFor.length === 0 ? [] : [waitOf(lockspace, plan, input)],
  );
  return {
    lockspaces: shown.map(({ lockspace }) => lockspace),
    waits: [],
    ...(conditions.length > 0 && { conditions }),
  };
}

/** Parses the status that a member received. Empty if a later version uses another format. */
export function readShown(value: unknown): ShownLockspaces {
  const { lockspaces, conditions } = (value ?? {}) as Partial<ShownLockspaces>;
  if (!Array.isArray(lockspaces)) return NOTHING_SHOWN;
  return { lockspaces, waits: [], ...(Array.isArray(conditions) && { conditions }) };
}

function showOne(plan: LockspacePlan, input: ShownInput): LockspaceStatus {
  const { nodeName, now, before } = input;
  const { name, members } = plan;
  const isRunning = plan.kind === 'settled' || isComplete(plan, input.withoutDaemon);
  const state = isRunning ? 'running' : 'blocked';
  const nodes = isRunning ? [...new Set([...members, ...plan.waitsFor])].toSorted((a, b) => a - b) : members;
  const waitsFor = isRunning ? [] : plan.waitsFor.map(nodeName);
  const last = before.find((one) => one.name === name && one.state === state);
  return {
    name,
    state,
    nodes: nodes.map(nodeName),
    waitsFor,
    since: last?.since ?? now,
    why: isRunning ? '' : whyBlocked(plan, input),
  };
}

export function isBlocked(plan: LockspacePlan, withoutDaemon: ReadonlySet<NodeId>): boolean {
  return plan.kind === 'waits' && !isComplete(plan, withoutDaemon);
}

/** Whether only daemons are missing: the lockspace is running in all kernels, and no join or leave is pending. */
function isComplete(
  { waitsFor, fresh, left, stopped }: LockspacePlan,
  withoutDaemon: ReadonlySet<NodeId>,
): boolean {
  const isAsked = stopped || fresh.length > 0 || left.length > 0;
  return !isAsked && waitsFor.length > 0 && waitsFor.every((node) => withoutDaemon.has(node));
}

function whyBlocked(
  { waitsFor, withdrawn, cannotReplay }: LockspacePlan,
  { nodeName, undecided }: ShownInput,
): string {
  const names = (nodes: readonly NodeId[]): string => nodes.map(nodeName).join(', ');
  if (cannotReplay.length > 0)
    return `GFS2 has withdrawn on ${names(withdrawn)}, and the kernel or Picket on ${names(cannotReplay)} is too old to replay its journal without a fence`;
  if (waitsFor.length > 0) return `${names(waitsFor)} may still be using it`;
  return undecided ?? 'its membership is changing';
}

function waitOf(
  { name: resource, since, why: cause }: LockspaceStatus,
  { waitsFor, evicted, withdrawn, cannotReplay }: LockspacePlan,
  { nodeName, reset }: ShownInput,
): Condition {
  const facts = { resource, since, cause };
  if (cannotReplay.length > 0)
    return condition('lockspace.needs-fence', {
      ...facts,
      nodes: withdrawn.map(nodeName),
      resets: withdrawn.map(reset),
    });
  const areEvicted = evicted.length > 0;
  return condition('lockspace.blocked', {
    ...facts,
    nodes: (areEvicted ? evicted : waitsFor).map(nodeName),
    areEvicted,
  });
}
