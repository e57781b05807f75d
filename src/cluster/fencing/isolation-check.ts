/**
 * Detects when this node is isolated, and when that ends (isolation-grace.ts).
 *
 * Under the two-node rule, the check in fencing/isolation.ts runs before a power-off command, and as soon as the peer is
 * late. It takes more than a second if no ping target responds. With `fast_failover`, the first turn of the fence race has
 * no time for that, and uses the earlier result. In other clusters, a node is isolated if it reaches no other voter.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { markingLatePeers } from '#src/cluster/fence-devices/late-peers.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import type { FenceRequest } from '#src/fencing/fence-types.ts';
import { findIsolation } from '#src/fencing/isolation.ts';
import type { PeerChange } from '#src/membership/detector.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { NodeId } from '#src/membership/types.ts';
import { createIsolationGrace, type IsolationGrace } from './isolation-grace.ts';
import { pingTargets } from './ping-watch.ts';

export interface IsolationCheck {
  peerChanged(change: PeerChange): void;
  /** Must be called when the witness starts or stops responding. */
  witnessChanged(): void;
  viewChanged(): void;
  /** For the coordinator: the check before the first power-off command for the node. */
  permit(node: NodeId): FenceRequest['permit'];
  readonly afterGrace: IsolationGrace['guard'];
  stop(): void;
}

export interface IsolationCheckDeps extends Pick<NodeContext, 'config' | 'membership'> {
  readonly reachesWitness: () => boolean;
}

const RECHECK_MS: Millis = 2_000;

export function createIsolationCheck(deps: IsolationCheckDeps, ports: AgentPorts): IsolationCheck {
  const { config, membership } = deps;
  const { clock } = ports;
  const grace = createIsolationGrace(deps, ports);
  const startedAt = clock.now();
  /** When the latest early check began, monotonic ms. */
  let beganAt: Millis = -Infinity;
  let isConnected = false;
  let isIsolated = false;
  let early = new AbortController();

  function setIsolated(next: boolean): void {
    if (isIsolated && !next) grace.begin();
    isIsolated = next;
  }

  /** Resolves with the reason if this node is isolated. */
  async function check(node: NodeId, cancel: AbortSignal): Promise<string | undefined> {
    const target = config().nodes.find(({ id }) => id === node);
    if (target === undefined) return undefined;
    const input = {
      ports: markingLatePeers(deps, ports),
      targets: pingTargets(config()),
      node: target.name,
      methods: target.fence,
    };
    const isolation = await findIsolation(input, cancel);
    if (!cancel.aborted) setIsolated(isolation !== undefined);
    return isolation;
  }

  /** Repeats the check until the isolation ends, because the turns of the fence race are too far apart to detect that. */
  async function awaitEnd(node: NodeId, cancel: AbortSignal): Promise<void> {
    while (isIsolated && !cancel.aborted) {
      await pause(clock, RECHECK_MS, cancel);
      if (!cancel.aborted) await check(node, cancel);
    }
  }

  /** Whether the latest early check began after the loss of contact, and at most a deadtime ago. */
  function isCurrent(node: NodeId): boolean {
    const unheardFor = membership().peer(node)?.unheardFor ?? 0;
    return clock.now() - beganAt < Math.min(unheardFor, config().heartbeat.deadtime);
  }

  /** Cancels the checks in the background, and returns the signal for the next ones. */
  function discard(): AbortSignal {
    early.abort();
    early = new AbortController();
    isConnected = false;
    return early.signal;
  }

  async function checkEarly(node: NodeId): Promise<void> {
    const signal = discard();
    beganAt = clock.now();
    const isolation = await check(node, signal);
    if (isolation === undefined && !signal.aborted) isConnected = config().heartbeat.fastFailover === true;
    await awaitEnd(node, signal);
  }

  function countVoters(): void {
    const { quorum, heartbeat } = config();
    if (quorum.twoNode) return;
    const states = membership()
      .peers()
      .map(({ state }) => state);
    // After a power failure, the switch may start later than the hosts. A working witness responds within a deadtime.
    const isOverdue = quorum.witness !== undefined && clock.now() - startedAt >= heartbeat.deadtime;
    const missesPeer = states.includes('dead') || (isOverdue && states.includes('unknown'));
    setIsolated(missesPeer && !states.some(isHeard) && !deps.reachesWitness());
  }

  function reconnected({ id, renewed }: PeerChange): void {
    if (isIsolated) discard();
    // A new daemon suggests that the fault was on the peer, and not in the network.
    if (renewed) isIsolated = false;
    if (isIsolated) grace.begin(id);
    isIsolated = false;
    grace.reconnected(id);
  }

  return {
    peerChanged(change) {
      const { id, to, evidence } = change;
      if (to === 'up') reconnected(change);
      countVoters();
      if (pingTargets(config()).length === 0) return;
      if (evidence !== undefined) {
        // Evidence comes from a fence device, which has therefore just responded.
        beganAt = clock.now();
        isConnected = true;
      } else if (to === 'late' && !isCurrent(id)) void checkEarly(id);
    },
    witnessChanged: countVoters,
    viewChanged: grace.viewChanged,
    permit(node) {
      if (pingTargets(config()).length === 0) return undefined;
      return async (cancel) => {
        const isKnown = isConnected && isCurrent(node);
        // A retry needs a new check, because the first attempt may have failed for lack of a network.
        const signal = discard();
        if (isKnown) return undefined;
        const isolation = await check(node, cancel);
        void awaitEnd(node, signal);
        return isolation;
      };
    },
    afterGrace(node, permit) {
      const guarded = grace.guard(node, permit);
      return async (cancel) => {
        // The isolation may have ended since the last check, and the first turn of the race skips its own check.
        const isolation =
          isIsolated && pingTargets(config()).length > 0 ? await check(node, cancel) : undefined;
        return isolation ?? guarded(cancel);
      };
    },
    stop: () => void discard(),
  };
}
