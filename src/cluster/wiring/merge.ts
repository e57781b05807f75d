/** Builds the ledger of a view that this node forms, using the current state of peers, fences and operator requests. */

import { type Doubt, findDoubts, mergeView, needsNewTimeout } from '#src/cluster/ledger/merge-view.ts';
import type { FenceRecord } from '#src/cluster/ledger/records.ts';
import { runsThisRelease } from '#src/cluster/ledger/upgrade.ts';
import { isOnThisHost } from '#src/config/addresses/conflicts.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { MergeInput } from '#src/membership/agreement.ts';
import { heardAs, isHeard } from '#src/membership/peer-machine.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { NodeParts } from './node-parts.ts';

export interface Merged {
  readonly ledger: Ledger;
  readonly doubts: readonly Doubt[];
  /** This node's ledger before the other members' reports were merged. */
  readonly before: Ledger;
}

export function mergeReports(proposal: MergeInput, parts: NodeParts): Merged {
  const { membership, quorum, operators, nodeName } = parts;
  const self = parts.node.self.id;
  const config = parts.config();
  const missing = config.nodes.filter(({ id }) => !proposal.members.some((member) => member.id === id));
  const renewsProofs =
    membership.state === 'joining' && missing.some(({ id }) => needsNewTimeout(config, id));
  const input = { ...proposal, startUp: proposal.startUp || renewsProofs };
  const confirmed = operators.confirmed(input.acceptances);
  const ledger = mergeView(input, {
    config,
    now: parts.clock.wall(),
    mayFence: quorum.merged(input, confirmed),
    confirmedDown: confirmed,
    nodeName,
    outdatedProofs: operators.outdatedProofs,
    booting: parts.watches.powerUp.booting(),
    refuted: parts.refutation.isRefuted,
    whyFenced: operators.whyWished,
    held: (id) => membership.held(id) !== undefined,
    isHeldUnwritable: (id) => membership.isHeldUnwritable(id),
    idleFor: parts.watches.lifeSign.idleFor(),
    formerHolders: quorum.formerHolders(input.epoch),
    heard: (id) => heardAs(membership.peer(id)),
    isUpgraded: (id) => id === self || runsThisRelease(membership.peer(id)),
    silence: (id) => silenceOf(membership.peer(id), config),
    missing: (id) =>
      whyLeftOut({
        sharesHost: isOnThisHost(id, config),
        peer: membership.peer(id),
        self: nodeName(self),
        hasSession: membership.hasSession(id),
        problem: membership.sessionProblem(id),
      }),
  });
  const own = input.acceptances.find((acceptance) => acceptance.member.id === self);
  return { ledger, doubts: findDoubts(input.acceptances, ledger), before: own?.ledger ?? ledger };
}

function silenceOf(peer: PeerView | undefined, { heartbeat }: ClusterConfig): FenceRecord['silence'] {
  if (peer === undefined) return undefined;
  const links = heartbeat.links.map((name, index) => {
    const silentFor = peer.links[index]?.silentFor;
    return [name, silentFor === undefined ? null : Math.round(silentFor)] as const;
  });
  return Object.fromEntries(links);
}

/** Facts about a node that is left out of a view. */
export interface MissingInput {
  readonly peer: PeerView | undefined;
  readonly self: string;
  /** See isOnThisHost. */
  readonly sharesHost: boolean;
  readonly hasSession: boolean;
  /** Why there is no session. */
  readonly problem: string;
}

/** Returns why the node is left out, or undefined if its heartbeats stopped for an unknown reason. */
export function whyLeftOut({
  peer,
  self,
  sharesHost,
  hasSession,
  problem,
}: MissingInput): string | undefined {
  if (peer === undefined) return undefined;
  if (peer.links.some(({ half }) => half === true) && !peer.links.some(({ up }) => up))
    return `the links work in one direction only: its heartbeats arrive, but it receives none from ${self}`;
  const unstored = peer.heartbeat?.unstored;
  if (unstored !== undefined) return `it cannot store the cluster state: ${unstored}`;
  if (!isHeard(peer.state))
    return !sharesHost && (peer.refusedFor ?? Infinity) < (peer.silentFor ?? 0)
      ? 'its picketd exited without leaving the cluster, while its host kept running'
      : undefined;
  return hasSession
    ? 'its heartbeats arrive, but it does not respond in time'
    : `its heartbeats arrive, but there is no session with it: ${problem}`;
}
