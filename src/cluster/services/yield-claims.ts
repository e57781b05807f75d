/** Predicts which nodes the important services will need, so that placement keeps the services that yield off them. */
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import type { NodeId } from '#src/membership/types.ts';
import { colocated, frozenAbove, waitsForFailed } from '#src/resources/rules/dependents.ts';
import { awayFrom } from '#src/resources/rules/home.ts';
import { awaited, type NodeRank, type Surroundings } from '#src/resources/rules/placement.ts';
import type { Objection } from '#src/resources/rules/relations.ts';
import type { ServiceIndex } from '#src/resources/rules/service-index.ts';
import { mayBeOn, wantsStart } from '#src/resources/rules/service-record.ts';
import { displacedBy } from '#src/resources/rules/yielding.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface YieldAttempt {
  readonly withGroup?: boolean;
  readonly live?: boolean;
  /** Other services yield even on a node on which the service has failed. */
  readonly evenAfterFailure?: true;
}

export interface YieldClaimsDeps {
  readonly index: () => ServiceIndex;
  readonly nodeName: (node: NodeId) => string;
  readonly ranks: (service: string, options?: YieldAttempt) => readonly NodeRank[];
  readonly clearsSoon: (service: ServiceConfig, objection: Objection) => boolean;
}

type Claimed = Pick<Surroundings, 'objections' | 'displaces' | 'isTaken'>;

export interface YieldClaims {
  /** Whether the service could start on the node without an operator, now or after a delay. */
  isProspect(service: ServiceConfig, rank: NodeRank): boolean;
  /** How `yields_to` affects the service on each node, beyond the objections of relations.ts. */
  around(service: ServiceConfig, attempt: YieldAttempt): (node: NodeId) => Claimed;
}

const UNCLAIMED: Claimed = { objections: [] };

export function createYieldClaims({ index, nodeName, ranks, clearsSoon }: YieldClaimsDeps): YieldClaims {
  /** The services whose prospect is being computed, because the groups of two services may yield to each other. */
  const asking = new Set<string>();

  function isProspect(service: ServiceConfig, { objections: found }: NodeRank): boolean {
    return found.every((one) => one.kind === 'failed' || clearsSoon(service, one));
  }

  /** The node to which a running guest is about to return after a standby, or 0. */
  function imminentReturn(service: ServiceConfig, entry: ServiceEntry): NodeId {
    const home = awayFrom(entry);
    if (home === undefined || entry.notTo?.some(({ node }) => node === home)) return 0;
    asking.add(service.id);
    const isReady = colocated(index(), service).every(({ id }) => {
      const { owner, frozen, evacuation } = index().entry(id) ?? {};
      const found = ranks(id, { withGroup: true, live: true }).find(({ node }) => node === home);
      return owner === 0 || (!frozen && evacuation === undefined && (found?.eligible || found?.passing));
    });
    asking.delete(service.id);
    return isReady ? home : 0;
  }

  /** The node on which an important service will probably start, or to which it will return, or 0. */
  function prospectOf(id: string): NodeId {
    const [service, entry] = [index().find(id), index().entry(id)];
    if (service === undefined || entry === undefined || asking.has(id)) return 0;
    if (entry.state === 'started') return imminentReturn(service, entry);
    const isStopping = entry.state === 'stopping' || entry.state === 'recovering';
    const movesOn =
      isStopping && !entry.frozen && (entry.after === 'relocate' || entry.after === 'next-node');
    const isStuck = waitsForFailed(index(), id) || frozenAbove(index(), id) !== undefined;
    if (!wantsStart(entry) && (!movesOn || isStuck)) return 0;
    asking.add(id);
    const all = ranks(id);
    const found = awaited(all) === undefined ? all.filter((one) => isProspect(service, one)) : [awaited(all)];
    asking.delete(id);
    const followed = colocated(index(), service).map((one) =>
      one === service ? 0 : index().entry(one.id)?.owner,
    );
    return (found.find((one) => followed.includes(one?.node)) ?? found[0])?.node ?? 0;
  }

  function around(
    service: ServiceConfig,
    { live, withGroup, evenAfterFailure }: YieldAttempt,
  ): (node: NodeId) => Claimed {
    const entry = index().entry(service.id);
    if (index().important.length === 0 || service.only !== undefined || entry === undefined)
      return () => UNCLAIMED;
    const group = colocated(index(), service);
    const moving = withGroup === true ? [service, ...index().together(service)] : [service];
    const above = (services: readonly ServiceConfig[]): readonly string[] => [
      ...new Set(services.flatMap((one) => withInherited(index().services, one).yieldsTo)),
    ];
    const prospects = new Map(above(group).map((id) => [id, prospectOf(id)]));
    const isOn = (id: string, node: NodeId): boolean => mayBeOn(index().entry(id), node);
    const failures = entry.state !== 'started' ? entry.failedOn : live === true ? (entry.notTo ?? []) : [];
    return (node) => {
      const found: Objection[] = [];
      for (const id of entry.owner === node ? [] : above([service]))
        if (prospects.get(id) === node && !isOn(id, node))
          found.push({
            kind: 'yields',
            message: `yields to ${id}, which is waiting to start here`,
            passing: false,
          });
      const [spared] = entry.owner === node ? [] : displacedBy(index(), moving, node);
      const failure = failures.findLast((one) => one.node === node);
      if (spared !== undefined && failure !== undefined && !failure.worthATry && !evenAfterFailure) {
        const summary = `${spared.id} does not yield again after a failed attempt`;
        const retry = picket(entry.owner === 0 ? 'enable' : 'move', service.id, nodeName(node));
        found.push({ kind: 'apart', message: `${summary} (${commandLine(retry)})`, summary, passing: false });
      }
      return {
        objections: found,
        displaces: displacedBy(index(), group, node).map(({ id }) => id),
        isTaken: [...prospects].some(([id, prospect]) => prospect === node || isOn(id, node)),
      };
    };
  }

  return { isProspect, around };
}
