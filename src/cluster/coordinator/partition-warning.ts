/**
 * Warning in the result of an operator's directive. It is stored by the members of this view only: where other nodes
 * may act without them, it holds when both sides have met again, and the operator has to know that. Pure.
 */

import type { CommandResult } from '#src/api/types/commands.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId, View } from '#src/membership/types.ts';

export interface Side {
  readonly config: ClusterConfig;
  readonly view: View;
  readonly quorum: QuorumVerdict;
  /** Nodes that are lost and not fenced yet. */
  readonly lost: readonly NodeId[];
}

/** The same result; a success also names the nodes that may act without knowing of the directive. */
export function partitionWarning(result: CommandResult, { config, view, quorum, lost }: Side): CommandResult {
  if (result.code !== 'SUCCESS') return result;
  const away = config.nodes.filter(({ id }) => !view.members.some((member) => member.id === id));
  // Of two nodes either one may act alone until it is fenced.
  const rivals = quorum.quorate
    ? away.filter(({ id }) => votesOf(config).twoNode && lost.includes(id))
    : away;
  if (rivals.length === 0) return result;
  const names = rivals.map(({ name }) => name).join(', ');
  const why = quorum.quorate ? 'lost and not fenced yet' : `there is no quorum here: ${quorum.reason}`;
  const message = `${result.message}; it may be otherwise on ${names} until this side meets them again (${why})`;
  return { ...result, message };
}
