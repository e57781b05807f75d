/**
 * Reports the copies that DRBD refuses to promote because nothing proves that the absent peer of a pair is still off, as
 * after a restart of this daemon. The handler's call ends with each failed start, so its own wait is rarely visible.
 */
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { partnerOf } from '#src/config/membership/pair.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import { confirmPeer } from './call.ts';
import type { DrbdContext } from './context.ts';

export function missingProofWaits(
  { self, config, membership, known }: DrbdContext,
  needsProof: (resource: string, peer: NodeConfig) => boolean,
): readonly Condition[] {
  const { ledger, activeView } = membership().agreement;
  const peer = partnerOf(config().nodes, self.id);
  if (peer === undefined || activeView === undefined) return [];
  if (!['fenced', 'left'].includes(nodeRecord(ledger, peer.id).standing)) return [];
  const refused = known().flatMap(({ name, service, replica }) => {
    const entry = serviceEntry(ledger, service);
    if (entry === undefined || needsEnable(entry)) return [];
    const failure = entry.failedOn.find(({ node, atStart }) => node === self.id && atStart);
    const isIdle = replica?.upToDate === true && !replica.connected && !replica.writable;
    return failure !== undefined && isIdle && needsProof(name, peer) ? { name, since: failure.at } : [];
  });
  if (refused.length === 0) return [];
  return [
    condition('drbd.suspended', {
      node: self.name,
      nodes: [peer.name],
      resources: [...new Set(refused.map(({ name }) => name))],
      isFrozen: false,
      cause: `${peer.name} is not a member and may be powered on`,
      end: `${peer.name} rejoins, or its fence device reports that it is off`,
      remedies: [confirmPeer(peer.name)],
      since: Math.min(...refused.map(({ since }) => since)),
    }),
  ];
}
