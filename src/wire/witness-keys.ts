/** Derives separate witness keys from the heartbeat keys, so that one kind of datagram cannot pass as another. */
import { hkdfSync } from 'node:crypto';
import type { ClusterKeys, DerivedKey } from './keys.ts';

export function witnessKeys(keys: ClusterKeys, kind: 'request' | 'answer'): ClusterKeys {
  const derive = (key: DerivedKey): DerivedKey => ({
    ...key,
    datagram: new Uint8Array(
      hkdfSync('sha256', key.datagram, new Uint8Array(), `picket/1/witness/${kind}`, 32),
    ),
  });
  return { ...keys, sending: derive(keys.sending), accepted: keys.accepted.map(derive) };
}
