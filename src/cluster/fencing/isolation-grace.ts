/**
 * Delays fencing after this node's own isolation has ended. When a switch restarts, spanning tree enables its ports at
 * different times, so the silence of a peer is no sign of a failure yet.
 *
 * The grace period only makes a node skip turns of the fence race. It does not move them, so two nodes cannot power each
 * other off even if only one of them has been isolated.
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { FenceRequest } from '#src/fencing/fence-types.ts';
import { SPANNING_TREE_MS } from '#src/fencing/isolation.ts';
import { readsOff } from '#src/fencing/power-state.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface IsolationGrace {
  /** Starts the grace period for every peer that is still silent, and for the one that has just `returned`. */
  begin(returned?: NodeId): void;
  /** Leaves a peer whose heartbeats have resumed a deadtime to open its session and join. */
  reconnected(node: NodeId): void;
  /** Ends the grace period of the new view's members. Their next silence is a new failure. */
  viewChanged(): void;
  /** Extends the check before the first power-off command, which may wait for a turn, with the grace period. */
  guard(node: NodeId, permit: FenceRequest['permit']): NonNullable<FenceRequest['permit']>;
}

const READING_LIMIT_MS: Millis = 5_000;

export function createIsolationGrace(
  { config, membership }: Pick<NodeContext, 'config' | 'membership'>,
  ports: AgentPorts,
): IsolationGrace {
  const { clock } = ports;
  /** When the grace period of each peer ends, monotonic ms. */
  const ends = new Map<NodeId, Millis>();
  /** Aborted when a grace period begins. */
  let interruption = new AbortController();

  const duration = (): Millis => SPANNING_TREE_MS + config().heartbeat.deadtime;
  const applies = (node: NodeId): boolean => clock.now() < (ends.get(node) ?? -Infinity);

  async function whyWait(node: NodeId, cancel: AbortSignal): Promise<string | undefined> {
    const target = config().nodes.find(({ id }) => id === node);
    if (target === undefined || !applies(node)) return undefined;
    // The reading only ends the wait. The fence still sends its command and verifies the result.
    if (await readsOff(ports, target, READING_LIMIT_MS, cancel)) ends.delete(node);
    if (!applies(node)) return undefined;
    return `this node was isolated, and switch ports may return at different times, so ${target.name} has ${Math.round(duration() / 1_000)} s to reconnect`;
  }

  return {
    begin(returned) {
      for (const { id, state } of membership().peers())
        if (state !== 'up' || id === returned) ends.set(id, clock.now() + duration());
      interruption.abort();
      interruption = new AbortController();
    },
    reconnected(node) {
      if (applies(node)) ends.set(node, clock.now() + config().heartbeat.deadtime);
    },
    viewChanged() {
      for (const { id } of membership().agreement.activeView?.members ?? []) ends.delete(id);
    },
    guard: (node, permit) => async (cancel) => {
      for (;;) {
        const { signal } = interruption;
        const why = (await whyWait(node, cancel)) ?? (await permit?.(AbortSignal.any([cancel, signal])));
        if (cancel.aborted || !signal.aborted) return why;
      }
    },
  };
}
