/** What status shows of the lockspaces, by what the coordinator has seen of them on all members. Pure. */

import type { LockspaceStatus, Wait } from '#src/api/types/status.ts';
import { asWait, condition } from '#src/conditions/catalog.ts';
import { legacyWait } from '#src/conditions/legacy.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { LockspacePlan } from './plan.ts';

/** As it also travels from the coordinator to the other members, in JSON. */
export interface ShownLockspaces {
  readonly lockspaces: readonly LockspaceStatus[];
  /** The conditions as text, for released members. */
  readonly waits: readonly Wait[];
  /** Absent if there are none, and from a released coordinator. */
  readonly conditions?: readonly Condition[];
}

export interface ShownInput {
  readonly plans: readonly LockspacePlan[];
  /** Nodes whose daemon restarts. Their kernels go on, and the others with them. */
  readonly restarting: ReadonlySet<NodeId>;
  /** Why the view decides nothing now; undefined when it may. */
  readonly undecided: string | undefined;
  readonly nodeName: (id: NodeId) => string;
  /** Wall-clock ms. */
  readonly now: Millis;
  /** What was shown last, also in an earlier view: what has not changed since goes on being as old as it is. */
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
    waits: conditions.map(asWait),
    ...(conditions.length > 0 && { conditions }),
  };
}

/** What a member was told; nothing when a later version says it in another way. */
export function readShown(value: unknown): ShownLockspaces {
  const { lockspaces, waits, conditions } = (value ?? {}) as Partial<ShownLockspaces>;
  if (!Array.isArray(lockspaces) || !Array.isArray(waits)) return NOTHING_SHOWN;
  return {
    lockspaces,
    waits,
    conditions: Array.isArray(conditions) ? conditions : waits.map((wait: Wait) => legacyWait(wait, [])),
  };
}

function showOne(plan: LockspacePlan, input: ShownInput): LockspaceStatus {
  const { nodeName, now, before } = input;
  const { name, members } = plan;
  const isRunning = plan.kind === 'settled' || isComplete(plan, input.restarting);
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

/** Whether only daemons are missing: the kernels have the lockspace as they were told, and nobody joins it or leaves it. */
function isComplete(
  { waitsFor, fresh, left, stopped }: LockspacePlan,
  restarting: ReadonlySet<NodeId>,
): boolean {
  const isAsked = stopped || fresh.length > 0 || left.length > 0;
  return !isAsked && waitsFor.length > 0 && waitsFor.every((node) => restarting.has(node));
}

function whyBlocked(
  { waitsFor, withdrawn, cannotReplay }: LockspacePlan,
  { nodeName, undecided }: ShownInput,
): string {
  const names = (nodes: readonly NodeId[]): string => nodes.map(nodeName).join(', ');
  if (cannotReplay.length > 0)
    return `GFS2 has withdrawn on ${names(withdrawn)}, and the kernel or Picket on ${names(cannotReplay)} is too old to replay its journal without a fence`;
  if (waitsFor.length > 0) return `${names(waitsFor)} may still have it`;
  return undecided ?? 'its members change';
}

function waitOf(
  { name: resource, since, why: cause }: LockspaceStatus,
  { waitsFor, evicted, withdrawn, cannotReplay }: LockspacePlan,
  { nodeName }: ShownInput,
): Condition {
  const facts = { resource, since, cause };
  if (cannotReplay.length > 0)
    return condition('lockspace.needs-fence', { ...facts, nodes: withdrawn.map(nodeName) });
  const areEvicted = evicted.length > 0;
  return condition('lockspace.blocked', {
    ...facts,
    nodes: (areEvicted ? evicted : waitsFor).map(nodeName),
    areEvicted,
  });
}
