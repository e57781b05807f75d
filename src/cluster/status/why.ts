/**
 * `picket why`: the cause and the next command for a service or a node. It reads the ledger, so every node says the same,
 * also after a restart; only where a service could go is asked of the coordinator.
 */

import type { AgentRegistry } from '#src/agents/agent.ts';
import type { ClusterControl } from '#src/api/operations.ts';
import type { Explanation, Why } from '#src/api/types/status.ts';
import type { Sight } from '#src/cluster/fencing/signs-of-life.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { serviceNear } from '#src/config/no-service.ts';
import { findNode } from '#src/config/node-names.ts';
import { nearest } from '#src/config/suggest.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { Membership } from '#src/membership/membership.ts';
import { migratable } from '#src/resources/migratable.ts';
import { type WhyInput, whyNode } from './why-node.ts';
import { whyService } from './why-service.ts';

/** `control`: the node that answers. */
export async function answerWhy(
  control: Pick<ClusterControl, 'status' | 'explain'>,
  { agents, ports: { clock } }: { readonly agents: AgentRegistry; readonly ports: { readonly clock: Clock } },
  { managed: config, path: configFile }: { readonly managed: ClusterConfig; readonly path: string },
  membership: Pick<Membership, 'agreement' | 'peers'>,
  watches: { readonly sight: () => Pick<Sight, 'booting' | 'powered' | 'silent' | 'deaf'> },
  name: string,
): ReturnType<ClusterControl['why']> {
  const { ledger, activeView: view } = membership.agreement;
  const status = control.status();
  const sight = { self: status.nodeId, peers: membership.peers(), view, ...watches.sight() };
  const live = (service: ServiceConfig): boolean => migratable(service, agents).can;
  const input: WhyInput = { ...sight, config, configFile, ledger, status, live };
  const services = servicesNamed(input.config.services, name);
  const node = findNode(input.config.nodes, name);
  if (services.length === 0 && node === undefined)
    return { code: 'NOSERVICE', message: nobody(input, name), owner: null, answers: [] };
  const [first] = services;
  // Without a view nobody can say where a service could go; what the ledger has is told all the same.
  const asked =
    first === undefined || view === undefined
      ? undefined
      : await inTime(control.explain(first.instanceOf ?? first.id), clock);
  const explained = (id: string): Explanation | undefined =>
    asked?.explanations.find(({ service }) => service === id);
  const answers: readonly Why[] = [
    ...(node === undefined ? [] : [whyNode(node, input)]),
    ...services.map((service) => whyService(service, input, explained(service.id))),
  ];
  return { code: 'SUCCESS', message: '', owner: null, answers };
}

/** Longest wait for the coordinator: in a failure it may be the one that is gone. */
const ANSWER_WITHIN: Millis = 2_000;

async function inTime<T>(answer: Promise<T>, clock: Clock): Promise<T | undefined> {
  const { promise, resolve } = Promise.withResolvers<undefined>();
  const cancel = clock.after(ANSWER_WITHIN, () => resolve(undefined));
  const first = await Promise.race([answer, promise]);
  cancel();
  return first;
}

/** `web` is `service:web`, or else `vm:web`; instances are found by the name of their service as well. */
function servicesNamed(services: readonly ServiceConfig[], name: string): readonly ServiceConfig[] {
  const named = (id: string): readonly ServiceConfig[] =>
    services.filter((service) => service.id === id || service.instanceOf === id);
  if (name.includes(':')) return named(name);
  const found = named(`service:${name}`);
  return found.length > 0 ? found : named(`vm:${name}`);
}

const MOST_NAMES = 12;

function nobody({ config }: WhyInput, name: string): string {
  const nodes = config.nodes.map((node) => node.name);
  const near = [nearest(name, nodes), serviceNear(name, config.services)].filter((one) => one !== undefined);
  const unknown = `there is no node or service ${name} in cluster.xml`;
  if (near.length > 0) return `${unknown}: did you mean ${near.join(' or ')}?`;
  const all = [...nodes, ...new Set(config.services.map(({ id, instanceOf }) => instanceOf ?? id))];
  const more = all.length > MOST_NAMES ? ', ...' : '';
  return `${unknown}; there are ${all.slice(0, MOST_NAMES).join(', ')}${more}`;
}
