/** Builds a small simulated cluster configuration with short timeouts and a fence device for every node. */
import { RESOURCE_DEFAULTS, RM_DEFAULTS, SERVICE_DEFAULTS } from '#src/config/defaults.ts';
import type { ClusterConfig, NodeConfig, ServiceConfig } from '#src/config/model.ts';
import { PORT } from '#src/sim/network.ts';
import { FENCE_PROGRAM } from './power.ts';

export interface ClusterPlan {
  readonly nodes: number;
  readonly links?: number;
  /** The services, with overrides for the defaults of `serviceConfig`. */
  readonly services: readonly (Partial<ServiceConfig> & { readonly name: string })[];
  readonly domains?: ClusterConfig['domains'];
  readonly heartbeat?: Partial<ClusterConfig['heartbeat']>;
  readonly quorum?: Partial<ClusterConfig['quorum']>;
  readonly fencing?: Partial<ClusterConfig['fencing']>;
  readonly maxParallel?: number;
  readonly overcommit?: number;
  readonly onNetworkLoss?: ClusterConfig['onNetworkLoss'];
  /** Nodes without a fence method. */
  readonly unfenced?: readonly number[];
}

export function clusterConfig(plan: ClusterPlan): ClusterConfig {
  const links = Array.from({ length: plan.links ?? 2 }, (_, index) => `link${index}`);
  const ids = Array.from({ length: plan.nodes }, (_, index) => index + 1);
  return {
    name: 'sim',
    version: 1,
    heartbeat: {
      keepalive: 500,
      warntime: 2_000,
      deadtime: 5_000,
      initdead: 20_000,
      restartHold: 30_000,
      fastDeath: false,
      port: PORT,
      auth: '/etc/picket/key',
      links,
      ping: [],
      ...plan.heartbeat,
    },
    quorum: {
      twoNode: plan.nodes === 2,
      expectedVotes: plan.nodes === 2 ? 1 : plan.nodes,
      waitForAll: plan.nodes === 2,
      startupFencing: true,
      noQuorumGrace: plan.heartbeat?.deadtime ?? 5_000,
      noQuorumPolicy: plan.nodes > 2 ? 'stop' : 'freeze',
      witness: undefined,
      ...plan.quorum,
    },
    nodes: ids.map((id) => nodeConfig(id, links, plan.unfenced?.includes(id) === true)),
    fencing: {
      postFailDelay: 0,
      fenceDelay: 'auto',
      allowNone: false,
      checkInterval: 300_000,
      ...plan.fencing,
    },
    domains: plan.domains ?? [],
    services: plan.services.map(serviceConfig),
    ...RM_DEFAULTS,
    ...(plan.maxParallel === undefined ? {} : { maxParallel: plan.maxParallel }),
    ...(plan.overcommit === undefined ? {} : { overcommit: plan.overcommit }),
    ...(plan.onNetworkLoss && { onNetworkLoss: plan.onNetworkLoss, networkProbes: true }),
  };
}

function nodeConfig(id: number, links: readonly string[], unfenced: boolean): NodeConfig {
  const device = {
    name: `bmc${id}`,
    agent: FENCE_PROGRAM,
    action: 'reboot',
    attributes: { passwd: 'secret' },
    timeout: 10_000,
  };
  return {
    id,
    name: `node${id}`,
    votes: 1,
    addresses: links.map((link, index) => ({ link, ip: `10.${index}.0.${id}`, port: PORT })),
    fence: unfenced ? [] : [{ name: 'power', devices: [device] }],
  };
}

/** By default, the service has one resource, restarts in place and may run on any node. */
export function serviceConfig(fields: Partial<ServiceConfig> & { readonly name: string }): ServiceConfig {
  const { name } = fields;
  return {
    ...SERVICE_DEFAULTS,
    id: `service:${name}`,
    kind: 'service',
    resources: [{ ...RESOURCE_DEFAULTS, type: 'sim', name, id: `sim:${name}` }],
    ...fields,
  };
}
