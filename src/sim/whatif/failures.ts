/** Lists every single failure for a cluster.xml. In a large cluster, one component represents its equivalents. */
import { powerSource } from '#src/config/fencing/power-sources.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';

export interface Failure {
  /** The events in `picket simulate` syntax. */
  readonly events: readonly string[];
  /** The failing component. `alike` lists its equivalents, which are not simulated. */
  readonly part: string;
  readonly alike: readonly string[];
  /** The node that fails or is cut off. */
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

/** Up to this cluster size, each node is simulated individually. */
const FEW_NODES = 4;

/** `placed` maps each running service to its node. */
export function failuresOf(config: ClusterConfig, placed: ReadonlyMap<string, string>): readonly Failure[] {
  const { nodes, heartbeat, quorum } = config;
  const some =
    nodes.length <= FEW_NODES ? nodes.map((node) => [node]) : groupBy(nodes, (node) => kindOf(node, config));
  const ofNodes = some.flatMap(([node, ...others]) =>
    node === undefined ? [] : nodeFailures(node, others, config),
  );
  const shared = (kind: Failure['kind'], part: string, event: string): Failure => ({
    kind,
    part,
    alike: [],
    events: [event],
  });
  return [
    ...ofNodes,
    ...heartbeat.links.map((link) => shared('switch', link, `cut link ${link}`)),
    ...(heartbeat.ping.length > 0 ? [shared('gateway', 'gateway', 'gateway does not answer')] : []),
    ...(quorum.witness === undefined ? [] : [shared('witness', 'witness', 'witness does not answer')]),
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
  const hasInside = devices.some((device) => powerSource(device) === 'host');
  return [
    { ...about, kind: 'node', events: [`${name} crashes`] },
    ...(hasInside ? [{ ...about, kind: 'power' as const, events: [`unplug ${name}`] }] : []),
    ...heartbeat.links.map(
      (link): Failure => ({ ...about, kind: 'cable', events: [`cut link ${link} of ${name}`] }),
    ),
  ];
}

/** A failed fence device is harmless until its node fails, so the node crashes a minute later. */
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
  const groups = groupBy(
    running,
    (service) => `${isLarge ? '' : placed.get(service.id)} ${equivalenceKey(service, config)}`,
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

/** A device shared by several nodes is simulated only once. */
function firstOfEach(failures: readonly Failure[]): readonly Failure[] {
  return failures.filter(({ part }, index) => failures.findIndex((one) => one.part === part) === index);
}

function groupBy<T>(all: readonly T[], keyOf: (one: T) => string): readonly (readonly T[])[] {
  return [...Map.groupBy(all, keyOf).values()];
}

/** The settings that determine how the cluster recovers from losing a node, ignoring its current services. */
function kindOf({ id, votes, fence }: NodeConfig, { domains }: ClusterConfig): string {
  const methods = fence.map((method) => method.devices.map(({ agent, action }) => `${agent} ${action}`));
  const places = domains.map(({ members }) => members.find(({ node }) => node === id)?.priority ?? null);
  return JSON.stringify([votes, methods, places]);
}

/** A service's settings without its names. A service with relations is never equivalent to another. */
function equivalenceKey(service: ServiceConfig, { services }: ClusterConfig): string {
  const { id, name: _, resources: __, instanceOf, only: ___, ...rest } = service;
  const needed = services.some(({ depend, yieldsTo = [] }) =>
    [...depend, ...yieldsTo].includes(instanceOf ?? id),
  );
  const related = needed || [service.depend.length, service.exclusive].some((count) => count > 0);
  const bound = related || service.keepApart !== undefined || service.keepTogether !== undefined;
  return JSON.stringify([rest, startOrder(service).map(({ type }) => type), bound ? id : '']);
}
