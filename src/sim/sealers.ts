/**
 * The sealers of a simulated world. Encryption and decoding would dominate the run time, so a datagram only references
 * its plaintext and key, and is encrypted only when an intruder inspects it. All other input (noise, altered copies,
 * foreign keys) goes through the real sealer.
 */
import { decodeHeartbeat } from '#src/wire/heartbeat-codec.ts';
import { createSealer, type DatagramKeys, type Sealer } from '#src/wire/seal.ts';

export interface SharedSealers {
  readonly make: typeof createSealer;
  /** Decodes each heartbeat only once for all receivers. */
  readonly readHeartbeat: typeof decodeHeartbeat;
  /** Returns the plaintext and real ciphertext of a datagram, or undefined if it was not created here. */
  reveal(packet: Uint8Array): { readonly plain: Uint8Array; readonly bytes: Uint8Array } | undefined;
}

interface Token {
  readonly plain: Uint8Array;
  readonly key: Uint8Array;
  readonly real: Sealer;
}

/** The token is a property because there are too many datagrams for a WeakMap. */
type Sealed = Uint8Array & { token?: Token };
type Plaintext = Uint8Array & { heartbeat?: { readonly heard: ReturnType<typeof decodeHeartbeat> } };

/** Bytes that sealing adds, see seal.ts: 16 before the plain text, 16 after it. */
const FRAME_BYTES = 32;
const KEY_ID_AT = 3;
/** Size of the shared bytes, longer than any datagram. */
const LONGEST_BYTES = 65_536;

export function createSharedSealers(): SharedSealers {
  const blanks = new Map<number, ArrayBuffer>();

  /** A buffer shared by all datagrams with that key. Only the key ID is ever read from it. */
  function blank(keyId: number): ArrayBuffer {
    const known = blanks.get(keyId);
    if (known !== undefined) return known;
    const fresh = new Uint8Array(LONGEST_BYTES);
    fresh[KEY_ID_AT] = keyId;
    blanks.set(keyId, fresh.buffer);
    return fresh.buffer;
  }

  const make: typeof createSealer = (first, random) => {
    const real = createSealer(first, random);
    let keys: DatagramKeys = first;
    return {
      sealedWith: real.sealedWith,
      seal(plain) {
        const { id, datagram } = keys.sending;
        const packet: Sealed = new Uint8Array(blank(id), 0, plain.length + FRAME_BYTES);
        packet.token = { plain, key: datagram, real };
        return packet;
      },
      open(packet: Sealed) {
        const { token } = packet;
        if (token === undefined) return real.open(packet);
        const key = real.sealedWith(packet)?.datagram;
        // After a rotation, each node has derived its own copy of the key.
        const fits = key === token.key || (key !== undefined && Buffer.compare(key, token.key) === 0);
        return fits ? token.plain : undefined;
      },
      useKeys(next) {
        keys = next;
        real.useKeys(next);
      },
    };
  };
  return {
    make,
    readHeartbeat(plain: Plaintext) {
      plain.heartbeat ??= { heard: decodeHeartbeat(plain) };
      return plain.heartbeat.heard;
    },
    reveal({ token }: Sealed) {
      return token && { plain: token.plain, bytes: token.real.seal(token.plain) };
    },
  };
}
