/** What cluster.xml wants of a DRBD resource, where DRBD's own configuration has to agree. Pure. */
import type { AgentRegistry } from '#src/agents/agent.ts';
import { parseFlag } from '#src/config/attribute-values.ts';
import type { ClusterConfig, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import type { Millis } from '#src/host/ports.ts';
import { effectiveTiming } from '#src/resources/node/resource-timing.ts';
import { mayRunOn } from '../may-run.ts';

export interface DrbdUse {
  /** Whether all nodes are Primary for good. */
  readonly shared: boolean;
  /** Whether a guest has the device as its disk, so that nothing of the host may look into it. */
  readonly guest: boolean;
  /** All nodes of the file. */
  readonly nodes: readonly DrbdUseNode[];
  /** Name of this host's node. */
  readonly here: string;
  readonly deadtime: Millis;
  /** Deadline of a start, which lasts as long as DRBD's handler when the peer is missing. */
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
  /** Id of this host's node. */
  readonly node: number;
}

/** For a type without an agent: nothing is known to be shorter. */
const LONGEST: Millis = 600_000;

export function drbdUse({ config, service, resource, node }: Used, agents: AgentRegistry): DrbdUse {
  const whole = (one: ServiceConfig): string => one.instanceOf ?? one.id;
  // The instances of a service run on one node each.
  const instances = config.services.filter((one) => whole(one) === whole(service));
  const timing = agents.find(resource.type)?.timing;
  return {
    shared: parseFlag(resource.attributes['shared'] ?? '') === true,
    guest: hasGuestDisks(service),
    nodes: config.nodes.map(({ id, name, addresses }) => ({
      name,
      ips: addresses.map(({ ip }) => ip),
      runs: instances.some((one) => mayRunOn(one, config, id)),
    })),
    here: config.nodes.find(({ id }) => id === node)?.name ?? '',
    deadtime: config.heartbeat.deadtime,
    startTimeout: timing === undefined ? LONGEST : effectiveTiming(timing, resource.actions).startTimeout,
  };
}

/** Whether guests stand on the service's devices themselves, not on volumes that the host makes of them. */
function hasGuestDisks(service: ServiceConfig): boolean {
  const kinds = startOrder(service).map(({ type, attributes }) => `${type} ${attributes['agent'] ?? ''}`);
  return kinds.some((kind) => kind.startsWith('vm ')) && !kinds.some((kind) => /lvm/i.test(kind));
}
