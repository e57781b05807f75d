/** Probes all members for a service in `failed` or `error`. The operator decides only where a result is unclear. */
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Perform } from './migration-runner.ts';

export interface CopiesDeps {
  readonly perform: Perform;
  readonly members: readonly NodeId[];
  readonly clock: Clock;
  /** Aborted when the result is no longer needed. */
  readonly over: AbortSignal;
}

export interface Copies {
  /** Members on which the service, or a part of it, was found running. */
  readonly running: readonly NodeId[];
  /** Members with an unclear result, and the reason. */
  readonly unclear: readonly { readonly node: NodeId; readonly why: string }[];
}

/** The timeout for all replies. It is longer than most agents need for a probe. */
const TIMEOUT_MS: Millis = 30_000;
const RETRY_MS: Millis = 500;

/** Probes the service on all members. Never rejects. */
export async function findCopies(
  { perform, members, clock, over }: CopiesDeps,
  service: string,
): Promise<Copies> {
  const running: NodeId[] = [];
  const unclear = new Map(members.map((node) => [node, 'it has not responded yet']));
  const late = new AbortController();
  const ended = AbortSignal.any([over, late.signal]);

  async function probeOn(node: NodeId): Promise<void> {
    while (!ended.aborted) {
      const probe = await perform(node, service, 'probe');
      if (ended.aborted) return;
      unclear.set(node, probe.reason);
      if (probe.kind === 'done') {
        const runs = probe.state === 'running' || probe.stillRuns === true || probe.active === true;
        if (runs) running.push(node);
        if (runs || probe.state === 'stopped') unclear.delete(node);
        return;
      }
      await pause(clock, RETRY_MS, ended);
    }
  }

  await Promise.race([Promise.all(members.map(probeOn)), pause(clock, TIMEOUT_MS, ended)]);
  late.abort();
  return { running, unclear: [...unclear].map(([node, why]) => ({ node, why })) };
}
