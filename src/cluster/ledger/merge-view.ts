/**
 * Builds the ledger of a new view from the reports of all its members.
 *
 * For each record the higher stamp wins. A member's own report of its services overrides any record about it, and
 * operators' restrictions survive regardless of stamps. A view that may fence records missing nodes as lost.
 */
import type { Millis } from '#src/base/ports.ts';
import { pairOf, partnerOf } from '#src/config/membership/pair.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { withDescendants } from '#src/config/resources/order.ts';
import { findService } from '#src/config/services/find.ts';
import type { RequestedFenceAction } from '#src/fencing/fence-types.ts';
import type { Acceptance, MergeInput } from '#src/membership/agreement.ts';
import { sameEpoch, sameIncarnation, uniteMembers } from '#src/membership/epoch.ts';
import { changedKeys, JOINED, nodeKey, nodeRecord, predecessorsOf } from '#src/membership/ledger.ts';
import { findLost } from '#src/membership/lost.ts';
import { hasMajority, judgeQuorum } from '#src/membership/quorum.ts';
import type { Incarnation, Ledger, Member, NodeId, NodeRecord } from '#src/membership/types.ts';
import { returnsTo } from '#src/resources/flapping.ts';
import { isOnItsWay } from '#src/resources/rules/relations.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { mayBeOn, mayRunOn, newEntry } from '#src/resources/rules/service-record.ts';
import { stepOrHold } from '#src/resources/rules/unmanaged.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { FormerHolder } from '#src/wire/witness-types.ts';
import { withHighestConfig } from './config-record.ts';
import { directiveChanges } from './directive-effects.ts';
import { inMaintenance } from './directive-records.ts';
import { FROM_CONFIG } from './directive-versions.ts';
import { provesIdle } from './idle-nodes.ts';
import { withRepairs } from './invalid-records.ts';
import { withForeignFields } from './kept-fields.ts';
import { mergeWithDirectives } from './merge-directives.ts';
import { isKeptOff, isWanted, mayFollowBlackout } from './power-intent.ts';
import {
  awaitsFence,
  FENCE_HISTORY,
  type FenceRecord,
  fenceId,
  fenceKey,
  fenceRecords,
  isInvalidFence,
  isOpen,
  isSilent,
  lastFenceFacts,
  lastFenceOf,
  newFence,
  repeatedFence,
  STOPPED_RESPONDING,
  serviceEntry,
} from './records.ts';
import { withRetired } from './retired.ts';
import { wasShutDownWithCluster, withCurrentShutdown } from './shutdown-record.ts';
import { UPGRADED_KEY, upgradedNodes } from './upgrade.ts';
import { votesOf } from './votes.ts';
import { fencesItself, WATCHDOG } from './watchdog-terms.ts';
import {
  dependsOnWitness,
  isWitnessedPair,
  WITNESS_ROLE_KEY,
  withNextVote,
  withoutForgottenWaiver,
  withoutInheritedRole,
} from './witness-role.ts';

/** The reason for fencing a node that is still responding. */
export interface WhyFenced {
  readonly text: string;
  /** The power action that an operator requested. Undefined if the cluster initiated the fence. */
  readonly wish: RequestedFenceAction | undefined;
  readonly drill?: true;
}

export interface MergeContext {
  readonly config: ClusterConfig;
  /** Wall clock. */
  readonly now: Millis;
  readonly mayFence: boolean;
  /** Nodes that an operator confirmed as down during this start-up, with the text for the record. */
  readonly confirmedDown: ReadonlyMap<NodeId, string>;
  readonly nodeName: (id: NodeId) => string;
  /** Why a fence of the node was requested, if it was. */
  readonly whyFenced: (id: NodeId) => WhyFenced | undefined;
  /** Fenced nodes for which DRBD needs a newer proof, each with the `since` of the record that it cannot use. */
  readonly outdatedProofs?: ReadonlyMap<NodeId, Millis>;
  /** See PowerUp.booting. */
  readonly booting?: ReadonlySet<NodeId>;
  /** See Refutation.isRefuted. */
  readonly refuted?: (id: NodeId) => boolean;
  /** The incarnation of a node that is currently sending heartbeats, whether or not it is a member. */
  readonly heard: (id: NodeId) => Incarnation | undefined;
  /** Whether the member runs this release or a later one. */
  readonly isUpgraded?: (id: NodeId) => boolean;
  /** Why the node is excluded. Undefined if nothing is received from it. */
  readonly missing?: (id: NodeId) => string | undefined;
  /** The `silence` field for the node's fence record, if known. */
  readonly silence?: (id: NodeId) => FenceRecord['silence'];
  /** Whether the node's daemon is restarting. The node is then not fenced, and its services do not start elsewhere. */
  readonly held: (id: NodeId) => boolean;
  /** See Membership.isHeldUnwritable. */
  readonly isHeldUnwritable?: (id: NodeId) => boolean;
  /** See LifeSign.idleFor. */
  readonly idleFor: Millis;
  /** The former holders that the witness reported when it granted its vote to this view. */
  readonly formerHolders?: readonly FormerHolder[];
}

interface Merge extends MergeInput {
  /** Why old proofs about missing nodes are void, although this is not the first view after a start. */
  readonly whyVoid: string | undefined;
  /** See keptDepartures. */
  readonly departed: readonly NodeId[];
}

const POWERED_ON_AGAIN =
  'it has been powered on since it was fenced, and DRBD cannot continue until it is off';

export function mergeView(proposal: MergeInput, given: MergeContext): Ledger {
  const isReplaced = !proposal.startUp && mayHaveBeenReplaced(proposal, given);
  const startUp = proposal.startUp || isReplaced || mayHaveForgotten(proposal, given.config);
  const nodes = given.config.nodes.map(({ id }) => id);
  const combined = withHighestConfig(mergeWithDirectives(proposal, nodes), proposal.acceptances);
  const repaired = withRepairs({ ledger: combined, members: proposal.members, configured: nodes });
  const voters = proposal.acceptances.filter(({ member }) => partnerOf(given.config.nodes, member.id));
  const current = withoutForgottenWaiver(withCurrentShutdown(repaired, proposal), proposal.acceptances);
  const base = withoutInheritedRole(current, voters, proposal.members);
  const input: Merge = {
    ...proposal,
    startUp,
    whyVoid: isReplaced ? "it may have had the witness's vote and started services" : undefined,
    departed: startUp ? keptDepartures(proposal, given, base) : [],
  };
  const config = withRetired(given.config, base);
  const context = { ...given, config };
  const changes = new Map<string, unknown>();
  const records = nodeChanges(input, context, base);
  for (const [id, record] of records) changes.set(nodeKey(id), record);
  const upgraded = given.isUpgraded && upgradedNodes(base, input.members, given.isUpgraded);
  for (const node of config.nodes) {
    const { idle, ...record } = records.get(node.id) ?? nodeRecord(base, node.id);
    // The previous release would keep the proof without checking it.
    const isIdle =
      nodes.every((id) => upgraded?.includes(id)) && provesIdle(node, input, given.config, config);
    if (isIdle || idle) changes.set(nodeKey(node.id), { ...record, ...(isIdle && { idle: true }) });
  }
  // A node that left has stopped its watchdog and may be unable to arm it again in the same boot, so its watchdog
  // record is removed until it reports a new one.
  for (const { id } of input.members)
    if (nodeRecord(base, id).standing === 'left' && base.has(WATCHDOG.key(id)))
      changes.set(WATCHDOG.key(id), null);
  if (upgraded) changes.set(UPGRADED_KEY, upgraded);
  const role = isWitnessedPair(config) ? withNextVote(input.epoch, voters) : undefined;
  if (role !== undefined) changes.set(WITNESS_ROLE_KEY, role);
  for (const [key, record] of fences(input, context, base)) changes.set(key, record);
  for (const service of context.config.services) {
    const known = serviceEntry(base, service.id);
    const entry = withoutReturn(known ?? newEntry(service, context.now), input, config, base);
    const next = applyReports(entry, service.id, input, context, base);
    if (next !== known) changes.set(service.id, next);
  }
  const before = [...base.values()].map(({ key, value }) => [key, value] as const);
  const values = new Map<string, unknown>([...before, ...changes]);
  for (const [key, counts] of directiveChanges(base, values, FROM_CONFIG)) changes.set(key, counts);
  const merged = new Map(base);
  const stamp = { epoch: input.epoch, version: 0 };
  const kept = withForeignFields(base, changes);
  for (const key of changedKeys(base, kept)) merged.set(key, { key, stamp, value: kept.get(key) });
  // Members get this view's stamp, so that it overrides a withdrawn leave announcement that some nodes still store.
  // A view without quorum starts nothing, so any proof about its members remains true. Its epoch may be higher than the
  // majority's, and its stamp would then override a fence.
  for (const { id } of context.mayFence ? input.members : []) {
    const record = merged.get(nodeKey(id));
    if (record !== undefined) merged.set(nodeKey(id), { ...record, stamp });
  }
  const history = fenceRecords(merged);
  // The wall clock may have been set back, so new fences are kept regardless of their position in the history.
  for (const { id } of history.slice(0, Math.max(0, history.length - FENCE_HISTORY))) {
    if (!changes.has(fenceKey(id))) merged.delete(fenceKey(id));
  }
  return merged;
}

/**
 * A member without a ledger may have been in a view that no other member remembers, with nodes that are now missing. As
 * after a start, old proofs about the missing nodes are then void.
 *
 * This cannot happen if the members with a ledger hold a majority of the votes. Every view that could start services had
 * a majority too, so it included one of them. They could also form this view alone and rely on the same proofs.
 */
function mayHaveForgotten({ acceptances }: MergeInput, config: ClusterConfig): boolean {
  const withLedger = acceptances.filter(({ view }) => view !== undefined).map(({ member }) => member.id);
  if (withLedger.length === acceptances.length) return false;
  return !hasMajority(votesOf(config), withLedger);
}

/**
 * Whether the missing nodes may have continued with the witness's vote, unknown to all members. They would have fenced the
 * members first, but a fence by timeout does not reset a node that runs nothing. Old proofs are then void.
 *
 * Another view keeps the vote for two deadtimes, so there was none if the proposer had quorum more recently. A view without
 * quorum voids the proofs immediately, because only its coordinator is certain to detect the lack of quorum. A voter of a
 * pair that is alone has no other members, so it keeps its peer's departure until the witness can confirm it.
 */
function mayHaveBeenReplaced(
  { members, acceptances, epoch }: MergeInput,
  { config, mayFence, idleFor }: MergeContext,
): boolean {
  if (mayFence && idleFor < 2 * config.heartbeat.deadtime) return false;
  const present = members.map(({ id }) => id);
  const missing = config.nodes.flatMap(({ id }) => (present.includes(id) ? [] : id));
  const hasLeft = (id: NodeId): boolean =>
    acceptances.every(({ ledger }) => nodeRecord(ledger, id).standing === 'left');
  const partner = members.length === 1 ? partnerOf(config.nodes, epoch.proposer) : undefined;
  if (!mayFence && partner !== undefined && hasLeft(partner.id)) return false;
  const isContested = [present, missing].every((side) => judgeQuorum(votesOf(config), side, true).quorate);
  const hasProof = acceptances.some(({ ledger }) =>
    missing.some((id) => ['left', 'fenced'].includes(nodeRecord(ledger, id).standing)),
  );
  if (config.quorum.witness === undefined || !isContested || !hasProof) return false;
  return present.some((id) => fencesItself(config.nodes, id));
}

/**
 * The nodes whose departure is still valid at startup, however long the daemons were down. This requires a majority of
 * members that have their ledgers. Any later view that could start services included one of them, so the merged ledger
 * shows whether a node has returned. One of them must not have rebooted, because an operator who finds them all off may
 * give the node a cluster.xml in which it has quorum.
 *
 * The witness counts toward that majority if its last vote for the node went to the view that recorded the departure.
 *
 * In a pair with a witness, that also holds after a reboot of the remaining node, if the node cannot have quorum without a new vote. The only
 * override is a waiver, during which this host must stay without power. After a shutdown of the cluster, both are expected.
 */
function keptDepartures(
  { acceptances, members }: MergeInput,
  { config, formerHolders = [] }: MergeContext,
  base: Ledger,
): readonly NodeId[] {
  if (config.quorum.twoNode) return [];
  const withLedger = acceptances.flatMap(({ member, view }) => (view === undefined ? [] : member.id));
  const hasKeptRunning = acceptances.some(({ member, ledger }) => !hasBooted(member, ledger));
  return config.nodes.flatMap(({ id }) => {
    if (nodeRecord(base, id).standing !== 'left' || needsNewTimeout(config, id)) return [];
    const leftIn = base.get(nodeKey(id))?.stamp.epoch;
    // A node without a vote can have rejoined an independent node, which the witness does not record.
    const mayHaveFollowed =
      partnerOf(config.nodes, id) === undefined &&
      pairOf(config.nodes).some(
        (voter) =>
          !members.some((member) => member.id === voter.id) &&
          !dependsOnWitness(base, voter.id, formerHolders),
      );
    const witnessed =
      !mayHaveFollowed && formerHolders.some(({ node, epoch }) => node === id && sameEpoch(epoch, leftIn));
    const staysAway =
      isWitnessedPair(config) &&
      dependsOnWitness(base, id, formerHolders) &&
      !wasShutDownWithCluster(base, id);
    const isRemembered = hasKeptRunning && judgeQuorum(votesOf(config), withLedger, witnessed).quorate;
    return (witnessed && staysAway) || isRemembered ? id : [];
  });
}

/**
 * Whether a new daemon must fence the missing node again. DRBD accepts no proof from an earlier daemon, and no device can
 * report this node's power state instead. Such a fence is only a wait, and does not affect the node.
 */
export function needsNewTimeout({ nodes, services }: ClusterConfig, node: NodeId): boolean {
  const methods = nodes.find(({ id }) => id === node)?.fence ?? [];
  if (methods.length === 0 || methods.some(({ self }) => self !== true)) return false;
  return services.some(({ resources }) =>
    resources.flatMap(withDescendants).some(({ type }) => type === 'drbd'),
  );
}

/** A member may be running a service that the merged ledger does not assign to it. This blocks starts elsewhere. */
export interface Doubt {
  readonly service: string;
  readonly node: NodeId;
}

export function findDoubts(acceptances: readonly Acceptance[], merged: Ledger): readonly Doubt[] {
  return acceptances.flatMap(({ member, services }) =>
    services
      .filter(
        ({ state, service }) => state === 'may-run' && !mayBeOn(serviceEntry(merged, service), member.id),
      )
      .map(({ service }) => ({ service, node: member.id })),
  );
}

/** Nodes that are lost in a new view of these members. */
function lostNodes(input: Merge, context: MergeContext, base: Ledger): readonly NodeId[] {
  const lost = findLost({
    known: uniteMembers(...input.acceptances.map((acceptance) => acceptance.known)),
    members: input.members,
    ledger: base,
    startUp: input.startUp
      ? {
          configured: context.config.nodes.flatMap(({ id }) => (input.departed.includes(id) ? [] : id)),
          confirmedDown: [...context.confirmedDown.keys()],
        }
      : undefined,
  });
  const again = context.config.nodes
    .map(({ id }) => id)
    .filter((id) => isMissing(id, input) && context.mayFence && isFalselyFenced(id, context, base));
  return [...new Set([...lost, ...again])].sort((a, b) => a - b);
}

function isMissing(id: NodeId, { members }: MergeInput): boolean {
  return !members.some((member) => member.id === id);
}

function isFalselyFenced(id: NodeId, context: MergeContext, base: Ledger): boolean {
  return nodeRecord(base, id).standing === 'fenced' && context.refuted?.(id) === true;
}

/** The fenced nodes whose fence is repeated in this view, because their DRBD may have connected since. */
function fencedAgain(input: Merge, context: MergeContext, base: Ledger): readonly NodeId[] {
  if (!context.mayFence || input.startUp) return [];
  return context.config.nodes.flatMap(({ id }) => {
    const { standing, since } = nodeRecord(base, id);
    const isDue = context.outdatedProofs?.get(id) === since || repeatedFence(base, id) !== undefined;
    return standing === 'fenced' && isDue && isMissing(id, input) ? id : [];
  });
}

/**
 * Whether the node is lost because its proof was false. A fence continued under a new ID inherits this, unless all
 * members have rebooted, because the node may have fenced them and may now run the only copy of each service.
 */
function isRefuted(id: NodeId, { members }: MergeInput, context: MergeContext, base: Ledger): boolean {
  if (members.every((member) => hasBooted(member, base))) return false;
  const { standing } = nodeRecord(base, id);
  if (standing === 'lost') return lastFenceFacts(base, id)?.record.refuted === true;
  return isFalselyFenced(id, context, base);
}

function nodeChanges(input: Merge, context: MergeContext, base: Ledger): ReadonlyMap<NodeId, NodeRecord> {
  const changes = new Map<NodeId, NodeRecord>();
  const since = context.now;
  for (const { id, incarnation } of input.members) {
    const before = nodeRecord(base, id);
    if (before.standing === 'member' && sameIncarnation(before.incarnation, incarnation)) continue;
    const stored = input.acceptances.find(({ member }) => member.id === id)?.known ?? [];
    const earlier = stored.flatMap((member) => (member.id === id ? member.incarnation : []));
    const past = { ...predecessorsOf(before, incarnation, earlier), ...goneBefore(id, base) };
    changes.set(id, { standing: 'member', incarnation, since, why: JOINED, ...past });
  }
  if (!context.mayFence) {
    // A view that may not fence records no node as lost. If it distrusts an old proof that a node is down, it records
    // that node as a member again, so that the next view does not trust the proof either.
    for (const id of input.startUp ? lostNodes(input, context, base) : []) {
      const before = nodeRecord(base, id);
      if (before.standing === 'lost' || before.standing === 'held' || before.standing === 'member') continue;
      changes.set(id, { ...before, standing: 'member', since, why: 'may have rejoined since' });
    }
    return changes;
  }
  for (const [id, why] of input.startUp ? context.confirmedDown : []) {
    changes.set(id, { ...nodeRecord(base, id), standing: 'fenced', since, why });
  }
  const known = uniteMembers(...input.acceptances.map((acceptance) => acceptance.known));
  for (const id of lostNodes(input, context, base)) {
    const before = nodeRecord(base, id);
    const standing = isLost(id, input, context, base) ? 'lost' : 'held';
    if (before.standing === standing) continue;
    // The incarnation that is sending heartbeats is the one that gets fenced. Recording it prevents its last heartbeats
    // from being mistaken for a return.
    const incarnation =
      context.heard(id) ?? latest(known.filter((member) => member.id === id)) ?? before.incarnation;
    const cause = standing === 'held' ? whyHeld(id, context) : { why: whyLost(id, input, context, base) };
    const { predecessors } = before;
    const wasOff = before.standing === 'fenced';
    const isDistrusted = input.startUp && wasOff && incarnation?.boot === before.incarnation?.boot;
    const past = { ...(predecessors && { predecessors }), ...(isDistrusted && goneBefore(id, base)) };
    changes.set(id, { standing, incarnation, since, ...cause, ...past });
  }
  return changes;
}

/** Keeps the reason for the node's absence, so that it can be reported later. */
function goneBefore(id: NodeId, base: Ledger): Pick<NodeRecord, 'before'> {
  const { standing, since, why } = nodeRecord(base, id);
  if (standing !== 'lost' && standing !== 'fenced') return {};
  return { before: { standing, since, why, epoch: base.get(nodeKey(id))?.stamp.epoch.number ?? 0 } };
}

/** Whether the node is lost rather than held. A node that was lost before its hold began stays lost. */
function isLost(id: NodeId, input: Merge, context: MergeContext, base: Ledger): boolean {
  const mayBeHeld = (one: NodeId): boolean =>
    nodeRecord(base, one).standing !== 'lost' &&
    (context.held(one) || context.isHeldUnwritable?.(one) === true);
  if (!mayBeHeld(id)) return true;
  if (input.startUp) return !holdsAtStartUp(input, context, base);
  if (context.held(id)) return false;
  // Only a member or a fence can complete an operation. See coordinator/sparing.ts for when that fence begins.
  const isBusy = context.config.services.some((service) => {
    const entry = serviceEntry(base, service.id);
    return entry !== undefined && isOnItsWay(entry) && mayRunOn(entry).includes(id);
  });
  if (isBusy && nodeRecord(base, id).standing !== 'held') return true;
  // A hold blocks starts, so a hold without a time limit would prevent the failover of another node.
  return !lostNodes(input, context, base).every(mayBeHeld);
}

/** Whether all missing nodes are alive but cannot write. If a service needs a start, the hold ends later (futile-hold.ts). */
function holdsAtStartUp(input: Merge, context: MergeContext, base: Ledger): boolean {
  return lostNodes(input, context, base).every(
    (id) =>
      ['member', 'held'].includes(nodeRecord(base, id).standing) && context.isHeldUnwritable?.(id) === true,
  );
}

function whyHeld(id: NodeId, { held }: MergeContext): Pick<NodeRecord, 'why' | 'unwritable'> {
  if (held(id)) return { why: 'its daemon is restarting; its services keep running' };
  return { why: 'it cannot write the cluster state; its services keep running', unwritable: true };
}

function whyLost(id: NodeId, input: Merge, context: MergeContext, base: Ledger): string {
  const before = nodeRecord(base, id);
  if (before.standing === 'lost') return before.why;
  return knownCause(id, input, context, base) ?? STOPPED_RESPONDING;
}

/** Whether the node was lost only because its heartbeats stopped. A fence continued under a new ID inherits this. */
function isLostToSilence(id: NodeId, input: Merge, context: MergeContext, base: Ledger): boolean {
  const last = nodeRecord(base, id).standing === 'lost' ? lastFenceOf(base, id)?.record : undefined;
  return last === undefined ? knownCause(id, input, context, base) === undefined : isSilent(last);
}

function knownCause(id: NodeId, input: Merge, context: MergeContext, base: Ledger): string | undefined {
  const { startUp, whyVoid } = input;
  const { standing, unwritable, byTime, why } = nodeRecord(base, id);
  if (isRefuted(id, input, context, base))
    return byTime ? 'its watchdog has failed to reset it' : `it kept running after it was ${why}`;
  const asked = context.whyFenced(id);
  if (asked !== undefined) return asked.text;
  if (startUp) return whyVoid ?? 'it did not join at startup, and might have been running services';
  if (standing === 'held' && unwritable !== true) return 'its daemon did not restart in time';
  return context.missing?.(id);
}

/** The most recently started incarnation of a node, as far as can be determined. */
function latest(incarnations: readonly Member[]): Incarnation | undefined {
  return incarnations.toSorted((a, b) => a.incarnation.count - b.incarnation.count).at(-1)?.incarnation;
}

/** The fences that this view starts with. All members store them together with the loss itself. */
function fences(input: Merge, context: MergeContext, base: Ledger): ReadonlyMap<string, FenceRecord> {
  const { number, proposer } = input.epoch;
  const missing = context.mayFence ? lostNodes(input, context, base) : [];
  const lost = missing.filter((id) => isLost(id, input, context, base));
  const again = fencedAgain(input, context, base).filter((id) => !missing.includes(id));
  const begun = lost.map((id) => {
    const silent = isLostToSilence(id, input, context, base);
    const refuted = isRefuted(id, input, context, base);
    const { incarnation } = nodeRecord(base, id);
    const how = {
      ...(incarnation && { boot: incarnation.boot }),
      ...askedFor(id, context, base),
      lookFirst: !refuted && input.startUp,
      ...(refuted && { refuted }),
      resumed: mayBePoweredOff(id, base),
      why: silent ? STOPPED_RESPONDING : whyLost(id, input, context, base),
      silent,
      ...silenceOf(id, context, base),
      ...(!refuted && powerIntent(id, input, context, base)),
    };
    return [fenceKey(fenceId(number, id)), newFence(id, proposer, how, context.now)] as const;
  });
  const repeated = again.map((id) => {
    const how = {
      ...askedFor(id, context, base),
      ...powerIntent(id, input, context, base),
      lookFirst: true,
      repeats: nodeRecord(base, id).since,
      resumed: mayBePoweredOff(id, base),
      why: context.whyFenced(id)?.text ?? POWERED_ON_AGAIN,
      silent: false,
    };
    return [fenceKey(fenceId(number, id)), newFence(id, proposer, how, context.now)] as const;
  });
  return new Map([...fencesOver(input, [...lost, ...again], context, base), ...begun, ...repeated]);
}

/** Whether the node may be booting, and whether it stays off. A fence continued under a new ID inherits this. */
function powerIntent(
  id: NodeId,
  { members, startUp }: MergeInput,
  { config, booting }: MergeContext,
  base: Ledger,
): Pick<FenceRecord, 'mayBeBooting' | 'staysOff'> {
  const { standing } = nodeRecord(base, id);
  const wasBooting = standing === 'lost' && lastFenceFacts(base, id)?.record.mayBeBooting === true;
  // post_join_delay replaces the default time for a boot.
  const isAllowedTime = startUp && standing !== 'never' && config.fencing.postJoinDelay === undefined;
  const hasBootedToo = isAllowedTime && members.every((one) => mayFollowBlackout(base, one));
  const staysOff = startUp ? !members.some((one) => isWanted(base, one.id, id)) : isKeptOff(base, id);
  // A repeated fence does not wait, because the node's DRBD has already connected and a disk is frozen.
  const wasPoweredOn = booting?.has(id) === true && (startUp || standing !== 'fenced');
  const mayBeBooting = wasBooting || hasBootedToo || wasPoweredOn;
  return { ...(mayBeBooting && { mayBeBooting }), ...(staysOff && { staysOff }) };
}

/** The time since the node's last heartbeats when it was lost. A fence continued under a new ID inherits this. */
function silenceOf(id: NodeId, { silence }: MergeContext, base: Ledger): Pick<FenceRecord, 'silence'> {
  const isNew = nodeRecord(base, id).standing !== 'lost';
  const last = lastFenceOf(base, id)?.record;
  const found = isNew ? silence?.(id) : last?.silence;
  return found === undefined ? {} : { silence: found };
}

/**
 * Whether and how an operator requested the fence. A continued fence takes this from its previous record, because the
 * node that received the request may be gone.
 */
function askedFor(
  id: NodeId,
  context: MergeContext,
  base: Ledger,
): Pick<FenceRecord, 'asked' | 'drill' | 'wish'> {
  const now = context.whyFenced(id);
  if (now !== undefined)
    return now.wish === undefined
      ? { asked: false }
      : { asked: true, wish: now.wish, ...(now.drill && { drill: true }) };
  if (!awaitsFence(base, id)) return { asked: false };
  const last = lastFenceFacts(base, id)?.record;
  return {
    asked: last?.asked === true,
    ...(last?.wish && { wish: last.wish }),
    ...(last?.drill && { drill: true }),
  };
}

/** Whether an earlier fence may have powered the node off without that being recorded. */
function mayBePoweredOff(id: NodeId, base: Ledger): boolean {
  const fence = lastFenceFacts(base, id);
  const last = fence?.record;
  if (last?.restore !== undefined) return true;
  if (!awaitsFence(base, id)) return false;
  if (fence !== undefined && isInvalidFence(base, fence.id)) return true;
  return last !== undefined && isOpen(last) && (last.resumed === true || last.state !== 'waiting');
}

/** Closes the fences whose node has rejoined or gets a new fence. Also drops a power-on that is no longer due. */
function fencesOver(
  { members, epoch, startUp }: MergeInput,
  lost: readonly NodeId[],
  { now, nodeName, mayFence }: MergeContext,
  base: Ledger,
): readonly (readonly [string, FenceRecord])[] {
  return fenceRecords(base).flatMap(({ id, record }) => {
    // A pending power-on is dropped at startup, because it is unknown why the node is still off. If the node is fenced
    // again, that fence restores its power.
    const { restore, ...rest } = record;
    const member = members.find((one) => one.id === record.node);
    const hasSurvived = member && record.state === 'fenced' && record.boot === member.incarnation.boot;
    if (hasSurvived && mayFence && record.rejoinedWith === undefined)
      return [[fenceKey(id), { ...rest, rejoinedWith: members.map((one) => one.id) }]];
    if (restore !== undefined && (startUp || member !== undefined)) return [[fenceKey(id), rest]];
    if (!isOpen(record)) return [];
    const returned = member === undefined ? undefined : comeback(member, base, nodeName);
    const continued = lost.includes(record.node)
      ? `continued as ${fenceId(epoch.number, record.node)}`
      : undefined;
    const evidence = returned ?? continued;
    if (evidence === undefined) return [];
    const booted = member !== undefined && hasBooted(member, base) ? ({ booted: true } as const) : {};
    const over = { state: 'called-off', ended: now, retryAt: null, evidence } as const;
    return [[fenceKey(id), { ...record, ...over, ...booted }]];
  });
}

function hasBooted({ id, incarnation }: Member, base: Ledger): boolean {
  return nodeRecord(base, id).incarnation?.boot !== incarnation.boot;
}

function comeback(member: Member, base: Ledger, nodeName: (id: NodeId) => string): string {
  const name = nodeName(member.id);
  return hasBooted(member, base)
    ? `${name} rejoined after a reboot, which proves that its old services have stopped`
    : `${name} rejoined without having been powered off`;
}

/**
 * Cancels a pending restart in place if the service's node may have been fenced. Such a restart does not wait for absent
 * nodes to be fenced, on the assumption that they cannot have taken over the service. That may be false after a reboot, or
 * if the node can be fenced by timeout, which needs no reboot.
 */
function withoutReturn(
  entry: ServiceEntry,
  { members }: MergeInput,
  { nodes }: ClusterConfig,
  base: Ledger,
): ServiceEntry {
  const node = returnsTo(entry);
  const now = members.find(({ id }) => id === node)?.incarnation.boot;
  const mayHaveTimedOut = members.length < nodes.length && fencesItself(nodes, node);
  if (node === 0 || (now === nodeRecord(base, node).incarnation?.boot && !mayHaveTimedOut)) return entry;
  const { unsteady: _, ...rest } = entry;
  return rest;
}

function applyReports(
  entry: ServiceEntry,
  service: string,
  input: Merge,
  context: MergeContext,
  base: Ledger,
): ServiceEntry {
  const reports = input.acceptances.flatMap((acceptance) => reportOf(acceptance, service, entry));
  const running = reports.filter((report) => report.state === 'running').map((report) => report.node);
  const events: ServiceEvent[] = [];
  // The reports are taken at different times, so both nodes of a migration may report the service as running. That is
  // not a conflict, and a probe of both nodes determines where it runs.
  const isPair = entry.state === 'migrating' && running.every((node) => mayRunOn(entry).includes(node));
  if (running.length > 1 && !isPair) {
    events.push({ type: 'conflict', nodes: running });
  } else {
    // The owner's report is applied first, because the other reports are interpreted relative to it.
    const ordered = reports.toSorted(
      (a, b) => Number(b.node === entry.owner) - Number(a.node === entry.owner),
    );
    for (const { node, state } of ordered) events.push({ type: 'reported', node, state });
  }
  const gone = mayRunOn(entry).flatMap((node): ServiceEvent[] => {
    const record = nodeRecord(base, node);
    const isHere = input.members.some((member) => member.id === node);
    const proven = !isHere && isProven(node, record, input, context);
    const why = (input.startUp ? context.confirmedDown.get(node) : undefined) ?? record.why;
    return proven ? [{ type: 'owner-fenced', node, why }] : [];
  });
  events.unshift(...gone, ...afterFailedStop(entry, reports, input, base));
  const config = findService(context.config.services, service);
  if (config === undefined) return entry;
  const maintenance = inMaintenance(base);
  const stepContext = { now: context.now, service: config, nodeName: context.nodeName, maintenance };
  const apply = (before: ServiceEntry, event: ServiceEvent): ServiceEntry =>
    stepOrHold(before, event, stepContext).entry;
  const after = events.reduce(apply, entry);
  // The owner's report may have made a restart in place due. No command can be sent from here, so the service is placed
  // like any other start.
  const due = after.state === 'starting' && events.find((event) => isStopped(event, after.owner));
  return due ? apply(after, due) : after;
}

/**
 * A failed stop ends with the boot in which it failed. The service is treated as stopping again, so it is released only
 * by its owner's report or by another stop. An unmanaged service must not be stopped, so it needs the report.
 */
function afterFailedStop(
  { state, owner, frozen }: ServiceEntry,
  reports: ReturnType<typeof reportOf>,
  { members }: MergeInput,
  base: Ledger,
): readonly ServiceEvent[] {
  if (state !== 'failed' || !members.some((one) => one.id === owner && hasBooted(one, base))) return [];
  // A repaired record may lack the earlier boot ID, and then proves no reboot.
  if (nodeRecord(base, owner).incarnation === undefined) return [];
  const isReported = reports.some((report) => report.node === owner && report.state === 'stopped');
  return isReported || !(frozen || inMaintenance(base)) ? [{ type: 'owner-booted', node: owner }] : [];
}

function isStopped(event: ServiceEvent, node: NodeId): boolean {
  return event.type === 'reported' && event.node === node && event.state === 'stopped';
}

/** A node that left or was fenced runs nothing. At startup, it must be confirmed down or have a kept departure. */
function isProven(id: NodeId, record: NodeRecord, input: Merge, context: MergeContext): boolean {
  if (input.departed.includes(id)) return true;
  if (input.startUp) return context.confirmedDown.has(id);
  return record.standing === 'fenced' || record.standing === 'left';
}

/** Cached, because a merge looks up every service. */
const reportIndexes = new WeakMap<object, ReadonlyMap<string, Acceptance['services']>>();

function reportOf(
  { member, services }: Acceptance,
  service: string,
  entry: ServiceEntry,
): readonly { readonly node: NodeId; readonly state: 'stopped' | 'running' | 'may-run' }[] {
  const index = reportIndexes.getOrInsertComputed(services, () =>
    Map.groupBy(services, (one) => one.service),
  );
  const report = index.get(service)?.[0];
  if (report !== undefined) return [{ node: member.id, state: report.state }];
  // If the record assigns the service to a node that does not report it at all, nothing is proven.
  return mayRunOn(entry).includes(member.id) ? [{ node: member.id, state: 'may-run' }] : [];
}
