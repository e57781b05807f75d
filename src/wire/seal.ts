/**
 * Encrypts and authenticates datagrams with AES-256-GCM, so that they cannot be read, forged or altered without the
 * key.
 *
 *     0  'P' 'K'   1 byte each
 *     2  1         format
 *     3  key id
 *     4  nonce     12 bytes: 6 random ones per start of the daemon, then a 6-byte counter
 *    16  ciphertext, then the 16-byte tag; the first 16 bytes are authenticated too
 *
 * A replayed datagram decrypts successfully. The failure detector is responsible for detecting replays.
 */
import { createCipheriv, createDecipheriv, createSecretKey, type KeyObject } from 'node:crypto';
import type { Random } from '#src/base/ports.ts';
import type { ClusterKeys, DerivedKey } from './keys.ts';

const HEADER_BYTES = 16;
const TAG_BYTES = 16;
const FORMAT = 1;
/** Bytes that sealing adds. */
export const SEAL_BYTES = HEADER_BYTES + TAG_BYTES;
/** The size limit. A heartbeat for 16 nodes fits in 1,200 bytes, and a padded one fits in a jumbo frame. */
const MAX_BYTES = 9_000;

/** Caches key objects, because passing raw key bytes on each call costs several times as much as the encryption. */
const secrets = new WeakMap<Uint8Array, KeyObject>();

function secretOf({ datagram }: DerivedKey): KeyObject {
  return secrets.getOrInsertComputed(datagram, (bytes) => createSecretKey(bytes));
}

export type DatagramKeys = Pick<ClusterKeys, 'sending' | 'accepted'>;

export interface Sealer {
  seal(plain: Uint8Array): Uint8Array;
  /** Returns undefined unless the packet is authenticated by one of the cluster's keys. */
  open(packet: Uint8Array): Uint8Array | undefined;
  /** The key named in the packet's header. It can be trusted only if `open` succeeds. */
  sealedWith(packet: Uint8Array): DerivedKey | undefined;
  /** Switches to these keys without resetting the nonce counter. */
  useKeys(keys: DatagramKeys): void;
}

/** Whether a packet looks like a Picket datagram in a newer format. This check is not authenticated. */
export function isOfLaterFormat(packet: Uint8Array): boolean {
  return packet[0] === 0x50 && packet[1] === 0x4b && (packet[2] ?? 0) > FORMAT;
}

/** The key ID in the packet's header, or undefined if it is not a Picket datagram. */
export function keyIdOf(packet: Uint8Array): number | undefined {
  return packet[0] === 0x50 && packet[1] === 0x4b && packet[2] === FORMAT ? packet[3] : undefined;
}

/** Creates a sealer for one run of the daemon. Each run needs a new random nonce prefix. */
export function createSealer(first: DatagramKeys, random: Random): Sealer {
  const prefix = random.bytes(6);
  let keys = first;
  let counter = 0;

  const sealedWith = (packet: Uint8Array): DerivedKey | undefined =>
    keys.accepted.find(({ id }) => id === packet[3]);

  return {
    seal(plain) {
      const header = Buffer.alloc(HEADER_BYTES);
      header.write('PK', 0, 'latin1');
      header[2] = FORMAT;
      header[3] = keys.sending.id;
      header.set(prefix, 4);
      header.writeUIntBE(counter++, 10, 6);
      const cipher = createCipheriv('aes-256-gcm', secretOf(keys.sending), header.subarray(4));
      cipher.setAAD(header);
      return Buffer.concat([header, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
    },
    open(packet) {
      if (packet.length < HEADER_BYTES + TAG_BYTES || packet.length > MAX_BYTES) return undefined;
      if (packet[0] !== 0x50 || packet[1] !== 0x4b || packet[2] !== FORMAT) return undefined;
      const key = sealedWith(packet);
      if (key === undefined) return undefined;
      const header = packet.subarray(0, HEADER_BYTES);
      const decipher = createDecipheriv('aes-256-gcm', secretOf(key), header.subarray(4), {
        authTagLength: TAG_BYTES,
      });
      decipher.setAAD(header);
      decipher.setAuthTag(packet.subarray(packet.length - TAG_BYTES));
      try {
        const body = packet.subarray(HEADER_BYTES, packet.length - TAG_BYTES);
        return Buffer.concat([decipher.update(body), decipher.final()]);
      } catch {
        return undefined; // final() throws only if the tag does not match.
      }
    },
    sealedWith,
    useKeys(next) {
      keys = next;
    },
  };
}
