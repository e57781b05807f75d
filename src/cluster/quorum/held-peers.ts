/**
 * Decides whether a peer depends on this node for its majority. A node that cannot write its ledger, or has no daemon, is in
 * no view, but it and its peers keep their services while they acknowledge each other.
 */
import type { NodeContext } from '#src/cluster/base/context.ts';
import { isSpared, lastFenceFacts } from '#src/cluster/ledger/records.ts';
import { servicesOn } from '#src/cluster/ledger/services-on.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import { configuredRules, currentTerms } from '#src/cluster/ledger/watchdog-terms.ts';
import { votesIn } from '#src/cluster/ledger/witness-role.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import { judgeQuorum } from '#src/membership/quorum.ts';

type Deps = Pick<NodeContext, 'config' | 'membership'>;

function heardPeers({ membership }: Deps): readonly PeerView[] {
  return membership()
    .peers()
    .filter(({ state }) => isHeard(state));
}

/** Why a peer would lose its services if this node left. A handover would prevent that, but both nodes must store it. */
export function whyPeerDepends(deps: Deps & Pick<NodeContext, 'nodeName'>): string | undefined {
  const config = deps.config();
  const { agreement, usableView, lacksDaemon } = deps.membership();
  const staying = heardPeers(deps).filter(
    ({ heartbeat }) => heartbeat?.state === 'member' && !heartbeat.toLeave,
  );
  const spared = config.nodes.find(({ id }) => {
    // A new view records only a moment later that it spares a lost node.
    const isAbsent = ['lost', 'held'].includes(nodeRecord(agreement.ledger, id).standing);
    const mayGrant = usableView === undefined ? isSpared(agreement.ledger, id) : isAbsent;
    const terms = currentTerms(agreement.ledger, id);
    if (!mayGrant || terms?.strict !== true || !lacksDaemon(id, terms.boot)) return false;
    const voters = [id, ...staying.map((peer) => peer.id)];
    return !judgeQuorum(votesIn(config, agreement.ledger, terms.boot), voters).quorate;
  });
  if (spared !== undefined)
    return `${spared.name} has no daemon, and its watchdog would reset it without this node; start Picket there, or fence it`;
  if (usableView === undefined) return undefined;
  // A drain waits for a held peer, but not for a lost one whose fence is postponed to let it rejoin.
  const returning = staying.find(({ id, heartbeat }) => {
    if (heartbeat?.unwritable === true || nodeRecord(agreement.ledger, id).standing !== 'lost') return false;
    return isSpared(agreement.ledger, id) || lastFenceFacts(agreement.ledger, id)?.record.state === 'waiting';
  });
  if (returning !== undefined)
    return `${deps.nodeName(returning.id)} is rejoining the cluster, and cannot take over services yet`;
  const votes = votesOf(config);
  const dependent = staying.find(({ id, heartbeat }) => {
    const canWrite = heartbeat?.unwritable !== true;
    // If neither node can write, one of them must be able to leave for its repair.
    if (canWrite !== agreement.disk.isUnwritable) return false;
    const isIndependent = config.quorum.witness !== undefined && heartbeat?.race?.twoNode === true;
    if (isIndependent || !configuredRules(config, id).strict) return false;
    const { quorate } = judgeQuorum(
      { ...votes, twoNode: canWrite && votes.twoNode },
      staying.map((peer) => peer.id),
      canWrite && heartbeat?.lacksWitness !== true,
    );
    return !quorate && servicesOn(id, config, agreement.ledger).length > 0;
  });
  if (dependent === undefined) return undefined;
  const cause = agreement.disk.isUnwritable ? 'has no quorum' : 'cannot write to its disk';
  return `${deps.nodeName(dependent.id)} ${cause}, and would stop its services without this node; repair that, or stop Picket there too`;
}
