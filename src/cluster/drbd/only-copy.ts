/**
 * Records the local copy of a resource that was created without its peer. Unlike `picket drbd use-data`, this requires no
 * proof that the peer is off, because the peer has no copy that it could use.
 */
import type { CommandResult, DrbdUseDataCommand } from '#src/api/types/commands.ts';
import { result } from '#src/cluster/base/result.ts';
import { findNode } from '#src/config/node-names.ts';
import type { DrbdContext } from './context.ts';
import type { CopyTracker } from './copy-tracker.ts';
import { hasAllData } from './decision.ts';
import { NOT_STORED } from './use-data.ts';

export async function recordOnlyCopy(
  { self, config, drbd, quorum, isConfigured }: DrbdContext,
  copies: CopyTracker,
  { resource, node, who, dryRun, missingOn = '' }: DrbdUseDataCommand,
): Promise<CommandResult> {
  if (findNode(config().nodes, node)?.id !== self.id)
    return result('INVAL', `a new copy on ${node} can be recorded only there; run the command on ${node}`);
  const peer = findNode(config().nodes, missingOn);
  if (peer === undefined || peer.id === self.id)
    return result('INVAL', `${missingOn} is not a peer of ${self.name} in cluster.xml`);
  const found = await drbd.fresh(resource);
  if (found !== undefined && 'problem' in found) return result('FAIL', found.problem);
  // A resource that a service uses may have a newer copy on the peer (S6).
  if (isConfigured(resource))
    return result('FAIL', `DRBD ${resource} is not new, because it is already in cluster.xml`);
  if (found === undefined || !hasAllData(found))
    return result('FAIL', `${self.name} has no up-to-date copy of DRBD ${resource}`);
  if (found.connections.some(({ state }) => state === 'Connected'))
    return result('FAIL', `DRBD ${resource} is not new, because it is connected to its peer`);
  const { quorate, reason } = quorum();
  if (!quorate) return result('QUORUM', `${self.name} has no quorum (${reason}); see picket status`);
  if (dryRun !== true && !(await copies.choose(resource, who, peer.name))) {
    copies.withdraw(resource);
    return result('FAIL', NOT_STORED);
  }
  return result('SUCCESS', `${self.name} has the only copy of DRBD ${resource}`);
}
