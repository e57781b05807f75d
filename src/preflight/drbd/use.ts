/** How cluster.xml uses a DRBD resource. The DRBD configuration must be consistent with this. */
import type { Millis } from '#src/base/ports.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ClusterConfig, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { effectiveTiming } from '#src/resources/node/resource-timing.ts';

export interface DrbdUse {
  /** Whether all nodes are permanently Primary. */
  readonly shared: boolean;
  /** Whether the device is a guest's disk, which the host must not scan. */
  readonly guest: boolean;
  /** Whether the service activates a volume group after this resource, so the host's LVM must use the device. */
  readonly holdsGroup: boolean;
  /** All nodes in cluster.xml. */
  readonly nodes: readonly DrbdUseNode[];
  /** The names of the links, in the order of each node's addresses. */
  readonly links?: readonly string[];
  readonly replicationLink?: string | undefined;
  /** Name of this host's node. */
  readonly here: string;
  readonly deadtime: Millis;
  /** The start timeout. If the peer is missing, a start lasts until DRBD's fence-peer handler returns. */
  readonly startTimeout: Millis;
}

export interface DrbdUseNode {
  readonly name: string;
  readonly ips: readonly string[];
  /** Whether the service may run there. */
  readonly runs: boolean;
}

interface Used {
  readonly config: ClusterConfig;
  readonly service: ServiceConfig;
  readonly resource: ResourceConfig;
  /** ID of this host's node. */
  readonly node: number;
}

/** The assumed start timeout for a type without an agent. */
const LONGEST: Millis = 600_000;

export function drbdUse({ config, service, resource, node }: Used, agents: AgentRegistry): DrbdUse {
  // The instances of a service run on one node each.
  const instances =
    service.instanceOf === undefined
      ? [service]
      : config.services.filter(({ instanceOf }) => instanceOf === service.instanceOf);
  const order = startOrder(service);
  const timing = agents.find(resource.type)?.timing;
  return {
    shared: parseFlag(resource.attributes['shared'] ?? '') === true,
    guest: hasGuestDisks(service),
    holdsGroup: order.slice(order.findIndex(({ id }) => id === resource.id)).some(isLvm),
    nodes: config.nodes.map(({ id, name, addresses }) => ({
      name,
      ips: addresses.map(({ ip }) => ip),
      runs: instances.some((one) => mayRunOn(one, config, id)),
    })),
    links: config.heartbeat.links,
    replicationLink: config.replicationLink,
    here: config.nodes.find(({ id }) => id === node)?.name ?? '',
    deadtime: config.heartbeat.deadtime,
    startTimeout: timing === undefined ? LONGEST : effectiveTiming(timing, resource.actions).startTimeout,
  };
}

/** Whether guests use the service's devices directly, rather than LVM volumes that the host creates on them. */
function hasGuestDisks(service: ServiceConfig): boolean {
  const order = startOrder(service);
  return order.some(({ type }) => type === 'vm') && !order.some(isLvm);
}

function isLvm({ type, attributes }: ResourceConfig): boolean {
  return /lvm/i.test(`${type} ${attributes['agent'] ?? ''}`);
}
