/**
 * Detects that this node of a two-node cluster is cut off from its peer and from the clients: a link has no carrier, or
 * the ping targets have just stopped responding. Such a node skips its first slot in the fence race (fencing/race.ts).
 */
import type { Commands, HostNetwork } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { anyReached } from '#src/fencing/isolation.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { PingWatch } from './ping-watch.ts';

export interface CutOffInput {
  readonly config: ClusterConfig;
  readonly self: NodeId;
  readonly ping: Pick<PingWatch, 'answering'>;
  readonly commands: Commands;
  readonly network: Pick<HostNetwork, 'carrier' | 'refresh'>;
}

export interface CutOff {
  /** The evidence that this node is cut off, if there is any. */
  readonly sign: string | undefined;
  /**
   * Whether a ping target has just responded. This shows that the node is connected, which a missing `sign` does not.
   */
  readonly reached: boolean;
}

/** Never rejects. Takes one second if no ping target responds. */
export async function findCutOff(input: CutOffInput): Promise<CutOff> {
  await input.network.refresh();
  const cable = findCable(input);
  if (cable !== undefined) return { sign: cable, reached: false };
  const targets = input.ping.answering();
  if (targets.length === 0) return { sign: undefined, reached: false };
  const reached = await anyReached(input.commands, targets);
  return { sign: reached ? undefined : `this node can no longer reach ${targets.join(', ')}`, reached };
}

/**
 * Finds an interface without a carrier, starting with those that serve clients. Heartbeat links may be direct cables,
 * which lose their carrier on both nodes, so they are considered only if no service has an address.
 */
function findCable({ config, self, network }: CutOffInput): string | undefined {
  const services = config.services
    .flatMap(startOrder)
    .flatMap(({ type, attributes }) => (type === 'ip' ? (attributes['address']?.split('/')[0] ?? []) : []));
  // This node cannot check the carrier for an address that is active on the peer. That does no harm, because a node
  // without any service address fences second anyway.
  const out = services.find((address) => network.carrier(address) === false);
  if (out !== undefined) return `the interface for ${out} has no carrier on this node`;
  if (services.length > 0) return undefined;
  const links = config.nodes.find(({ id }) => id === self)?.addresses ?? [];
  const isOut = links.length > 0 && links.every(({ ip }) => network.carrier(ip) === false);
  return isOut ? 'no heartbeat link has a carrier on this node' : undefined;
}
