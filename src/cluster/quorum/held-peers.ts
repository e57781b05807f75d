/**
 * Decides how a node that cannot write its ledger and its peers depend on each other. That node is in no view and has no
 * vote, but the peers that it acknowledges keep their services, and it keeps its own. A node without a daemon likewise
 * depends on its peers.
 */
import type { NodeContext } from '#src/cluster/base/context.ts';
import { isSpared } from '#src/cluster/ledger/records.ts';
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

/**
 * Whether the active view would have a majority with the responding peers that are held or between views. This only
 * postpones a stop. If such a peer joins another majority, that majority must still fence this node.
 */
export function hasMajorityWithHeld(deps: Deps): boolean {
  const { activeView, ledger } = deps.membership().agreement;
  // A view without quorum cannot record a hold, and a peer whose disk was repaired needs a moment to rejoin.
  const held = heardPeers(deps).filter(({ id, heartbeat, incarnation }) => {
    const record = nodeRecord(ledger, id);
    const mayRejoin =
      record.standing === 'held' ||
      (record.standing === 'member' && record.incarnation?.boot === incarnation?.boot);
    return heartbeat?.unwritable === true || (mayRejoin && heartbeat?.view === undefined);
  });
  if (activeView === undefined || held.length === 0) return false;
  const nodes = new Set([...activeView.members, ...held].map(({ id }) => id));
  return judgeQuorum(votesOf(deps.config()), [...nodes]).quorate;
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
