/** Derives what the keeper (lease-keeper.ts) needs to renew the lease without the daemon. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { fencedBoot } from '#src/cluster/fencing/withheld-echoes.ts';
import type { Votes } from '#src/membership/quorum.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import { type Voter, witnessKeys } from '#src/wire/witness-keys.ts';
import type { KeeperKeys, KeeperSettings } from './lease-keeper.ts';
import type { WatchdogSettings } from './watchdog-machine.ts';

export interface KeeperFacts extends Pick<NodeContext, 'self' | 'boot' | 'config' | 'membership'> {
  readonly votes: Votes;
  readonly keys: ReturnType<typeof keeperKeys>;
  readonly isUpgraded: () => boolean;
}

const KEEPALIVES_BEFORE_RENEWAL = 3;

/** Undefined until the node has joined in this boot. Its keeper would otherwise hold the vote of an earlier boot. */
export function keeperSettings(
  facts: KeeperFacts,
  { device, lease, strict }: WatchdogSettings,
  resetAfter: Millis,
): KeeperSettings | undefined {
  const { self: node, boot, votes, keys } = facts;
  const { members = [] } = facts.membership().agreement.disk.state.view ?? {};
  if (!members.some(({ id, incarnation }) => id === node && incarnation.boot === boot)) return undefined;
  const { keepalive, deadtime } = facts.config().heartbeat;
  return {
    node,
    boot,
    device,
    lease,
    renewAfter: Math.min(KEEPALIVES_BEFORE_RENEWAL * keepalive, lease / 2),
    resetAfter,
    voteLease: 2 * deadtime,
    votes: strict ? votes : undefined,
    keys: keys.witness,
    peerKeys: facts.isUpgraded() ? keys.peer : undefined,
    routes: routesOf(facts),
    fenced: facts
      .config()
      .nodes.flatMap(({ id }) => fencedBoot(facts.membership().agreement.ledger, id) ?? []),
  };
}

function routesOf({ self, config, isUpgraded }: KeeperFacts): KeeperSettings['routes'] {
  const { nodes, quorum } = config();
  const own = nodes.find(({ id }) => id === self)?.addresses ?? [];
  const toPeers = nodes
    .filter(({ id }) => id !== self)
    .flatMap(({ addresses }) =>
      addresses.flatMap(({ ip, port }, link) => {
        const toDaemon = { from: own[link]?.ip ?? '', to: { host: ip, port }, isPeer: true };
        const toKeeper = {
          ...toDaemon,
          port: keeperPort(own[link]?.port ?? 0),
          to: { host: ip, port: keeperPort(port) },
        };
        return isUpgraded() ? [toDaemon, toKeeper] : [toDaemon];
      }),
    );
  if (quorum.witness === undefined) return toPeers;
  const { host, port } = quorum.witness;
  return [{ from: host.includes(':') ? '::' : '0.0.0.0', to: { host, port } }, ...toPeers];
}

function keeperPort(daemonPort: number): number {
  return daemonPort < 65_535 ? daemonPort + 1 : daemonPort - 1;
}

/** The keeper gets neither the heartbeat keys nor the session keys. */
export function keeperKeys(keys: ClusterKeys): Readonly<Record<Voter, KeeperKeys>> {
  const derive = (kind: 'request' | 'answer', voter: Voter): KeeperKeys['request'] =>
    witnessKeys(keys, kind, voter).accepted.map(({ id, datagram }) => ({
      id,
      hex: Buffer.from(datagram).toString('hex'),
    }));
  const both = (voter: Voter): KeeperKeys => ({
    request: derive('request', voter),
    answer: derive('answer', voter),
  });
  return { witness: both('witness'), peer: both('peer') };
}
