/**
 * Pings the hosts of missing nodes. A host that replies has power, so its daemon is down or stalled, or its datagrams
 * are being lost. A reply voids a report that the host is off (liveness.ts). The absence of a reply proves nothing.
 */
import { canonicalIp } from '#src/base/address.ts';
import type { Commands, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createTask, type Monitor, type NextRound } from '#src/cluster/base/monitor.ts';
import { isLoopback } from '#src/config/addresses/conflicts.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { firstReached } from '#src/fencing/isolation.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface HostWatch extends Monitor {
  /** Pings the host and resolves with the address that replied, if any. Settles within seconds and never rejects. */
  ask(node: NodeId): Promise<string | undefined>;
  /** The missing nodes whose hosts replied to the latest ping, with the address. */
  answering(): ReadonlyMap<NodeId, string>;
  /** The missing nodes whose hosts did not reply to the latest ping. */
  silent(): ReadonlySet<NodeId>;
}

export interface HostWatchDeps extends Pick<NodeContext, 'clock' | 'config' | 'self'> {
  /** Whether the node sends no heartbeats and the cluster is waiting for it to return or be confirmed off. */
  readonly isMissed: (node: NodeId) => boolean;
  /** While all peers are up, none can be missed before the next change of a peer. */
  readonly areAllUp: () => boolean;
  readonly commands: Commands;
}

const PING_INTERVAL: Millis = 5_000;

/**
 * Returns the addresses at which a ping reply can come only from the node's own host. Other addresses are excluded
 * because nodes may share a host, as in a demonstration, and a management controller such as Intel AMT may share the
 * address of its host and reply while the host is off.
 */
export function exclusiveAddresses(node: NodeId, { nodes }: ClusterConfig, self: NodeId): readonly string[] {
  const find = (wanted: NodeId): NodeConfig | undefined => nodes.find(({ id }) => id === wanted);
  const addressesOf = (id: NodeId): readonly string[] => find(id)?.addresses.map(({ ip }) => ip) ?? [];
  const devices = find(node)?.fence.flatMap((method) => method.devices) ?? [];
  const ofDevices = devices.flatMap(({ agent, attributes }) => {
    const ip = canonicalIp(attributes['ip'] ?? attributes['ipaddr'] ?? '');
    // Picket never resolves names, so an AMT that is given by name may have any of the node's addresses.
    return ip ?? (agent.includes('fence_amt') ? addressesOf(node) : []);
  });
  const shared = new Set([...addressesOf(self), ...ofDevices]);
  return addressesOf(node).filter((ip) => !isLoopback(ip) && !shared.has(ip));
}

export function createHostWatch(deps: HostWatchDeps): HostWatch {
  const { self, config, isMissed, commands } = deps;
  const { start, resume, stop } = createTask(deps.clock, pingAll);
  const answers = new Map<NodeId, Awaited<ReturnType<typeof firstReached>>>();
  const ofMissed = () => [...answers].filter(([node]) => isMissed(node));

  async function ask(node: NodeId): Promise<string | undefined> {
    const answer = await firstReached(commands, exclusiveAddresses(node, config(), self));
    answers.set(node, answer);
    return answer.at;
  }

  async function pingAll(): Promise<NextRound> {
    // Results from an earlier absence do not apply to the next one.
    for (const id of answers.keys()) if (!isMissed(id)) answers.delete(id);
    const others = config().nodes.filter(({ id }) => id !== self && isMissed(id));
    await Promise.all(others.map(({ id }) => ask(id)));
    return others.length === 0 && deps.areAllUp() ? undefined : PING_INTERVAL;
  }

  return {
    start,
    peerChanged: resume,
    stop,
    ask,
    answering: () => new Map(ofMissed().flatMap(([node, { at }]) => (at === undefined ? [] : [[node, at]]))),
    silent: () => new Set(ofMissed().flatMap(([node, { silent }]) => (silent ? node : []))),
  };
}
