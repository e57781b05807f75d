/**
 * Keeps a node out that comes back although it and a member have fenced each other too often: it is not asked into the
 * view until an operator lets it in or an hour has passed. Members stay, and so does a node whose vote is needed.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Clock } from '#src/host/ports.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import { judgeQuorum } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type FenceLoop, findLoop, type LetIn, letIn, loopLimit, loopText } from './fence-loop.ts';

export interface LoopGuardDeps extends Pick<NodeContext, 'config' | 'membership' | 'nodeName' | 'emit'> {
  readonly self: NodeId;
  /** Whether the active view may fence and start, with the witness's vote where there is one. */
  readonly quorate: () => boolean;
  readonly clock: Pick<Clock, 'wall'>;
}

export interface LoopGuard {
  /** Why that node must be no member now; undefined when it may be one. */
  bars(node: NodeId): string | undefined;
  /** An operator's directive that lets it in, to be stored; undefined for a node that does not stay out. */
  invite(node: NodeId, who: string): LetIn | undefined;
  /** Reports once, as coordinator, who stays out; call it when a peer or the ledger has changed. */
  follow(): void;
  waits(): readonly Condition[];
}

export function createLoopGuard(deps: LoopGuardDeps): LoopGuard {
  const { self, nodeName, clock } = deps;
  /** End of the last fence in the loop that was reported, by node. */
  const told = new Map<NodeId, number>();

  function standing(node: NodeId): FenceLoop | undefined {
    const config = deps.config();
    const limit = loopLimit(config);
    const { agreement } = deps.membership();
    // Between two views the last one counts. A daemon without any keeps nobody out: nothing runs here yet.
    const members = agreement.view?.members.map(({ id }) => id);
    if (limit === 0 || members === undefined || members.includes(node)) return undefined;
    if (nodeRecord(agreement.ledger, node).standing !== 'fenced') return undefined;
    const here = members.filter((id) => id === self || isHeard(deps.membership().peer(id)?.state));
    // The witness may give its vote, unless it has refused it to the active view.
    if (!judgeQuorum(votesOf(config), here, true).quorate) return undefined;
    if (agreement.activeView !== undefined && !deps.quorate()) return undefined;
    return findLoop(agreement.ledger, node, here, limit, clock.wall());
  }

  function outside(): readonly FenceLoop[] {
    return deps.config().nodes.flatMap(({ id }) => {
      if (id === self || !isHeard(deps.membership().peer(id)?.state)) return [];
      return standing(id) ?? [];
    });
  }

  function waitOf(loop: FenceLoop): Condition {
    const { node, other, since, until } = loop;
    const cause = loopText(loop, loopLimit(deps.config()), nodeName);
    return condition('fence.loop', { node: nodeName(node), nodes: [nodeName(other)], cause, since, until });
  }

  return {
    bars(node) {
      const loop = standing(node);
      return loop && loopText(loop, loopLimit(deps.config()), nodeName);
    },
    invite(node, who) {
      if (standing(node) === undefined) return undefined;
      return letIn(deps.membership().agreement.ledger, node, who, clock.wall());
    },
    follow() {
      if (!deps.membership().agreement.isCoordinator) return;
      for (const loop of outside()) {
        if (told.get(loop.node) === loop.since) continue;
        told.set(loop.node, loop.since);
        const node = nodeName(loop.node);
        const message = `${waitOf(loop).text}; find out why, then: picket online ${node}`;
        deps.emit({ name: 'node.stays-out', node, message });
      }
    },
    waits: () => outside().map(waitOf),
  };
}
