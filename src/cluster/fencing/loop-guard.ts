/**
 * Excludes a returning node that is in a fence loop with a member, until an operator admits it or an hour has passed.
 * Current members are never excluded, and neither is a node whose vote is needed for quorum.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Monitor } from '#src/cluster/base/monitor.ts';
import type { LetIn } from '#src/cluster/ledger/fence-record.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import { judgeQuorum } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type FenceLoop, findLoop, letIn, loopLimit, loopText } from './fence-loop.ts';

export interface LoopGuardDeps extends NodeContext {
  /** Whether the active view has quorum, including the witness's vote if there is a witness. */
  readonly quorate: () => boolean;
}

export interface LoopGuard extends Monitor {
  /** The reason why the node is excluded, or undefined if it may join. */
  bars(node: NodeId): string | undefined;
  /** Builds the directive that admits the node, for the caller to store. Undefined if the node is not excluded. */
  invite(node: NodeId, who: string): LetIn | undefined;
}

export function createLoopGuard(deps: LoopGuardDeps): LoopGuard {
  const { self, nodeName, clock } = deps;
  /** For each node, the end time of the last fence in the loop that has already been reported. */
  const reported = new Map<NodeId, number>();

  function activeLoop(node: NodeId): FenceLoop | undefined {
    const config = deps.config();
    const limit = loopLimit(config);
    const { agreement } = deps.membership();
    // Between views, the last view applies. A daemon without any view runs nothing yet, so it excludes no node.
    const members = agreement.view?.members.map(({ id }) => id);
    if (limit === 0 || members === undefined || members.includes(node)) return undefined;
    if (nodeRecord(agreement.ledger, node).standing !== 'fenced') return undefined;
    const here = members.filter((id) => id === self || isHeard(deps.membership().peer(id)?.state));
    // The witness's vote is assumed, unless the witness has refused it to the active view.
    if (!judgeQuorum(votesOf(config), here, true).quorate) return undefined;
    if (agreement.activeView !== undefined && !deps.quorate()) return undefined;
    return findLoop(agreement.ledger, node, here, limit, clock.wall());
  }

  function excluded(): readonly FenceLoop[] {
    return deps.config().nodes.flatMap(({ id }) => {
      if (id === self || !isHeard(deps.membership().peer(id)?.state)) return [];
      return activeLoop(id) ?? [];
    });
  }

  function waitOf(loop: FenceLoop): Condition {
    const { node, other, since, until } = loop;
    const cause = loopText(loop, loopLimit(deps.config()), nodeName);
    return condition('fence.loop', { node: nodeName(node), nodes: [nodeName(other)], cause, since, until });
  }

  /** On the coordinator, reports each exclusion once. */
  function report(): void {
    if (!deps.membership().agreement.isCoordinator) return;
    for (const loop of excluded()) {
      if (reported.get(loop.node) === loop.since) continue;
      reported.set(loop.node, loop.since);
      const node = nodeName(loop.node);
      const message = `${waitOf(loop).text}; find the cause, then run: picket online ${node}`;
      deps.emit({ name: 'node.stays-out', node, message });
    }
  }

  return {
    bars(node) {
      const loop = activeLoop(node);
      return loop && loopText(loop, loopLimit(deps.config()), nodeName);
    },
    invite(node, who) {
      if (activeLoop(node) === undefined) return undefined;
      return letIn(deps.membership().agreement.ledger, node, who, clock.wall());
    },
    follow: report,
    peerChanged: report,
    waits: () => excluded().map(waitOf),
  };
}
