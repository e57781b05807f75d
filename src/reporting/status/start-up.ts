/** Why a node has no view yet: the nodes that it is waiting for, and how the wait ends. */
import type { Millis } from '#src/base/ports.ts';
import { fencesBetween, loopLimit } from '#src/cluster/fencing/fence-loop.ts';
import { observationsOf, repairOwnLinks } from '#src/cluster/fencing/observations.ts';
import {
  manualConfirmation,
  type Observation,
  signOfLife,
  signOfPower,
} from '#src/cluster/fencing/signs-of-life.ts';
import { type UnstoredInput, unstored } from '#src/cluster/health/unstored.ts';
import { wasShutDownWithCluster } from '#src/cluster/ledger/shutdown-record.ts';
import { mayFenceWithoutView } from '#src/cluster/ledger/votes.ts';
import { type Advice, advise, joined } from '#src/conditions/advise.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { listed } from '#src/conditions/format.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { resetHung } from '#src/conditions/remedies.ts';
import { takeOver } from '#src/conditions/reported-remedies.ts';
import type { Condition, Ending } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { ProposalDecision } from '#src/membership/proposal-policy.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

export interface StartUpInput extends Omit<Observation, 'config'> {
  readonly config: ClusterConfig;
  readonly self: NodeId;
  /** The boot ID of this host. */
  readonly boot?: string;
  /** Wall clock. */
  readonly now: Millis;
  /** The active view. */
  readonly view: View | undefined;
  readonly ledger: Ledger;
  readonly peers: readonly PeerView[];
  /** Why this node cannot write its ledger. */
  readonly unstored?: string | undefined;
  /** When the last view of this daemon ended, wall-clock ms. */
  readonly viewEnded?: Millis | undefined;
  readonly warnings?: readonly Condition[];
  /** Why there is no view yet; `since` in wall-clock ms. */
  readonly startUp: {
    readonly decision: ProposalDecision;
    readonly since: Millis;
  };
}

/** Joining normally takes a few seconds. */
const USUAL_MS: Millis = 10_000;

export function startUpWaits(input: StartUpInput): readonly Condition[] {
  const { view, startUp, now } = input;
  if (view !== undefined) return [];
  const { decision, since } = startUp;
  if (decision.kind === 'join') {
    return [joinWait(decision.holders, input)];
  }
  if (decision.kind !== 'start-up') {
    return agreementWaits(input, input.viewEnded ?? since);
  }
  if (decision.decision.kind === 'form') return [];
  const { missing } = decision.decision;
  const facts = {
    nodes: listOf(missing, input),
    alive: listOf(
      missing.filter((id) => signOfLife(id, input) !== undefined),
      input,
    ),
    signs: [...signsOf(missing, input), ...blockedPorts(input)],
    since,
  };
  if (decision.decision.kind === 'wait-initdead') {
    const until = Math.max(since + decision.decision.timeout, now);
    // The power state of the missing nodes is unknown until initdead expires, so no confirmation is offered yet.
    const unpowered = missing.filter((id) => signOfPower(id, input) === undefined);
    const confirmation =
      unpowered.length === 0
        ? ''
        : `the wait expires and an operator confirms that ${listed(listOf(unpowered, input))} ${unpowered.length === 1 ? 'is' : 'are'} powered off`;
    const { alone, needsVote } = decision.decision;
    const after = alone
      ? 'the wait expires and this node continues alone'
      : needsVote
        ? afterVote(missing, input)
        : confirmation;
    const ends = [joined([untilJoined(missing, input), advise`${after}`], '; or ')];
    // The deadline is omitted if nothing happens when it expires.
    return [condition('view.missing-nodes', { ...facts, until: after === '' ? null : until, ends })];
  }
  const down = joined(
    missing.map((id) => manualConfirmation(id, input)),
    '; ',
  );
  const ends = [untilJoined(missing, input), down, ...missing.flatMap((id) => ifHung(id, input))];
  return [condition('view.missing-nodes', { ...facts, ends })];
}

/** The remedy for a node that has power but cannot join. It cannot be confirmed down as long as it has power. */
function ifHung(id: NodeId, input: StartUpInput): readonly Ending[] {
  const node = input.config.nodes.find((one) => one.id === id);
  if (node === undefined) return [];
  const mayFence = mayFenceWithoutView(input.config) && deviceMethods(node).length > 0;
  const sign = signOfLife(id, input);
  if (sign !== undefined) return sign.isUnwritable && mayFence ? [takeOver(node.name)] : [];
  if (signOfPower(id, input) === undefined || input.booting?.has(id) === true) return [];
  if (mayFence) return [resetHung(node.name)];
  const powerOff = advise`if ${node.name} is hung, reset it or disconnect it from power, and then follow the advice in the status`;
  return [{ ...powerOff, manual: true }];
}

/** Several nodes that do not respond to ping are described in one sentence. */
function signsOf(missing: readonly NodeId[], input: StartUpInput): readonly string[] {
  const withoutPings = { ...input, silent: new Set<NodeId>() };
  const silent = missing.filter(
    (id) => observationsOf(id, input).length > observationsOf(id, withoutPings).length,
  );
  if (missing.length === 1) return missing.flatMap((id) => observationsOf(id, input));
  const names = listed(listOf(silent, input));
  const ping =
    silent.length === 1
      ? `${names} does not respond to ping: it has lost power, has crashed, or is still running but unreachable`
      : `${names} do not respond to ping: they have lost power, have crashed, or are still running but unreachable`;
  const others = new Set(missing.flatMap((id) => observationsOf(id, withoutPings)));
  return [...(silent.length === 0 ? [] : [ping]), ...others];
}

function blockedPorts({ warnings = [] }: StartUpInput): readonly string[] {
  return warnings.flatMap((one) => (hasCode(one, 'link.tcp-blocked') ? (one.cause ?? []) : []));
}

/** What a node does with the witness's vote. See keptDepartures in merge-view.ts. */
function afterVote(missing: readonly NodeId[], input: StartUpInput): string {
  const { ledger, self, boot, config } = input;
  const names = listOf(missing, input).join(', ');
  const isSameBoot = nodeRecord(ledger, self).incarnation?.boot === boot;
  const haveLeft = missing.every((id) => nodeRecord(ledger, id).standing === 'left');
  const isRefusing = ({ id, refusedFor = Infinity }: PeerView): boolean =>
    missing.includes(id) && refusedFor < config.heartbeat.deadtime;
  if (isSameBoot && !haveLeft && input.peers.some(isRefusing))
    return `the wait expires and the witness grants its vote (the guests on ${names} keep running, unless a service waits for its fence)`;
  return config.nodes.length === 2 &&
    haveLeft &&
    (isSameBoot || !missing.some((id) => wasShutDownWithCluster(ledger, id)))
    ? `the wait expires and the witness grants its vote (${names} is fenced unless the witness confirms that it has not rejoined)`
    : `the wait expires and this node fences ${names}, if the witness grants its vote`;
}

/** How the wait for missing nodes ends. A node that is alive but cannot join does so once the cause is removed. */
function untilJoined(missing: readonly NodeId[], input: StartUpInput): Advice {
  const reasons = missing.map((id) => signOfPower(id, input)?.wayOut ?? advise``);
  const unexplained = missing.filter((_, index) => reasons[index]?.text === '');
  const isUnreachable = (id: NodeId): boolean =>
    input.silent?.has(id) === true && input.booting?.has(id) !== true;
  const [join, it, its] = unexplained.length === 1 ? ['joins', 'it', 'its'] : ['join', 'them', 'their'];
  const how = unexplained.some(isUnreachable)
    ? ` (power ${it} on, or check ${its} cables and the switch)`
    : '';
  const others =
    unexplained.length === 0 ? advise`` : advise`${listed(listOf(unexplained, input))} ${join}${how}`;
  return joined([repairOwnLinks(input), ...reasons, others], '; ');
}

function joinWait(holders: readonly NodeId[], input: StartUpInput): Condition {
  const { self, startUp, config, ledger, now } = input;
  const nodes = listOf(holders, input);
  const since = input.viewEnded ?? startUp.since;
  const counts = holders.map((id) => fencesBetween(ledger, self, id, now).length);
  const known = Math.max(0, ...counts);
  const limit = loopLimit(config);
  if (limit === 0 || known < limit)
    return condition('view.joining', {
      nodes,
      since,
      isSlow: now - since >= USUAL_MS,
      port: config.heartbeat.port,
    });
  // Only the other nodes have a record of this node's latest fence, so only they can determine if it exceeded the
  // limit.
  return condition('fence.loop-suspected', {
    node: nameOfNode(config.nodes, self),
    nodes,
    count: known,
    limit,
    since,
  });
}

function listOf(ids: readonly NodeId[], { config }: Pick<StartUpInput, 'config'>): readonly string[] {
  return ids.map((id) => nameOfNode(config.nodes, id));
}

/** The waits while no view is active. */
function agreementWaits(input: UnstoredInput, since: Millis): readonly Condition[] {
  const full = unstored(input);
  if (full.length === 0) return [condition('view.agreeing', { since })];
  return full.map(([node, cause]) => condition('view.write-failed', { node, cause, since }));
}
