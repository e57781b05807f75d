/** Keys for datagrams and sessions, derived from the key file and the cluster's name. */
import { hkdfSync } from 'node:crypto';
import type { Psk } from '#src/base/ports.ts';

/** One line of the key file. The id travels in the clear so that keys can be changed without downtime. */
export interface SharedKey {
  /** 0 .. 255 */
  readonly id: number;
  readonly secret: Uint8Array;
  readonly isNew?: boolean;
}

export interface ClusterKeys {
  /** The key that encrypts outgoing datagrams. */
  readonly sending: DerivedKey;
  /** Every key that is accepted, the sending one included. */
  readonly accepted: readonly DerivedKey[];
  /** Key with which this node opens sessions. */
  readonly session: Psk;
  /** Every key that is accepted on sessions, `session` first. */
  readonly sessions: readonly Psk[];
  /** Whether `picket key rotate` has added a key, and has not removed the old ones yet. */
  readonly isRotating: boolean;
}

export interface DerivedKey {
  readonly id: number;
  /** 32 bytes for AES-256-GCM. */
  readonly datagram: Uint8Array;
  /** A 32-bit value that lets nodes compare keys without revealing them. */
  readonly fingerprint: number;
}

/** Derives keys with HKDF-SHA256 (RFC 5869). The first is used to send and connect, and all are accepted. */
export function deriveKeys(cluster: string, keys: readonly SharedKey[]): ClusterKeys {
  const accepted = keys.map(({ id, secret }) => ({
    id,
    datagram: derive(secret, cluster, 'datagram'),
    fingerprint: Buffer.from(derive(secret, cluster, 'fingerprint')).readUInt32BE(),
  }));
  const sessions = keys.map(({ id, secret }) => ({
    identity: `picket:${cluster}:${id}`,
    key: derive(secret, cluster, 'session'),
  }));
  const [sending] = accepted;
  const [session] = sessions;
  if (session === undefined || sending === undefined) throw new Error('no key given');
  return { sending, accepted, session, sessions, isRotating: keys.some(({ isNew }) => isNew) };
}

function derive(secret: Uint8Array, cluster: string, purpose: string): Uint8Array {
  return new Uint8Array(hkdfSync('sha256', secret, new Uint8Array(), `picket/1/${purpose}/${cluster}`, 32));
}
