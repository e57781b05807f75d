/**
 * Looks for a guest on all other members before it is started. Somebody may have moved it without Picket
 * (`virsh migrate`): then it is stopped on its node, and the reports of the others are older than the move.
 */
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Perform } from './migration-runner.ts';

export interface ExternalMovesDeps {
  readonly perform: Perform;
  readonly members: ReadonlySet<NodeId>;
  readonly clock: Clock;
}

/**
 * How long a member is asked again if it cannot determine the guest's state, so that a libvirt that hangs on one node does
 * not keep the guests of the others down.
 */
const PATIENCE_MS: Millis = 10_000;
const LOOK_AGAIN_MS: Millis = 500;

/** Finds another member that runs the service; undefined when none does, or `current` is over. Never rejects. */
export async function findMovedExternally(
  { perform, members, clock }: ExternalMovesDeps,
  service: string,
  node: NodeId,
  current: () => boolean,
): Promise<NodeId | undefined> {
  const { promise, resolve } = Promise.withResolvers<NodeId | undefined>();
  const over = new AbortController();

  const end = clock.now() + PATIENCE_MS;

  async function lookOn(member: NodeId): Promise<void> {
    while (!over.signal.aborted && current()) {
      const look = await perform(member, service, 'probe');
      // A member that has not probed proves nothing, however long that takes.
      if (look.kind === 'done' && (look.state !== 'may-run' || clock.now() >= end)) {
        // With `active`, the guest's process exists there, although its libvirt does not answer.
        if (look.state === 'running' || look.active) resolve(member);
        return;
      }
      await pause(clock, LOOK_AGAIN_MS, over.signal);
    }
  }

  const others = [...members].filter((member) => member !== node);
  void Promise.all(others.map(lookOn)).then(() => resolve(undefined));
  const found = await promise;
  over.abort();
  return found;
}
