/**
 * Runs the check for isolation before a power-off command (fencing/isolation.ts). The check takes more than a second if
 * no ping target responds. With `fast_failover`, the first turn of the fence race has no time for that, so the check
 * runs as soon as the peer is late.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { FenceRequest } from '#src/fencing/fence-types.ts';
import { findIsolation } from '#src/fencing/isolation.ts';
import type { Millis } from '#src/host/ports.ts';
import type { PeerChange } from '#src/membership/detector.ts';
import type { NodeId } from '#src/membership/types.ts';
import { pingTargets } from './ping-watch.ts';

export interface IsolationCheck {
  peerChanged(change: PeerChange): void;
  /** For the coordinator: the check before the first power-off command for the node. */
  permit(node: NodeId): FenceRequest['permit'];
  stop(): void;
}

export function createIsolationCheck(
  { config, membership }: Pick<NodeContext, 'config' | 'membership'>,
  ports: AgentPorts,
): IsolationCheck {
  const { clock } = ports;
  /** When the latest early check began, monotonic ms. */
  let beganAt: Millis = -Infinity;
  let isConnected = false;
  let early = new AbortController();

  function checkOf(node: NodeId): FenceRequest['permit'] {
    const targets = pingTargets(config());
    const target = config().nodes.find(({ id }) => id === node);
    if (targets.length === 0 || target === undefined) return undefined;
    return (cancel) => findIsolation({ ports, targets, node: target.name, methods: target.fence }, cancel);
  }

  /** Whether the latest early check began after the loss of contact, and at most a deadtime ago. */
  function isCurrent(node: NodeId): boolean {
    const unheardFor = membership().peer(node)?.unheardFor ?? 0;
    return clock.now() - beganAt < Math.min(unheardFor, config().heartbeat.deadtime);
  }

  function discard(): void {
    early.abort();
    isConnected = false;
  }

  async function checkEarly(node: NodeId): Promise<void> {
    discard();
    early = new AbortController();
    beganAt = clock.now();
    const { signal } = early;
    const isolation = await checkOf(node)?.(signal);
    if (isolation === undefined && !signal.aborted) isConnected = true;
  }

  return {
    peerChanged({ id, to, evidence }) {
      if (evidence !== undefined) {
        // Evidence comes from a fence device, which has therefore just responded.
        beganAt = clock.now();
        isConnected = true;
      } else if (to === 'late' && config().heartbeat.fastFailover && !isCurrent(id)) void checkEarly(id);
    },
    permit(node) {
      const check = checkOf(node);
      if (check === undefined) return undefined;
      return async (cancel) => {
        const isKnown = isConnected && isCurrent(node);
        // A retry needs a new check, because the first attempt may have failed for lack of a network.
        discard();
        return isKnown ? undefined : check(cancel);
      };
    },
    stop: discard,
  };
}
