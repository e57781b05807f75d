/**
 * `picket why`: the cause and the next command for a service or a node. The answer comes from the ledger, so it is the same
 * on every node and survives a restart. Only the ranking of nodes is requested from the coordinator.
 */
import type { ClusterControl } from '#src/api/operations.ts';
import type { Explanation } from '#src/api/types/shared-status.ts';
import type { Why } from '#src/api/types/status.ts';
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import { nearest } from '#src/base/suggest.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { findNode } from '#src/config/node-names.ts';
import { serviceNear } from '#src/config/services/no-service.ts';
import { migratableAmong } from '#src/resources/migratable.ts';
import type { Part, PartContext } from '../part.ts';
import { explain } from './explain.ts';
import { interruptedRollbacks } from './why-backups.ts';
import { type WhyInput, whyNode } from './why-node.ts';
import { whyService } from './why-service.ts';

export function createWhy(context: PartContext): Part<'why'> {
  return {
    methods: {
      why: (name) => answerWhy(context, name),
      explain: ({ service }) => explain(context, service),
      explainService: (service) => explain(context, service),
    },
  };
}

async function answerWhy(context: PartContext, name: string): ReturnType<ClusterControl['why']> {
  const { self, agents, clock } = context;
  const { config, configFile, ledger, view, peers } = context.state;
  const status = context.status();
  const missing = missingDetails(status);
  if (missing) return { code: 'FAIL', message: missing.text, owner: null, answers: [] };
  const observations = { self, peers, view, ...context.observe().power };
  const live = (service: ServiceConfig): boolean => migratableAmong(config.services, service, agents).can;
  const input: WhyInput = { ...observations, config, configFile, ledger, status, live };
  const held = interruptedRollbacks(status).find(({ resource }) => resource === name.replace(/^vm:/, ''));
  const services = servicesNamed(input.config.services, held?.service ?? name);
  const node = findNode(input.config.nodes, name);
  if (services.length === 0 && node === undefined)
    return { code: 'NOSERVICE', message: notFound(input, name), owner: null, answers: [] };
  const [first] = services;
  // Without a view there is no coordinator to rank the nodes, but the ledger is still reported.
  const asked =
    first === undefined || view === undefined
      ? undefined
      : await waitAtMost(clock, TIMEOUT_MS, explain(context, first.instanceOf ?? first.id));
  const explained = (id: string): Explanation | undefined =>
    asked?.explanations.find(({ service }) => service === id);
  const answers: readonly Why[] = [
    ...(node === undefined ? [] : [whyNode(node, input)]),
    ...services.map((service) => whyService(service, input, explained(service.id))),
  ];
  return { code: 'SUCCESS', message: '', owner: null, answers };
}

/** The coordinator may be the node that has failed, so the query needs a timeout. */
const TIMEOUT_MS: Millis = 2_000;

/** Resolves `web` to `service:web`, or else to `vm:web`. Instances also match the name of their service. */
function servicesNamed(services: readonly ServiceConfig[], name: string): readonly ServiceConfig[] {
  const named = (id: string): readonly ServiceConfig[] =>
    services.filter((service) => service.id === id || service.instanceOf === id);
  if (name.includes(':')) return named(name);
  const found = named(`service:${name}`);
  return found.length > 0 ? found : named(`vm:${name}`);
}

const MOST_NAMES = 12;

function notFound({ config }: WhyInput, name: string): string {
  const nodes = config.nodes.map((node) => node.name);
  const near = [nearest(name, nodes), serviceNear(name, config.services)].filter((one) => one !== undefined);
  const unknown = `cluster.xml has no node or service named ${name}`;
  if (near.length > 0) return `${unknown}. Did you mean ${near.join(' or ')}?`;
  const all = [...nodes, ...new Set(config.services.map(({ id, instanceOf }) => instanceOf ?? id))];
  const more = all.length > MOST_NAMES ? ', ...' : '';
  return `${unknown}. Valid names: ${all.slice(0, MOST_NAMES).join(', ')}${more}`;
}
