/** Looks on all members for a service in `failed` or `error`: an operator's word counts only where one can't tell. */
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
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
  /** Members on which the service was found running. */
  readonly running: readonly NodeId[];
  /** Members that can't tell, and why. */
  readonly unclear: readonly { readonly node: NodeId; readonly why: string }[];
}

/** Limit for all members' answers, longer than most agents take for a probe. */
const PATIENCE_MS: Millis = 30_000;
const LOOK_AGAIN_MS: Millis = 500;

/** Probes the service on all members. Never rejects. */
export async function findCopies(
  { perform, members, clock, over }: CopiesDeps,
  service: string,
): Promise<Copies> {
  const running: NodeId[] = [];
  const unclear = new Map(members.map((node) => [node, 'it has not answered yet']));
  const late = new AbortController();
  const ended = AbortSignal.any([over, late.signal]);

  async function lookOn(node: NodeId): Promise<void> {
    while (!ended.aborted) {
      const look = await perform(node, service, 'probe');
      if (ended.aborted) return;
      unclear.set(node, look.reason);
      if (look.kind === 'done') {
        const runs = look.state === 'running' || look.stillRuns === true;
        if (runs) running.push(node);
        if (runs || look.state === 'stopped') unclear.delete(node);
        return;
      }
      await pause(clock, LOOK_AGAIN_MS, ended);
    }
  }

  await Promise.race([Promise.all(members.map(lookOn)), pause(clock, PATIENCE_MS, ended)]);
  late.abort();
  return { running, unclear: [...unclear].map(([node, why]) => ({ node, why })) };
}
