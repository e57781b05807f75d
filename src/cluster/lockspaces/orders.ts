/** The coordinator's lockspace commands and the members' replies, as they are sent in JSON. */
import type { Epoch, NodeId } from '#src/membership/types.ts';
import type { Lockspace, Round } from './plan.ts';
import type { ShownLockspaces } from './shown.ts';

/** The key of the report that announces a pending join or leave on a member. */
export const LOCKSPACES_KEY = 'lockspaces';

/** The reply to every command lists the member's lockspaces afterwards. */
export type LockspaceOrder = { readonly epoch: Epoch } & (
  | { readonly step: 'look' }
  /** Carries the lockspace status. An earlier version treats it as `look`. */
  | { readonly step: 'show'; readonly shown: ShownLockspaces }
  | {
      readonly step: 'stop';
      readonly lockspaces: readonly string[];
      /** The boot IDs of the members and of nodes that have left. No state survives into a later boot. */
      readonly boots: LockspaceBoots;
    }
  | {
      readonly step: 'start';
      readonly round: Round;
      readonly lockspaces: readonly LockspaceStart[];
      /** The nodes that are confirmed off. */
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
   * Why the member cannot report or did not execute the command, in one line. `foreign` means that dlm_controld
   * controls its lock manager, so Picket neither manages its lockspaces nor waits for them when the node leaves.
   */
  | { readonly problem: string; readonly foreign?: boolean };

const PHASES: readonly string[] = ['joining', 'in', 'leaving', 'withdrawn'];

/** Parses a reply. An older version replies differently, and may have lockspaces that dlm_controld controls. */
export function readAnswer(value: unknown): LockspaceAnswer {
  if (value instanceof Error) return { problem: value.message };
  const { lockspaces, problem, foreign } = (value ?? {}) as Partial<
    Record<'lockspaces' | 'problem' | 'foreign', unknown>
  >;
  if (typeof problem === 'string') return { problem, ...(foreign === true && { foreign }) };
  return Array.isArray(lockspaces) && lockspaces.every(isLockspace)
    ? { lockspaces }
    : { problem: 'its reply is not recognized' };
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
