/**
 * Finds the networks that a host without a daemon has lost. That host cannot report them, so the loss is visible only if
 * a heartbeat link uses the same bridge as the guests, and the host still responds on another link.
 */
import type { HostNetwork } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { QuorumController } from '#src/cluster/quorum/controller.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface SilentNetworksDeps extends Pick<NodeContext, 'self' | 'config'> {
  readonly membership: Pick<Membership, 'silentLinks' | 'peers'>;
  readonly quorum: Pick<QuorumController, 'witness' | 'cutOff'>;
  readonly network: Pick<HostNetwork, 'interfaceOf'>;
}

/** Returns a function that lists the interfaces of this node on which the host is silent while something else responds. */
export function createSilentNetworks(deps: SilentNetworksDeps): (node: NodeId) => readonly string[] {
  const { membership, quorum } = deps;
  let reachesPingTarget = false;

  /** Otherwise the fault may be on this node, or in the switch. */
  function hasNeighbor(link: number): boolean {
    if (membership.peers().some(({ links }) => links[link]?.up === true)) return true;
    if (quorum.witness()?.reachable === true) return true;
    void quorum.cutOff().then(({ reached }) => {
      reachesPingTarget = reached;
    });
    return reachesPingTarget;
  }

  return (node) => {
    const own = deps.config().nodes.find(({ id }) => id === deps.self)?.addresses ?? [];
    return membership
      .silentLinks(node)
      .filter(hasNeighbor)
      .flatMap((link) => deps.network.interfaceOf(own[link]?.ip ?? '')?.name ?? []);
  };
}
