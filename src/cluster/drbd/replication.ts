/** Collects the kernel's DRBD state from every member, for display only. */
import type { ReplicationResult } from '#src/api/types/doctor.ts';
import { type AskDeps, askMembers } from '#src/cluster/base/ask-members.ts';
import { REPLICATION_QUESTION } from '#src/cluster/base/member-questions.ts';
import type { Drbd, DrbdResource, Millis } from '#src/host/ports.ts';

export interface Replication {
  /** Answers another member. Never rejects. */
  answer(): Promise<object>;
  collect(): Promise<ReplicationResult>;
}

const TIMEOUT: Millis = 10_000;

export function createReplication(deps: AskDeps, drbd: Drbd | undefined): Replication {
  let pending: ReturnType<Drbd['query']> | undefined;
  async function answer(): Promise<object> {
    // Concurrent callers share one query, so that a slow kernel does not accumulate processes.
    pending ??= drbd?.query().finally(() => {
      pending = undefined;
    });
    const found = (await pending) ?? [];
    return 'problem' in found ? { problem: found.problem } : { resources: found };
  }
  const empty: { readonly resources: readonly DrbdResource[] } = { resources: [] };
  const query = {
    question: REPLICATION_QUESTION,
    argument: {},
    timeout: TIMEOUT,
    empty,
    local: answer,
  } as const;
  return { answer, collect: async () => ({ nodes: await askMembers(deps, query) }) };
}
