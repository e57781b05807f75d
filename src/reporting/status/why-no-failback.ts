/** Explains why a running service stays on its node although it belongs on another one, after a standby or by its failover domain. */

import type { Explanation } from '#src/api/types/shared-status.ts';
import { standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { fitnessOf } from '#src/cluster/ledger/fitness-records.ts';
import { healthRecord } from '#src/cluster/ledger/health-records.ts';
import { networksOf } from '#src/cluster/ledger/network-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { cancelReturns } from '#src/conditions/reported-remedies.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { FailoverDomain, ServiceConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { canceledMove, canceledStop } from '#src/resources/rules/canceled-move.ts';
import { keepsGroupAway } from '#src/resources/rules/dependents.ts';
import { abandonedReturn } from '#src/resources/rules/home.ts';
import { downtimeText, type MoveEffects, moveEffects } from '#src/resources/rules/move-effects.ts';
import { preferenceOf } from '#src/resources/rules/placement.ts';
import { createServiceIndex } from '#src/resources/rules/service-index.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { homeOf } from './returns.ts';
import type { WhyInput } from './why-node.ts';
import { backFromStandby } from './why-restricted.ts';

interface NotHome {
  readonly because: readonly string[];
  readonly next: readonly Advice[];
}

const AT_HOME: NotHome = { because: [], next: [] };

/** Undefined unless a standby has moved the guest and it has yet to return. */
export function whyNotReturned(
  service: ServiceConfig,
  entry: ServiceEntry,
  { config, ledger, live }: WhyInput,
  explained: Explanation | undefined,
): NotHome | undefined {
  const home = homeOf(entry, config.nodes);
  if (home === undefined || !live(service)) return undefined;
  const { id, name } = home;
  const standby = standbyDirective(ledger, id);
  if (standby !== undefined)
    return {
      because: [`it migrates back when the standby of ${name} ends, unless that would stop another service`],
      next: [backFromStandby(name, standby)],
    };
  const cancel = cancelReturns(name);
  if (abandonedReturn(entry) !== undefined)
    return {
      because: [`Picket has stopped trying to migrate it back to ${name}`],
      next: [
        advise`to retry${downtimeText(', which', effectsOfMove({ config, ledger }, service.id, 'migrate', id))}, run: ${picket('migrate', service.id, name)}`,
        cancel,
      ],
    };
  const rank = explained?.nodes.find((one) => one.node === name);
  const cause = rank?.eligible === false ? `: ${summariesOf(rank).join('; ')}` : '';
  return { because: [`it is waiting to migrate back to ${name}${cause}`], next: [cancel] };
}

export function whyNotOnPreferredNode(
  service: ServiceConfig,
  entry: ServiceEntry,
  { config, ledger, live }: WhyInput,
  explained: Explanation | undefined,
): NotHome {
  const domain = config.domains.find(({ name }) => name === service.domain);
  const home = domain && preferred(domain, entry.owner);
  const node = config.nodes.find(({ id }) => id === home);
  // A frozen service never moves, regardless of its domain.
  if (domain === undefined || node === undefined || entry.frozen) return AT_HOME;
  const { name } = node;
  const prefers = `its failover domain prefers ${name}`;
  const { standing, since, incarnation } = nodeRecord(ledger, node.id);
  if (standing !== 'member')
    return {
      because: [`${prefers}, which is not a member`],
      next: [advise`for details on ${name}, run: ${picket('why', name)}`],
    };
  const rank = explained?.nodes.find((one) => one.node === name);
  if (rank?.eligible === false) {
    const standby = standbyDirective(ledger, node.id);
    const because = `${prefers}, which cannot run it: ${summariesOf(rank).join('; ')}`;
    return { because: [because], next: standby === undefined ? [] : [backFromStandby(name, standby)] };
  }
  const isLive = live(service);
  const yielder = config.services.find(
    (one) => one.yieldsTo?.includes(service.id) && serviceEntry(ledger, one.id)?.owner === node.id,
  );
  const index = {
    find: (id: string) => config.services.find((one) => one.id === id),
    entry: (id: string) => serviceEntry(ledger, id),
  };
  const [heldBack] = config.services
    .filter((one) => one !== service && one.keepTogether === service.keepTogether)
    .flatMap((one) => keepsGroupAway(index, one, node.id, since) ?? []);
  const group = config.services.filter(
    (one) => one === service || (one.keepTogether !== undefined && one.keepTogether === service.keepTogether),
  );
  const stays =
    whyNoFailback(service, domain, entry, since, isLive) ??
    heldBack ??
    (yielder && `${yielder.id} runs there, and does not yield for a failback`);
  if (stays === undefined) {
    const fitness = fitnessOf(ledger, node.id, incarnation?.boot);
    const guests = new Set([...guestsOf(config).values()].map((guest) => guest.service));
    const fault = group
      .flatMap(({ id }) => (guests.has(id) ? (fitness[id] ?? []) : []))
      .find(({ prevents, unknown }) => prevents === 'start' && !unknown);
    if (fault !== undefined)
      return { because: [`${prefers}, which has failed the guest checks: ${fault.cause}`], next: [] };
    const networks = networksOf(healthRecord(ledger, node.id), incarnation?.boot, service.id);
    const unstable = networks.find(({ state, isPending }) => state !== 'up' || isPending);
    const when = unstable === undefined ? '' : ` once the uplink of ${unstable.name} is stable there`;
    return { because: [`${prefers}, so it will fail back automatically${when}`], next: [] };
  }
  const verb = isLive ? 'migrate' : 'relocate';
  const effects = effectsOfMove({ config, ledger }, service.id, verb, node.id);
  const how = isLive
    ? downtimeText(' live, which', effects) || ' without downtime'
    : `, which restarts it${downtimeText(' and', effects)}`;
  const move = advise`to move it back${how}, run: ${picket(verb, service.id, name)}`;
  return { because: [`${prefers}, but ${stays}`], next: [move] };
}

/** The effects of a suggested move on other services, according to the ledger. */
function effectsOfMove(
  { config, ledger }: Pick<WhyInput, 'config' | 'ledger'>,
  id: string,
  verb: 'migrate' | 'relocate',
  target: number,
): MoveEffects {
  const index = createServiceIndex(
    config.services,
    (one) => serviceEntry(ledger, one.id) ?? newEntry(one, 0),
  );
  return moveEffects(index, [id], verb, target);
}

/** The short form of a node's reasons. */
export function summariesOf({ summaries, reasons }: Explanation['nodes'][number]): readonly string[] {
  return summaries ?? reasons;
}

/** The most preferred node of the domain, if it ranks above the owner. */
function preferred(domain: FailoverDomain, owner: number): number | undefined {
  const here = preferenceOf(owner, domain);
  const better = domain.members.filter(({ node }) => preferenceOf(node, domain) < here);
  return better.toSorted((a, b) => preferenceOf(a.node, domain) - preferenceOf(b.node, domain))[0]?.node;
}

function whyNoFailback(
  service: ServiceConfig,
  domain: FailoverDomain,
  entry: ServiceEntry,
  memberSince: number,
  isLive: boolean,
): string | undefined {
  if (domain.nofailback) return 'the domain has nofailback set';
  if (service.autoFailback === 'off') return 'auto_failback is off';
  if (entry.targetBy === 'operator' && memberSince <= entry.since)
    return canceledMove(entry) === undefined
      ? 'an operator moved it to its current node'
      : (canceledStop(entry) ?? 'an operator canceled its migration');
  return service.autoFailback === 'live' && !isLive
    ? 'auto_failback="live" only moves services that can be live-migrated'
    : undefined;
}
