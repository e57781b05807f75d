/** IPMI 1.5 datagrams, which are also used until the BMC is known to support IPMI 2.0 (IPMI 2.0, 13.6 and 22.17). */
import { createHash, timingSafeEqual } from 'node:crypto';
import { padded, uint32 } from './message.ts';

/** RMCP 1.0, no acknowledgment requested, class IPMI. */
export const RMCP_HEADER = Buffer.from([0x06, 0x00, 0xff, 0x07]);

/** The IPMI 1.5 authentication types. */
export const AUTH_TYPES = { NONE: 0, MD2: 1, MD5: 2, PASSWORD: 4 } as const;
export const PASSWORD_BYTES = 16;
const CODE_BYTES = 16;
/** RMCP header, authentication type, sequence number, session id. */
const HEAD_BYTES = 13;

/** A message with its session sequence number. */
export interface Numbered {
  readonly sequence: number;
  readonly message: Buffer;
}

/** Wraps the messages of one session in datagrams, and unwraps them. */
export interface Framing {
  wrap(numbered: Numbered): Buffer;
  /** Returns undefined unless the datagram belongs to this session and is correctly authenticated. */
  unwrap(packet: Buffer): Numbered | undefined;
}

export function isRmcp(packet: Buffer): boolean {
  return packet[0] === RMCP_HEADER[0] && packet[3] === RMCP_HEADER[3];
}

/** Compares in constant time. */
export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && timingSafeEqual(a, b);
}

export function framingV15(authType: number, sessionId: number, password: Uint8Array): Framing {
  const key = padded(password, PASSWORD_BYTES);
  const id = uint32(sessionId);
  const lengthAt = HEAD_BYTES + (authType === AUTH_TYPES.NONE ? 0 : CODE_BYTES);

  function authCode({ sequence, message }: Numbered): Buffer {
    if (authType === AUTH_TYPES.NONE) return Buffer.alloc(0);
    if (authType === AUTH_TYPES.PASSWORD) return key;
    return createHash('md5')
      .update(Buffer.concat([key, id, message, uint32(sequence), key]))
      .digest();
  }

  return {
    wrap: (numbered) =>
      Buffer.concat([
        ...[RMCP_HEADER, Buffer.of(authType), uint32(numbered.sequence), id, authCode(numbered)],
        ...[Buffer.of(numbered.message.length), numbered.message],
      ]),
    unwrap(packet) {
      if (packet.length <= lengthAt || !isRmcp(packet)) return undefined;
      if (packet[4] !== authType || packet.readUInt32LE(9) !== sessionId) return undefined;
      const end = lengthAt + 1 + packet.readUInt8(lengthAt);
      if (packet.length < end) return undefined;
      const numbered = { sequence: packet.readUInt32LE(5), message: packet.subarray(lengthAt + 1, end) };
      return sameBytes(packet.subarray(HEAD_BYTES, lengthAt), authCode(numbered)) ? numbered : undefined;
    },
  };
}

/** The framing of requests outside a session. */
export const SESSIONLESS: Framing = framingV15(AUTH_TYPES.NONE, 0, Buffer.alloc(0));
