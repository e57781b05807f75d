/** Collects the kernel's DRBD state from every member, for display only. */
import type { ReplicationResult } from '#src/api/types/doctor.ts';
import type { Drbd, DrbdResource } from '#src/base/ports.ts';
import { type AskDeps, askMembers } from '#src/cluster/base/ask-members.ts';
import type { ReplyOf } from '#src/cluster/base/calls.ts';

export interface Replication {
  /** Answers another member. Never rejects. */
  answer(): Promise<ReplyOf<'drbd-state'>>;
  collect(): Promise<ReplicationResult>;
}

export function createReplication(deps: AskDeps, drbd: Drbd | undefined): Replication {
  let pending: ReturnType<Drbd['query']> | undefined;
  async function answer(): Promise<ReplyOf<'drbd-state'>> {
    // Concurrent callers share one query, so that a slow kernel does not accumulate processes.
    pending ??= drbd?.query().finally(() => {
      pending = undefined;
    });
    const found = (await pending) ?? [];
    return 'problem' in found ? { problem: found.problem } : { resources: found };
  }
  const empty: { readonly resources: readonly DrbdResource[] } = { resources: [] };
  return { answer, collect: async () => ({ nodes: await askMembers(deps, 'drbd-state', {}, empty) }) };
}
