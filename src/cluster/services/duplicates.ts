/**
 * Pauses all but one copy of a guest that runs on several nodes, because every write of a second copy damages the
 * disks. A paused copy keeps its memory, so the operator can still choose which one survives.
 */
import type { NodeId } from '#src/membership/types.ts';
import type { Perform } from './migration-runner.ts';

/** Two copies may be writing to the same disks, so a command about them is retried only briefly. */
export const DUPLICATE_ATTEMPTS = 3;

export interface DuplicatesDeps {
  readonly perform: Perform;
  readonly members: ReadonlySet<NodeId>;
  /** Whether an earlier round, under any coordinator, has paused the copy on the node. */
  readonly wasPaused: (node: NodeId) => boolean;
  /** Reports that the copy on `node` was paused in favor of the one on `kept`. */
  readonly paused: (node: NodeId, kept: NodeId) => void;
}

/** Acts as soon as two members have reported a running copy, without waiting for the others. Never rejects. */
export async function pauseDuplicates(
  { perform, members, wasPaused, paused }: DuplicatesDeps,
  service: string,
  owner: NodeId,
): Promise<void> {
  /** Pauses one of two copies and returns the survivor. The owner's copy is paused only as a last resort. */
  async function keepOne(one: NodeId, other: NodeId): Promise<NodeId> {
    // The choice must not depend on the order of the answers, or a later round would pause the surviving copy.
    const isOtherFirst = other === owner || (one !== owner && other < one);
    const prefersOther = wasPaused(one) === wasPaused(other) ? isOtherFirst : wasPaused(one);
    const [preferred, second] = prefersOther ? [other, one] : [one, other];
    for (const [node, kept] of [
      [second, preferred],
      [preferred, second],
    ] as const) {
      const result = await perform(node, service, 'pause');
      // A probe reports a paused copy as running, so a missing answer is no reason to pause the surviving copy.
      if (result.kind !== 'done' && wasPaused(node)) return kept;
      if (result.kind !== 'done' || !result.ok) continue;
      paused(node, kept);
      return kept;
    }
    return preferred;
  }

  let survivor: Promise<NodeId> | undefined;
  const probes = [...members].map(async (node) => {
    const found = await perform(node, service, 'probe');
    if (found.kind !== 'done' || (found.state !== 'running' && !found.stillRuns)) return;
    survivor = survivor?.then((kept) => keepOne(kept, node)) ?? Promise.resolve(node);
  });
  await Promise.all(probes);
  await survivor;
}
