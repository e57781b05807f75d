/** Decides whether and when a running service fails back to a preferred node that has joined. */
import type { Millis } from '#src/base/ports.ts';
import type { FailoverDomain, ServiceConfig } from '#src/config/model.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { NodeRank } from './placement.ts';
import { OUTSIDE_DOMAIN, preferenceOf } from './placement.ts';

export interface FailbackInput {
  readonly service: ServiceConfig;
  readonly domains: readonly FailoverDomain[];
  readonly entry: ServiceEntry;
  /** Result of `rank` (placement.ts) for this service. */
  readonly ranks: readonly NodeRank[];
  /** Whether the service can migrate live. */
  readonly live: boolean;
  /** When each current member last joined, in wall-clock ms. */
  readonly memberSince: ReadonlyMap<number, Millis>;
  /** Wall-clock ms. */
  readonly now: Millis;
}

export interface FailbackMove {
  readonly node: number;
  readonly why: string;
}

/**
 * Returns the node to fail back to now, if any. A service only moves to a strictly preferred node in its failover
 * domain that has been a member for failback_delay, and never to balance load. A relocation causes downtime, so
 * auto_failback="live" only moves services that can migrate. The caller must move one service at a time.
 */
export function failbackMove(input: FailbackInput): FailbackMove | undefined {
  const candidate = betterNode(input);
  if (candidate === undefined || input.now < candidate.from) return undefined;
  const { rank } = candidate;
  const where = `${placeInDomain(rank)} in failover domain ${input.service.domain}`;
  return { node: rank.node, why: `failback to ${rank.name} (${where})` };
}

/** Whether a service on `there` would fail back to `here`. */
export function wouldReturn(
  service: ServiceConfig,
  domains: readonly FailoverDomain[],
  here: number,
  there: number,
): boolean {
  const domain = domains.find((candidate) => candidate.name === service.domain);
  if (service.autoFailback === 'off' || domain === undefined || domain.nofailback) return false;
  return preferenceOf(here, domain) < preferenceOf(there, domain);
}

/** Returns when a failback becomes due if nothing changes, in wall-clock ms. The time may be in the past. */
export function nextFailbackAt(input: FailbackInput): Millis | undefined {
  return betterNode(input)?.from;
}

function betterNode(input: FailbackInput): { readonly rank: NodeRank; readonly from: Millis } | undefined {
  const { service, entry } = input;
  const domain = input.domains.find((candidate) => candidate.name === service.domain);
  const wanted = service.autoFailback === 'on' || (service.autoFailback === 'live' && input.live);
  if (!wanted || domain === undefined || domain.nofailback) return undefined;
  if (entry.state !== 'started' || entry.frozen) return undefined;
  if (!couldBeBetter(domain, input)) return undefined;
  const owner = input.ranks.find((rank) => rank.node === entry.owner);
  if (owner === undefined) return undefined;
  // Only the domain preference is compared, because the ranking also reflects an operator's target and recent failures.
  const candidates = input.ranks.filter(
    (rank) =>
      rank.eligible && !rank.lastResort && rank.displaces.length === 0 && rank.preference < owner.preference,
  );
  const ready = candidates.flatMap((rank) => {
    const since = input.memberSince.get(rank.node);
    // If an operator placed the service, it stays until the preferred node joins again.
    const stays = entry.targetBy === 'operator' && (since ?? 0) <= entry.since;
    return since === undefined || stays ? [] : [{ rank, from: since + service.failbackDelay }];
  });
  // Waiting for the best node avoids moving the service twice.
  return ready.sort((a, b) => a.rank.preference - b.rank.preference)[0];
}

/** Whether any member is preferred over the owner, ready or not. This quick check avoids ranking all nodes. */
function couldBeBetter(domain: FailoverDomain, { entry, memberSince }: FailbackInput): boolean {
  const here = preferenceOf(entry.owner, domain);
  return domain.members.some(({ node }) => memberSince.has(node) && preferenceOf(node, domain) < here);
}

function placeInDomain(rank: NodeRank): string {
  return rank.preference === 0 || rank.preference === OUTSIDE_DOMAIN
    ? 'member'
    : `priority ${rank.preference}`;
}
