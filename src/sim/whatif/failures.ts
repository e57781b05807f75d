/** Every single failure that a cluster.xml has a part for. Of parts that are alike in a large cluster one stands for all. Pure. */
import { CONTROLLER } from '#src/config/fencing/fence-methods.ts';
import { programOf } from '#src/config/fencing/idle-agents.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';

export interface Failure {
  /** As it would be typed: `picket simulate` plays the same. */
  readonly events: readonly string[];
  /** What fails, and all that are like it and were not played. */
  readonly part: string;
  readonly alike: readonly string[];
  /** The node that goes, or is cut off; the service that fails. */
  readonly node?: number;
  readonly service?: string;
  readonly kind:
    | 'node'
    | 'power'
    | 'cable'
    | 'switch'
    | 'device'
    | 'gateway'
    | 'witness'
    | 'service'
    | 'start';
}

/** Up to so many nodes each is played by itself. */
const FEW_NODES = 4;

/** `placed`: the node of each service that runs now. */
export function failuresOf(config: ClusterConfig, placed: ReadonlyMap<string, string>): readonly Failure[] {
  const { nodes, heartbeat, quorum } = config;
  const some =
    nodes.length <= FEW_NODES ? nodes.map((node) => [node]) : alikeBy(nodes, (node) => kindOf(node, config));
  const ofNodes = some.flatMap(([node, ...others]) =>
    node === undefined ? [] : nodeFailures(node, others, config),
  );
  const switches = heartbeat.links.map((link): Failure => {
    return { kind: 'switch', part: link, alike: [], events: [`cut link ${link}`] };
  });
  const gateway: Failure = {
    kind: 'gateway',
    part: 'gateway',
    alike: [],
    events: ['gateway does not answer'],
  };
  const witness: Failure = {
    kind: 'witness',
    part: 'witness',
    alike: [],
    events: ['witness does not answer'],
  };
  return [
    ...ofNodes,
    ...switches,
    ...(heartbeat.ping.length > 0 ? [gateway] : []),
    ...(quorum.witness === undefined ? [] : [witness]),
    ...firstOfEach(some.flatMap(deviceFailures)),
    ...serviceFailures(config, placed),
  ];
}

function nodeFailures(
  node: NodeConfig,
  others: readonly NodeConfig[],
  { heartbeat }: ClusterConfig,
): readonly Failure[] {
  const { id, name } = node;
  const about = { node: id, part: name, alike: others.map((other) => other.name) };
  const devices = node.fence.flatMap((method) => method.devices);
  const hasInside = devices.some(({ agent }) => CONTROLLER.test(programOf(agent)));
  return [
    { ...about, kind: 'node', events: [`${name} crashes`] },
    ...(hasInside ? [{ ...about, kind: 'power' as const, events: [`unplug ${name}`] }] : []),
    ...heartbeat.links.map(
      (link): Failure => ({ ...about, kind: 'cable', events: [`cut link ${link} of ${name}`] }),
    ),
  ];
}

/** A device that fails does no harm before its node does: so that one crashes a minute later. */
function deviceFailures([node, ...others]: readonly NodeConfig[]): readonly Failure[] {
  if (node === undefined) return [];
  return devicesOf(node).map((device, index) => ({
    kind: 'device',
    part: device,
    node: node.id,
    alike: others.flatMap((other) => devicesOf(other)[index] ?? []).filter((name) => name !== device),
    events: [`fence device ${device} fails`, `${node.name} crashes at 60s`],
  }));
}

function devicesOf({ fence }: NodeConfig): readonly string[] {
  return [...new Set(fence.flatMap((method) => method.devices.map(({ name }) => name)))];
}

function serviceFailures(config: ClusterConfig, placed: ReadonlyMap<string, string>): readonly Failure[] {
  const running = config.services.filter(({ id }) => placed.has(id));
  const isLarge = config.nodes.length > FEW_NODES;
  const groups = alikeBy(
    running,
    (service) => `${isLarge ? '' : placed.get(service.id)} ${habits(service, config)}`,
  );
  return groups.flatMap(([first, ...others]): readonly Failure[] => {
    if (first === undefined) return [];
    const about = { part: first.id, service: first.id, alike: others.map(({ id }) => id) };
    return [
      { ...about, kind: 'service', events: [`${first.id} fails`] },
      { ...about, kind: 'start', events: [`${first.id} does not start on ${placed.get(first.id)}`] },
    ];
  });
}

/** A device that several nodes share is played once. */
function firstOfEach(failures: readonly Failure[]): readonly Failure[] {
  return failures.filter(({ part }, index) => failures.findIndex((one) => one.part === part) === index);
}

function alikeBy<T>(all: readonly T[], keyOf: (one: T) => string): readonly (readonly T[])[] {
  const groups = new Map<string, T[]>();
  for (const one of all) {
    const key = keyOf(one);
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }
  return [...groups.values()];
}

/** What decides how the cluster gets over the loss of a node, but for what runs there now. */
function kindOf({ id, votes, fence }: NodeConfig, { domains }: ClusterConfig): string {
  const methods = fence.map((method) => method.devices.map(({ agent, action }) => `${agent} ${action}`));
  const places = domains.map(({ members }) => members.find(({ node }) => node === id)?.priority ?? null);
  return JSON.stringify([votes, methods, places]);
}

/** All of a service but its names. One with relations is like no other. */
function habits(service: ServiceConfig, { services }: ClusterConfig): string {
  const { id, name: _, resources: __, instanceOf, only: ___, ...rest } = service;
  const needed = services.some(({ depend }) => depend.includes(instanceOf ?? id));
  const related = needed || [service.depend.length, service.exclusive].some((count) => count > 0);
  const bound = related || service.keepApart !== undefined || service.keepTogether !== undefined;
  return JSON.stringify([rest, startOrder(service).map(({ type }) => type), bound ? id : '']);
}
