/** Checks whether new keys can be applied without cutting off any node. */
import type { ClusterKeys } from '#src/wire/keys.ts';
import { isHeard } from './peer-machine.ts';
import type { PeerView } from './peer-view.ts';
import type { NodeId } from './types.ts';

export interface PeerKeys {
  readonly name: string;
  /** The fingerprints of the keys that the peer accepts, if it reports them. */
  readonly accepts: readonly number[] | undefined;
  /** The fingerprint of the key that authenticated the peer's last heartbeat, if it was one of ours. */
  readonly sends: number | undefined;
}

/** Returns the keys of all live peers. */
export function keysOfPeers(
  membership: { peers(): readonly PeerView[]; keyOf(id: NodeId): number | undefined },
  nodeName: (id: NodeId) => string,
): readonly PeerKeys[] {
  return membership
    .peers()
    .filter(({ state }) => isHeard(state))
    .map(({ id, heartbeat }) => ({
      name: nodeName(id),
      accepts: heartbeat?.keys,
      sends: membership.keyOf(id),
    }));
}

/** Returns the names of the peers that could not communicate with a node that uses these keys. */
export function peersCutOffBy(keys: ClusterKeys, peers: readonly PeerKeys[]): readonly string[] {
  return peers.filter((peer) => rotationObjections(keys, keys, [peer]).length > 0).map(({ name }) => name);
}

/** Returns one line, including the remedy, for each reason why the new keys cannot be used with the live `peers`. */
export function rotationObjections(
  now: ClusterKeys,
  next: ClusterKeys,
  peers: readonly PeerKeys[],
): readonly string[] {
  const kept = new Set(next.accepted.map(({ fingerprint }) => fingerprint));
  return peers.flatMap(({ name, accepts, sends }) => {
    const objections: string[] = [];
    if (accepts !== undefined && !accepts.includes(next.sending.fingerprint)) {
      objections.push(
        `key ${next.sending.id} would be used for sending, but ${name} does not accept it yet. ` +
          `First add it to the key file on ${name} and run picket reload there`,
      );
    }
    if (sends !== undefined && !kept.has(sends)) {
      const id = now.accepted.find(({ fingerprint }) => fingerprint === sends)?.id;
      objections.push(
        `key ${id} would be removed, but ${name} still sends with it. ` +
          `First move another key to the top of the key file on ${name} and run picket reload there`,
      );
    }
    return objections;
  });
}
