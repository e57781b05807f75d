/**
 * Influences which of two live nodes receives the witness's vote after they lose contact. The witness grants the first
 * request, so the less suitable node briefly delays its own. It does so only if the witness still hears from the peer, so
 * the failover of a dead node takes no longer. Safety does not depend on this order.
 */
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { CutOff } from '#src/cluster/fencing/cut-off.ts';
import { weightOf } from '#src/cluster/fencing/race-weights.ts';
import { partnerOf } from '#src/config/membership/pair.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { turnOf } from '#src/fencing/race.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface PrecedenceDeps extends Pick<NodeContext, 'self' | 'config' | 'membership'> {
  readonly clock: Clock;
  /** See WitnessClient. */
  readonly lastGrantTo: (node: NodeId) => Millis | undefined;
  readonly cutOff: () => Promise<CutOff>;
}

/** Resolves when this node may request the vote for a view without its peer. Bounded, and never rejects. */
export async function yieldToPeer(deps: PrecedenceDeps): Promise<void> {
  const { self, clock } = deps;
  const config = deps.config();
  const { view, ledger } = deps.membership().agreement;
  const peer = view?.members.find(({ id }) => id === partnerOf(config.nodes, self)?.id)?.id;
  if (peer === undefined || !isCompeting(deps, peer)) return;
  const contender = (id: NodeId): { id: NodeId; weight: number } => ({
    id,
    weight: weightOf(config, ledger, id),
  });
  const isSecond = turnOf(contender(self), contender(peer), '').place === 'second';
  // A node that is cut off from the clients yields even to a peer with the lower fencing priority.
  const steps = Number(isSecond) + ((await deps.cutOff()).sign === undefined ? 0 : 2);
  if (steps > 0) await pause(clock, steps * stepOf(config));
}

/** Whether the peer has kept contacting the witness since its heartbeats stopped. Both are sent once per keepalive. */
function isCompeting({ config, membership, clock, lastGrantTo }: PrecedenceDeps, peer: NodeId): boolean {
  const { keepalive } = config().heartbeat;
  const age = clock.now() - (lastGrantTo(peer) ?? -Infinity);
  return age <= 3 * keepalive && (membership().peer(peer)?.silentFor ?? 0) > age + 2 * keepalive;
}

/** The nodes detect the loss up to a keepalive apart. This node has no quorum while it waits, which limits the wait. */
function stepOf({ heartbeat, quorum, watchdog }: ClusterConfig): Millis {
  const timeout = Math.min(quorum.noQuorumGrace, watchdog?.lease ?? Infinity);
  return Math.ceil(Math.min(1.5 * heartbeat.keepalive, timeout / 6));
}
