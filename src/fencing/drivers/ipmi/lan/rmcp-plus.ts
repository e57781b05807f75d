/** Datagrams of IPMI 2.0: plain during the handshake, then signed and encrypted (IPMI 2.0, 13.6, 13.28, 13.29). Pure. */
import { createCipheriv, createDecipheriv, createHmac } from 'node:crypto';
import type { Random } from '#src/host/ports.ts';
import { uint32 } from './message.ts';
import { type Framing, isRmcp, RMCP_HEADER, sameBytes } from './rmcp.ts';

export interface CipherSuite {
  readonly hash: 'sha1' | 'sha256';
  /** Numbers of its algorithms for authentication, integrity and confidentiality. */
  readonly algorithms: readonly [number, number, number];
  /** Bytes of an HMAC that a datagram carries. */
  readonly codeBytes: number;
}

/** Both encrypt with AES-128 in CBC mode. */
export const CIPHER_SUITES: ReadonlyMap<string, CipherSuite> = new Map([
  ['3', { hash: 'sha1', algorithms: [1, 1, 1], codeBytes: 12 }],
  ['17', { hash: 'sha256', algorithms: [3, 4, 1], codeBytes: 16 }],
]);

const FORMAT = 0x06;
/** Payload type of an IPMI message that is encrypted and authenticated. */
const SEALED_MESSAGE = 0xc0;
const HEAD_BYTES = 16;
const BLOCK = 16;
const NEXT_HEADER = 0x07;
/** Length of the constants from which the keys are derived, with either hash. */
const CONSTANT_BYTES = 20;

export function hmac({ hash }: CipherSuite, key: Uint8Array, ...parts: readonly Uint8Array[]): Buffer {
  return createHmac(hash, key).update(Buffer.concat(parts)).digest();
}

/** A datagram; without id and sequence, one of the handshake. */
export function wrapPayload(type: number, payload: Buffer, sessionId = 0, sequence = 0): Buffer {
  const length = uint32(payload.length).subarray(0, 2);
  const head = [RMCP_HEADER, Buffer.of(FORMAT, type), uint32(sessionId), uint32(sequence), length];
  return Buffer.concat([...head, payload]);
}

/** Payload of a datagram of that type; undefined for any other, and for one that is cut short. */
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
  /** Each side has an id of its own for the session, and is addressed by it. */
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
