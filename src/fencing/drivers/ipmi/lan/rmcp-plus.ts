/** IPMI 2.0 datagrams, which are plain during the handshake and then signed and encrypted (13.6, 13.28, 13.29). */
import { createCipheriv, createDecipheriv, createHmac } from 'node:crypto';
import type { Random } from '#src/base/ports.ts';
import { uint32 } from './message.ts';
import { type Framing, isRmcp, RMCP_HEADER, sameBytes } from './rmcp.ts';

export interface CipherSuite {
  readonly hash: 'sha1' | 'sha256';
  /** The numbers of the authentication, integrity and confidentiality algorithms. */
  readonly algorithms: readonly [number, number, number];
  /** The number of HMAC bytes in a datagram. */
  readonly codeBytes: number;
}

/** Both encrypt with AES-128 in CBC mode. */
export const CIPHER_SUITES: ReadonlyMap<string, CipherSuite> = new Map([
  ['3', { hash: 'sha1', algorithms: [1, 1, 1], codeBytes: 12 }],
  ['17', { hash: 'sha256', algorithms: [3, 4, 1], codeBytes: 16 }],
]);

const FORMAT = 0x06;
/** The payload type of an encrypted and authenticated IPMI message. */
const SEALED_MESSAGE = 0xc0;
const HEAD_BYTES = 16;
const BLOCK = 16;
const NEXT_HEADER = 0x07;
/** The length of the key derivation constants, which is the same for both hashes. */
const CONSTANT_BYTES = 20;

export function hmac({ hash }: CipherSuite, key: Uint8Array, ...parts: readonly Uint8Array[]): Buffer {
  return createHmac(hash, key).update(Buffer.concat(parts)).digest();
}

/** Builds a datagram. Handshake datagrams have no session id or sequence number. */
export function wrapPayload(type: number, payload: Buffer, sessionId = 0, sequence = 0): Buffer {
  const length = uint32(payload.length).subarray(0, 2);
  const head = [RMCP_HEADER, Buffer.of(FORMAT, type), uint32(sessionId), uint32(sequence), length];
  return Buffer.concat([...head, payload]);
}

/** Returns the payload, or undefined if the datagram has another type or is truncated. */
export function payloadOf(packet: Buffer, type: number): Buffer | undefined {
  if (packet.length < HEAD_BYTES || !isRmcp(packet)) return undefined;
  if (packet[4] !== FORMAT || packet[5] !== type) return undefined;
  const end = HEAD_BYTES + packet.readUInt16LE(14);
  return end <= packet.length ? packet.subarray(HEAD_BYTES, end) : undefined;
}

export interface SessionKeys {
  readonly suite: CipherSuite;
  /** The session integrity key, from which the others are derived. */
  readonly sik: Buffer;
  /** Each side is addressed by its own session id. */
  readonly consoleId: number;
  readonly bmcId: number;
}

export function framingV20({ suite, sik, consoleId, bmcId }: SessionKeys, random: Random): Framing {
  const integrityKey = hmac(suite, sik, Buffer.alloc(CONSTANT_BYTES, 1));
  const aesKey = hmac(suite, sik, Buffer.alloc(CONSTANT_BYTES, 2)).subarray(0, BLOCK);
  const authCode = (signed: Buffer): Buffer =>
    hmac(suite, integrityKey, signed.subarray(RMCP_HEADER.length)).subarray(0, suite.codeBytes);
  return {
    wrap({ sequence, message }) {
      const payload = encrypt(aesKey, random.bytes(BLOCK), message);
      const packet = wrapPayload(SEALED_MESSAGE, payload, bmcId, sequence);
      const fill = -(packet.length + 2) & 3;
      const signed = Buffer.concat([packet, Buffer.alloc(fill, 0xff), Buffer.of(fill, NEXT_HEADER)]);
      return Buffer.concat([signed, authCode(signed)]);
    },
    unwrap(packet) {
      const signed = packet.subarray(0, -suite.codeBytes);
      const payload = payloadOf(signed, SEALED_MESSAGE);
      if (payload === undefined || signed.readUInt32LE(6) !== consoleId) return undefined;
      if (!sameBytes(packet.subarray(signed.length), authCode(signed))) return undefined;
      const message = decrypt(aesKey, payload);
      return message && { sequence: signed.readUInt32LE(10), message };
    },
  };
}

function encrypt(key: Buffer, iv: Uint8Array, message: Buffer): Buffer {
  const fill = -(message.length + 1) & (BLOCK - 1);
  const trailer = Buffer.of(...Array.from({ length: fill }, (_, index) => index + 1), fill);
  const cipher = createCipheriv('aes-128-cbc', key, iv).setAutoPadding(false);
  return Buffer.concat([iv, cipher.update(Buffer.concat([message, trailer])), cipher.final()]);
}

function decrypt(key: Buffer, payload: Buffer): Buffer | undefined {
  if (payload.length < 2 * BLOCK || payload.length % BLOCK !== 0) return undefined;
  const cipher = createDecipheriv('aes-128-cbc', key, payload.subarray(0, BLOCK)).setAutoPadding(false);
  const plain = Buffer.concat([cipher.update(payload.subarray(BLOCK)), cipher.final()]);
  const length = plain.length - 1 - plain.readUInt8(plain.length - 1);
  return length < 0 ? undefined : plain.subarray(0, length);
}
