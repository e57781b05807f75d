/**
 * Adds a partition warning to the result of a directive. Only the members of this view store the directive, so nodes
 * that can act without them do not follow it until the partition heals. The operator needs to know that.
 */

import type { CommandResult } from '#src/api/types/commands.ts';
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

/** Extends a successful result with the nodes that may act without knowing about the directive. */
export function partitionWarning(result: CommandResult, { config, view, quorum, lost }: Side): CommandResult {
  if (result.code !== 'SUCCESS') return result;
  const away = config.nodes.filter(({ id }) => !view.members.some((member) => member.id === id));
  // In a two-node cluster, either node may act alone until it is fenced.
  const rivals = quorum.quorate
    ? away.filter(({ id }) => quorum.isContested === true && lost.includes(id))
    : away;
  if (rivals.length === 0) return result;
  const names = rivals.map(({ name }) => name).join(', ');
  const why = quorum.quorate ? 'lost and not fenced yet' : `no quorum here: ${quorum.reason}`;
  const message = `${result.message}; this may not apply on ${names} until contact is restored (${why})`;
  return { ...result, message };
}
