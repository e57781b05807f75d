/** What the coordinator has a member do with its lockspaces, and the answers: as they travel, in JSON. */
import type { Epoch, NodeId } from '#src/membership/types.ts';
import type { Lockspace, Round } from './plan.ts';
import type { ShownLockspaces } from './shown.ts';

/** Key of the report by which a member tells that somebody there joins a lockspace or leaves it. */
export const LOCKSPACES_KEY = 'lockspaces';

/** Every order is answered with what the member has afterwards. */
export type LockspaceOrder = { readonly epoch: Epoch } & (
  | { readonly step: 'look' }
  /** What status shows of them. An earlier version takes it for a look. */
  | { readonly step: 'show'; readonly shown: ShownLockspaces }
  | {
      readonly step: 'stop';
      readonly lockspaces: readonly string[];
      /** Boot ids of the members of the view, and of nodes that have left it: in a later boot nothing of an earlier one is left. */
      readonly boots: LockspaceBoots;
    }
  | {
      readonly step: 'start';
      readonly round: Round;
      readonly lockspaces: readonly LockspaceStart[];
      /** Nodes that are proven off. */
      readonly off: readonly NodeId[];
    }
);

export type LockspaceBoots = readonly (readonly [node: NodeId, boot: string])[];

export interface LockspaceStart {
  readonly name: string;
  readonly members: readonly NodeId[];
  readonly fresh: readonly NodeId[];
  readonly left: readonly NodeId[];
  /** See LockspacePlan. Earlier versions omit it, so that every journal is replayed. */
  readonly clean?: readonly NodeId[];
}

export type LockspaceAnswer =
  | { readonly lockspaces: readonly Lockspace[] }
  /**
   * Why the member can't tell, or did not obey; in one line. `foreign`: dlm_controld leads the lock manager there, so what it has is not
   * Picket's to lead, nor to wait for when the node leaves.
   */
  | { readonly problem: string; readonly foreign?: boolean };

const PHASES: readonly string[] = ['joining', 'in', 'leaving', 'withdrawn'];

/** Answer of a member: an older version says something else, and its kernel may have lockspaces that dlm_controld leads. */
export function readAnswer(value: unknown): LockspaceAnswer {
  if (value instanceof Error) return { problem: value.message };
  const { lockspaces, problem, foreign } = (value ?? {}) as Partial<
    Record<'lockspaces' | 'problem' | 'foreign', unknown>
  >;
  if (typeof problem === 'string') return { problem, ...(foreign === true && { foreign }) };
  return Array.isArray(lockspaces) && lockspaces.every(isLockspace)
    ? { lockspaces }
    : { problem: 'its answer is not understood' };
}

function isLockspace(value: unknown): value is Lockspace {
  const { name, phase, members, stopped } = (value ?? {}) as Partial<Lockspace>;
  return (
    typeof name === 'string' &&
    PHASES.includes(String(phase)) &&
    Array.isArray(members) &&
    typeof stopped === 'boolean'
  );
}
