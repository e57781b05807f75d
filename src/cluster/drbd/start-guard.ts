/** Wraps the `drbd` agent, so that a start uses what the cluster knows about the copy and its peers. */
import { type Millis, pause } from '#src/base/ports.ts';
import type { Agent, AgentRegistry, Operation } from '#src/config/agent.ts';
import type { MissedCalls } from './missed-calls.ts';
import type { ProvenOff } from './proven-off.ts';

export interface StartGuard {
  readonly provenOff: ProvenOff;
  /** Why no service may start on this node's copy; undefined if one may. */
  whyNotStart(resource: string): string | undefined;
  readonly promotionRefused: MissedCalls['promotionRefused'];
}

/**
 * How long a start waits for an objection to clear. A resource that was just added to cluster.xml needs time to be
 * inspected and to connect.
 */
const OBJECTION_TIMEOUT_MS: Millis = 15_000;
const RETRY_MS: Millis = 300;

export function guardDrbd(agents: AgentRegistry, guard: () => StartGuard): AgentRegistry {
  const found = agents.find('drbd');
  if (found === undefined) return agents;
  const guarded: Agent = {
    ...found,
    async start(operation: Operation) {
      const resource = operation.resource.attributes['resource'] ?? '';
      // Placement already avoids a stale copy, but it may use an old report, and a restart on the same node skips it.
      const reason = await lastingObjection(operation, () => guard().whyNotStart(resource));
      if (reason !== undefined) return { ok: false, reason, timedOut: false };
      await guard().provenOff.notify(resource);
      try {
        const began = operation.ports.clock.now();
        const outcome = await found.start(operation);
        if (outcome.ok || outcome.peerNotFenced !== true) return outcome;
        const cause = guard().promotionRefused(resource, began);
        return cause === undefined ? outcome : { ...outcome, reason: `${cause}: ${outcome.reason}` };
      } finally {
        await guard().provenOff.over(resource);
      }
    },
  };
  return { types: agents.types, find: (type) => (type === 'drbd' ? guarded : agents.find(type)) };
}

async function lastingObjection(
  { ports: { clock }, cancel, timeout }: Operation,
  objection: () => string | undefined,
): Promise<string | undefined> {
  const end = clock.now() + Math.min(OBJECTION_TIMEOUT_MS, timeout / 2);
  for (;;) {
    const reason = objection();
    if (reason === undefined || cancel.aborted || clock.now() >= end) return reason;
    await pause(clock, RETRY_MS, cancel);
  }
}
