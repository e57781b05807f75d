/** Ranks the nodes for one service and gives the reasons, for the coordinator and for operators. */
import type { Millis } from '#src/base/ports.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { FailoverDomain, ServiceConfig } from '#src/config/model.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import {
  diskConflict,
  type FailureStanding,
  failureReason,
  failureStanding,
  type Way,
} from './failed-starts.ts';
import type { Objection, Obstacle } from './relations.ts';

export interface PlacementNode {
  readonly id: number;
  readonly name: string;
  /** Whether the node is a member of the current view. */
  readonly member: boolean;
  /** Whether the node left the cluster cleanly, so that its host may still be running. */
  readonly hasLeft?: boolean;
  /** Why the node cannot run the service now, such as a pending fence or a missing agent. */
  readonly notReady?: string | undefined;
  /** Whether the reason in `notReady` is the node's standby. */
  readonly standby?: boolean;
  /** Whether `notReady` will soon clear automatically. */
  readonly passing?: boolean;
  /** Sum of the weights of the services that the node owns or starts. */
  readonly load: number;
  /** The number of these services. Defaults to `load`. */
  readonly services?: number;
}

/** How other services and the node's health affect the placement on one node (relations.ts). */
export interface Surroundings {
  readonly objections: readonly Objection[];
  /** The number of services on the node that this one prefers to avoid. */
  readonly company: number;
  /** Number of waiting services of its `keep_together` group that could not follow it to the node. */
  readonly strands: number;
  /** Whether the node lacks the memory for the waiting services that must run with this one. */
  readonly isCrowded?: boolean;
  /** The services that would have to yield the node to this one, or to those that must run with it. */
  readonly displaces?: readonly string[];
  /** Whether a service that must run with this one could not follow it, because it yields there. */
  readonly isTaken?: boolean;
  /** Why clients could not reach the service on the node, or which inherited health check fails there. */
  readonly cutOff?: string | undefined;
  /** Whether the node's checks predict that the start would fail. They can be wrong, so the node stays eligible. */
  readonly isUnfit?: boolean;
}

export interface PlacementInput {
  readonly service: ServiceConfig;
  /** All configured nodes. */
  readonly nodes: readonly PlacementNode[];
  readonly domains: readonly FailoverDomain[];
  readonly entry: ServiceEntry;
  /** Wall-clock ms. */
  readonly now: Millis;
  /** The node to leave if any other is eligible, for a relocation without a target. */
  readonly avoid?: number | undefined;
  /** `live` also considers recent failed migrations. Defaults to `start`. */
  readonly way?: Way;
  readonly around?: (node: number) => Surroundings;
}

export interface NodeRank {
  readonly node: number;
  readonly name: string;
  readonly eligible: boolean;
  /** Why the node is not eligible or, if it is, the factors for and against it. */
  readonly reasons: readonly string[];
  /** Empty for an eligible node. */
  readonly objections: readonly Objection[];
  /** Whether the node's standby is the only objection. */
  readonly keptByStandby: boolean;
  /** Lower is better. This is the domain priority, 0 in an unordered domain, or OUTSIDE_DOMAIN. */
  readonly preference: number;
  /** Whether the node is the service's target, set by an operator or by failback. */
  readonly asked: boolean;
  /** The service failed here within the failure timeout. */
  readonly lastResort: boolean;
  /** See Surroundings. */
  readonly displaces: readonly string[];
  /** The rule behind the first objection; undefined for an eligible node. */
  readonly obstacle: Obstacle | undefined;
  /** Whether all objections will soon clear automatically. */
  readonly passing: boolean;
  /** When the node may be retried, in wall-clock ms, if a failure there is the only objection. */
  readonly retryAt: Millis | undefined;
  /** One value for each of CRITERIA, compared from left to right. Lower is better. */
  readonly score: readonly number[];
}

/** The meaning of each value in a score. See {@link rank}. */
export const CRITERIA = [
  ...(['able', 'asked', 'failed', 'left', 'fit', 'network', 'group', 'yield', 'place'] as const),
  ...(['company', 'owner', 'last', 'load', 'id'] as const),
] as const;

/** Preference of nodes outside the failover domain: worse than every priority (1 .. 100). */
export const OUTSIDE_DOMAIN = 1000;

/**
 * Ranks all nodes, best first and ineligible last. Eligible nodes are compared by these criteria, in order: the
 * service's target, no recent failure, not the node to leave, no failed guest check, a working network, room for the whole `keep_together`
 * group, no service that must yield, priority in the failover domain, no other services (exclusive="2"), the current owner, the last owner after
 * `enable`, the lowest load and the lowest id. The members of an unrestricted domain precede all other nodes.
 */
export function rank(input: PlacementInput): readonly NodeRank[] {
  const domain = input.domains.find((candidate) => candidate.name === input.service.domain);
  return input.nodes.map((node) => judge(node, domain, input)).sort(compare);
}

/** Returns the best node, or 0 if none is eligible. */
export function best(ranks: readonly NodeRank[]): number {
  const first = ranks[0];
  return first?.eligible === true ? first.node : 0;
}

/**
 * Returns a node that is worth waiting for, because it will soon become eligible, and it is the service's target, no
 * service must yield there, or the failover domain prefers it over all eligible nodes.
 * Returns undefined if there is no such node or no eligible node.
 */
export function awaited(ranks: readonly NodeRank[]): NodeRank | undefined {
  const [first] = ranks;
  if (first?.eligible !== true || first.asked) return undefined;
  return ranks.find(({ passing, asked, preference, lastResort, objections, displaces }) => {
    // Memory is released by a shutdown or a migration, which can take minutes.
    if (objections.some(({ kind }) => kind === 'memory')) return false;
    const spares = Math.sign(first.displaces.length) - Math.sign(displaces.length);
    return passing && (asked || (!lastResort && (spares || first.preference - preference) > 0));
  });
}

/** The reasons in their short form, without commands. */
export function summaries({ eligible, reasons, objections }: NodeRank): readonly string[] {
  return eligible ? reasons : objections.map(({ message, summary }) => summary ?? message);
}

/** One line for each node, in the order of the ranking. */
export function explain(ranks: readonly NodeRank[]): string[] {
  return ranks.map(({ name, eligible, reasons }) => {
    const message = eligible ? ['eligible', ...reasons].join(', ') : `not eligible: ${reasons.join('; ')}`;
    return `${name}: ${message}`;
  });
}

/** Like `explain`, but as one text that groups the nodes with the same reasons. */
export function explainTogether(ranks: readonly NodeRank[]): string {
  // Starts that failed for the same reason a few seconds apart are grouped, although their times differ.
  const same = Map.groupBy(ranks, ({ eligible, reasons, objections }) =>
    (eligible ? reasons : objections.map(({ message, identity }) => identity ?? message)).join('\n'),
  );
  return [...same.values()]
    .flatMap((alike) => {
      const name = alike.map((rank) => rank.name).join(', ');
      return explain(alike.slice(0, 1).map((rank) => ({ ...rank, name })));
    })
    .join('; ');
}

const NONE: readonly Objection[] = [];
export const ALONE: Surroundings = { objections: [], company: 0, strands: 0 };

/** Rates one node. `reasons` is computed on demand, because most rankings are never shown to an operator. */
function judge(node: PlacementNode, domain: FailoverDomain | undefined, input: PlacementInput): NodeRank {
  const { entry, now } = input;
  const preference = preferenceOf(node.id, domain);
  const failure = failureStanding(entry, node.id, now, input.way);
  const lastResort = failure?.recent === true;
  const confined = diskObjections(node, input);
  const own = ownObjections(node, input, domain, failure).concat(confined);
  // Further objections are irrelevant if the node is not a member or the instance belongs to another node.
  const isOut = own.some(({ kind }) => kind === 'only' || kind === 'member');
  const around = isOut || input.around === undefined ? ALONE : input.around(node.id);
  const against = own.length === 0 ? around.objections : [...own, ...around.objections];
  const eligible = against.length === 0;
  const { displaces = [] } = around;
  return {
    node: node.id,
    name: node.name,
    eligible,
    get reasons() {
      return eligible
        ? remarks(node, input, { domain, failure, around })
        : against.map(({ message }) => message);
    },
    objections: against,
    keptByStandby: node.standby === true && against.length === 1 && against[0]?.kind !== 'only',
    preference,
    asked: entry.target === node.id,
    lastResort,
    displaces,
    obstacle: against[0]?.kind,
    passing: !eligible && against.every(({ passing }) => passing),
    retryAt: against.length === 1 && against[0]?.kind === 'failed' ? failure?.retryAt : undefined,
    score: [
      eligible ? 0 : 1,
      entry.target === node.id ? 0 : 1,
      lastResort ? 1 : 0,
      input.avoid === node.id ? 1 : 0,
      Number(around.isUnfit === true),
      around.cutOff === undefined ? 0 : 1,
      around.strands + Number(around.isCrowded === true),
      Number(displaces.length > 0) + Number(around.isTaken === true),
      preference,
      Math.min(around.company, 1),
      entry.owner === node.id ? 0 : 1,
      entry.cause?.command === 'enable' && entry.lastOwner === node.id ? 0 : 1,
      node.load,
      node.id,
    ],
  };
}

interface Circumstances {
  readonly domain: FailoverDomain | undefined;
  readonly failure: FailureStanding | undefined;
  readonly around: Surroundings;
}

/** Describes the factors for and against an eligible node. */
function remarks(
  node: PlacementNode,
  { entry, avoid, now }: PlacementInput,
  { domain, failure, around }: Circumstances,
): readonly string[] {
  const texts = [
    entry.target === node.id && entry.targetBy === 'operator' ? 'requested by an operator' : '',
    failure?.recent === true ? `last resort: ${failureText(failure, now)}` : '',
    avoid === node.id ? 'source of the relocation' : '',
    around.isUnfit === true ? 'failed the guest checks' : '',
    around.cutOff ?? '',
    around.company === 0 ? '' : 'runs other services',
    around.strands === 0 ? '' : `cannot run ${around.strands} of its keep_together group`,
    around.isCrowded === true ? 'not enough memory for the services that must run with it' : '',
    around.displaces?.length ? `${around.displaces.join(', ')} must yield first` : '',
    around.isTaken === true ? 'a service that must run with it yields there' : '',
    domain === undefined ? '' : domainText(domain, preferenceOf(node.id, domain)),
    entry.owner === node.id ? 'current owner' : '',
    loadText(node),
  ];
  return texts.filter((remark) => remark !== '');
}

/** Returns the objections that arise from the node's state, the failover domain and earlier failures. */
function ownObjections(
  node: PlacementNode,
  { service, now }: PlacementInput,
  domain: FailoverDomain | undefined,
  failure: FailureStanding | undefined,
): readonly Objection[] {
  const isOutside = domain?.restricted === true && preferenceOf(node.id, domain) === OUTSIDE_DOMAIN;
  const isReady = node.member && node.notReady === undefined;
  const isUnlisted = service.nodes?.includes(node.name) === false;
  if (isReady && !isOutside && !isUnlisted && service.only === undefined && failure === undefined)
    return NONE;
  if (service.only !== undefined && service.only !== node.id)
    return [{ kind: 'only', message: 'this instance belongs to another node', passing: false }];
  const found: Objection[] = [];
  if (!isReady) {
    const summary = node.notReady ?? 'not a member';
    const message =
      node.standby === true ? `${summary} (${commandLine(picket('online', node.name))})` : summary;
    found.push({
      kind: node.member ? 'ready' : 'member',
      message,
      summary,
      passing: node.member && node.passing === true,
    });
  }
  if (isOutside)
    found.push({
      kind: 'domain',
      message: `not in restricted failover domain ${domain.name}`,
      passing: false,
    });
  else if (isUnlisted)
    found.push({
      kind: 'domain',
      message: `not among the service's nodes (${service.nodes?.join(', ')})`,
      passing: false,
    });
  if (failure !== undefined && now < failure.retryAt) {
    const message = failureText(failure, now);
    const summary = failureText(failure, now, failure.why);
    found.push({ kind: 'failed', message, summary, identity: failureReason(failure), passing: false });
  }
  return found;
}

/** See `diskConflict`. The restriction ends if that node is fenced, because its locks and their holders are then gone. */
function diskObjections(
  node: PlacementNode,
  { service, entry, nodes }: PlacementInput,
): readonly Objection[] {
  const conflict = entry.state === 'started' ? undefined : diskConflict(entry);
  if (conflict === undefined || conflict.node === node.id) return NONE;
  const there = nodes.find(({ id, member, hasLeft }) => id === conflict.node && (member || hasLeft));
  if (there === undefined) return NONE;
  const summary = `not tried, because a disk was in use during the start on ${there.name}`;
  const override = commandLine(picket('enable', service.id, node.name));
  const message = `${summary} (once you have verified that the disk is free: ${override})`;
  return [{ kind: 'disk', message, summary, passing: false }];
}

function failureText(failure: FailureStanding, now: Millis, reason = failureReason(failure)): string {
  return `failed here ${ago(now - failure.at)} ago: ${reason}`;
}

function loadText({ load, services = load }: PlacementNode): string {
  const count = `${services} ${services === 1 ? 'service' : 'services'}`;
  return load === services ? count : `${count}, load ${load}`;
}

/** See NodeRank.preference. */
export function preferenceOf(node: number, domain: FailoverDomain | undefined): number {
  if (domain === undefined) return 0;
  const member = domain.members.find((candidate) => candidate.node === node);
  if (member === undefined) return OUTSIDE_DOMAIN;
  return domain.ordered ? member.priority : 0;
}

function domainText(domain: FailoverDomain, preference: number): string {
  if (preference === OUTSIDE_DOMAIN) return `outside failover domain ${domain.name}`;
  return domain.ordered
    ? `priority ${preference} in failover domain ${domain.name}`
    : `in failover domain ${domain.name}`;
}

function compare(a: NodeRank, b: NodeRank): number {
  for (let index = 0; index < a.score.length; index += 1) {
    const difference = (a.score[index] ?? 0) - (b.score[index] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

function ago(age: Millis): string {
  const seconds = Math.max(0, Math.round(age / 1000));
  return seconds < 120 ? `${seconds} s` : `${Math.round(seconds / 60)} min`;
}
