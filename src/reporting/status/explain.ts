/** `picket explain`: the coordinator's view of where a service can run, why, and what it is waiting for. */

import type { ExplainResult } from '#src/api/types/commands.ts';
import type { Readiness } from '#src/api/types/readiness.ts';
import type { Explanation } from '#src/api/types/shared-status.ts';
import { fitnessOf } from '#src/cluster/ledger/fitness-records.ts';
import { prerequisiteRecordOf } from '#src/cluster/ledger/prerequisite-records.ts';
import type { Actions } from '#src/cluster/reporter/contract.ts';
import { whyOf } from '#src/cluster/services/clean-up.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';
import { advise } from '#src/conditions/advise.ts';
import type { FailoverDomain, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { apartGroups } from '#src/config/services/keep-apart.ts';
import { noSuchService } from '#src/config/services/no-service.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { summaries } from '#src/resources/rules/placement.ts';
import { createServiceIndex } from '#src/resources/rules/service-index.ts';
import { newEntry } from '#src/resources/rules/service-record.ts';
import { outcomeText } from '#src/views/readiness-text.ts';
import type { PartContext } from '../part.ts';

export interface ExplainDeps {
  readonly services: readonly ServiceConfig[];
  readonly placement: (service: string) => Promise<ReturnType<Actions['placement']>>;
  readonly domains: readonly FailoverDomain[];
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly ledger: Ledger;
  readonly readiness?: Readiness | undefined;
}

export async function explain(
  { state, core, rpc, use }: PartContext,
  service: string,
): Promise<ExplainResult> {
  if (!state.isCoordinator) return { explanations: [], ...(await rpc().forward('explain', { service })) };
  const readiness = use('readiness', (part) => part.current());
  return explainService(
    { ...state.config, placement: core.placement, ledger: state.ledger, readiness },
    service,
  );
}

/** `service` is an ID, or a name that is tried as `service:NAME` and then as `vm:NAME`. */
export async function explainService(deps: ExplainDeps, service: string): Promise<ExplainResult> {
  const { services, domains, nodes } = deps;
  const index = createServiceIndex(services, (one) => newEntry(one, 0));
  const nodeName = (node: NodeId): string => nameOfNode(nodes, node);
  const id = service.includes(':') ? service : `service:${service}`;
  const instances = index.instances(id);
  const guest = id === service || instances.length > 0 ? undefined : index.find(`vm:${service}`);
  const only = index.find(id) ?? guest;
  const found = only === undefined ? instances : [only];
  if (found.length === 0) {
    const message = noSuchService(id, index.services);
    return { code: 'NOSERVICE', message, owner: null, explanations: [] };
  }
  const placements = await Promise.all(found.map((one) => deps.placement(one.id)));
  if (placements.includes(undefined))
    return { code: 'AGAIN', message: 'the coordinator changed; try again', owner: null, explanations: [] };
  const explanations = found.map((one, position): Explanation => {
    const { entry, ranks = [], waits = null } = placements[position] ?? {};
    const owner = entry?.owner ?? 0;
    const why = entry === undefined ? advise`` : whyOf(one.id, entry, nodes);
    return {
      service: one.id,
      state: entry?.state ?? 'uninitialized',
      owner: owner === 0 ? null : nodeName(owner),
      why: why.text,
      ...(why.steps.length > 0 && { steps: why.steps }),
      waits,
      ...failoverField(one.id, deps.readiness),
      rules: rulesOf(one, index, domains, nodeName),
      nodes: ranks.map((rank) => {
        const { node, name, eligible, reasons } = rank;
        const findings = eligible && node !== owner ? findingsOn(deps.ledger, node, one.id) : [];
        return {
          node: name,
          eligible,
          owner: node === owner,
          reasons: [...findings, ...reasons],
          summaries: [...findings, ...summaries(rank)],
          ...storageField(deps.ledger, node, one.id),
        };
      }),
    };
  });
  const owners = explanations.flatMap(({ owner }) => owner ?? []);
  const owner = owners.length === 0 ? null : owners.join(', ');
  return { code: 'SUCCESS', message: '', owner, explanations };
}

/** These findings are advisory, so the node remains eligible. */
function findingsOn(ledger: Ledger, node: NodeId, service: string): readonly string[] {
  const findings = fitnessOf(ledger, node, nodeRecord(ledger, node).incarnation?.boot)[service] ?? [];
  return findings.map(
    ({ prevents, cause, unknown }) =>
      `a ${prevents === 'start' ? 'start' : 'live migration'} ${unknown ? 'may' : 'would'} fail (${cause})`,
  );
}

function storageField(ledger: Ledger, node: NodeId, service: string): { readonly storageReady?: boolean } {
  const { standing, incarnation } = nodeRecord(ledger, node);
  const record = prerequisiteRecordOf(ledger, node);
  if (standing !== 'member' || record === undefined || record.boot !== incarnation?.boot) return {};
  return { storageReady: record.services[service]?.start === undefined };
}

function failoverField(id: string, readiness: Readiness | undefined): Pick<Explanation, 'failover'> {
  const outcome = readiness?.nodes.find(({ down }) => down.includes(id));
  if (outcome === undefined) return {};
  const causes = outcome.causes.filter(({ services }) => services.length === 0 || services.includes(id));
  return {
    failover: outcomeText({ ...outcome, down: [id], causes }, causes.map(({ text }) => text).join('; ')),
  };
}

function rulesOf(
  service: ServiceConfig,
  index: ServiceController['index'],
  domains: readonly FailoverDomain[],
  nodeName: (id: NodeId) => string,
): readonly string[] {
  const { needs, yieldsTo } = withInherited(index.services, service);
  const inherited = needs.filter((check) => !service.needs.includes(check));
  const yielders = index.yielders(service.id).map(({ id }) => id);
  const domain = domains.find(({ name }) => name === service.domain);
  const exclusive = {
    0: '',
    1: 'exclusive: runs alone on its node',
    2: 'exclusive="2": prefers an empty node',
  };
  return [
    service.only === undefined ? '' : `the instance of ${service.instanceOf} on ${nodeName(service.only)}`,
    domain === undefined ? '' : domainRule(domain, nodeName),
    service.nodes === undefined ? '' : `runs only on ${service.nodes.join(', ')}`,
    service.depend.length === 0 ? '' : dependRule(service),
    exclusive[service.exclusive],
    ...apartGroups(service).map((group) => `kept apart from the other services in group ${group}`),
    service.keepTogether === undefined
      ? ''
      : `kept together with the other services in group ${service.keepTogether}`,
    service.needs.length === 0 ? '' : `needs ${service.needs.join(', ')}`,
    inherited.length === 0 ? '' : `needs ${inherited.join(', ')} through its dependencies`,
    yieldsTo.length === 0 ? '' : `yields to ${yieldsTo.join(', ')}`,
    yielders.length === 0 ? '' : `takes precedence over ${yielders.join(', ')}`,
    service.priority === 0 ? '' : `priority ${service.priority}`,
    service.weight === 1 ? '' : `weight ${service.weight}`,
  ].filter((rule) => rule !== '');
}

function domainRule(domain: FailoverDomain, nodeName: (id: NodeId) => string): string {
  const members = domain.members
    .toSorted((a, b) => a.priority - b.priority)
    .map(({ node, priority }) => (domain.ordered ? `${nodeName(node)} (${priority})` : nodeName(node)));
  const flags = [domain.restricted ? 'restricted' : '', domain.nofailback ? 'nofailback' : ''];
  return [
    `failover domain ${domain.name}: ${members.join(', ')}`,
    ...flags.filter((flag) => flag !== ''),
  ].join(', ');
}

function dependRule({ depend, dependMode }: ServiceConfig): string {
  const ids = depend.join(', ');
  return dependMode === 'hard' ? `depends on ${ids} on the same node` : `depends on ${ids} only to start`;
}
