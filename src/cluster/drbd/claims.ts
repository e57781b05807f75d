/**
 * The coordinator's arbitration between two live members that have lost their DRBD connection and each want to fence
 * the other. Exactly one survives, because both claims arrive long before either node may be fenced. The state is kept
 * for one view.
 */
import type { Millis } from '#src/base/ports.ts';
import type { DrbdClaim } from '#src/cluster/base/call-schemas.ts';
import type { NodeId } from '#src/membership/types.ts';

export type DrbdVerdict =
  /** The asker survives: the target is to be fenced. */
  | { readonly kind: 'fence' }
  | { readonly kind: 'wait' }
  /** There is also a claim against the asker, and the other claimant has priority. */
  | { readonly kind: 'yield' };

export interface DrbdClaims {
  hear(claim: DrbdClaim): DrbdVerdict;
  /** Withdraws the decision to fence a node that cannot be fenced. That node's own claims are then considered again. */
  spare(target: NodeId): void;
}

/** How long a claim is valid. It is repeated every second until it is withdrawn. */
const FRESH_MS: Millis = 5_000;

export function createDrbdClaims(
  now: () => Millis,
  hasPriority: (one: NodeId, other: NodeId) => boolean,
): DrbdClaims {
  const receivedAt = new Map<string, Millis>();
  const doomed = new Map<NodeId, NodeId>();
  const key = (asker: NodeId, target: NodeId): string => `${asker}>${target}`;

  return {
    hear({ asker, target, ready }) {
      receivedAt.set(key(asker, target), now());
      // A node that is about to be fenced must not cause another node to be fenced.
      if (doomed.has(asker)) return { kind: 'yield' };
      if (doomed.get(target) === asker) return { kind: 'fence' };
      const against = receivedAt.get(key(target, asker)) ?? -Infinity;
      const isMutual = now() - against <= FRESH_MS && !doomed.has(target);
      if (isMutual && !hasPriority(asker, target)) return { kind: 'yield' };
      if (!ready) return { kind: 'wait' };
      doomed.set(target, doomed.get(target) ?? asker);
      return { kind: 'fence' };
    },
    spare: (target) => void doomed.delete(target),
  };
}
