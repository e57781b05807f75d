/** The IPMI 2.0 handshake, in which both sides prove the password: Open Session and RAKP 1 to 4 (13.17 to 13.31). */
import { LEVELS } from './commands.ts';
import { uint32 } from './message.ts';
import { sameBytes } from './rmcp.ts';
import { type CipherSuite, hmac, payloadOf, type SessionKeys, wrapPayload } from './rmcp-plus.ts';

/** The payload types of the BMC's three replies. The type of each request is one less. */
export const OPEN_SESSION_RESPONSE = 0x11;
export const RAKP_2 = 0x13;
export const RAKP_4 = 0x15;

export const NONCE_BYTES = 16;
const GUID_BYTES = 16;
/** The role bit that requests a user lookup by name only. */
const BY_NAME = 0x10;
const INVALID_INTEGRITY_CHECK = 0x0f;
const ALGORITHM_BYTES = 8;

/** The console's parameters for a handshake. */
export interface Offer {
  readonly suite: CipherSuite;
  readonly user: Buffer;
  readonly password: Buffer;
  readonly kg: Buffer | undefined;
  readonly level: number;
  readonly consoleId: number;
  readonly nonce: Uint8Array;
}

export interface HandshakeReply {
  /** Repeats the tag of the request. */
  readonly tag: number;
  /** 0, or the reason for a refusal. */
  readonly status: number;
  /** The bytes after the console's session id. */
  readonly body: Buffer;
}

/** Parses a reply to this console. A refusal may lack the session id, because BMCs truncate it or leave the id zero. */
export function readReply(packet: Buffer, type: number, consoleId: number): HandshakeReply | undefined {
  const payload = payloadOf(packet, type);
  if (payload === undefined || payload.length < 2) return undefined;
  const status = payload.readUInt8(1);
  if (status === 0 && (payload.length < 8 || payload.readUInt32LE(4) !== consoleId)) return undefined;
  return { tag: payload.readUInt8(0), status, body: payload.subarray(8) };
}

export function openSessionRequest({ suite, level, consoleId }: Offer, tag = 0): Buffer {
  // 0 requests the highest level that the suite allows.
  const wanted = LEVELS[level] === 'ADMINISTRATOR' ? 0 : level;
  const algorithms = suite.algorithms.map((one, kind) =>
    Buffer.of(kind, 0, 0, ALGORITHM_BYTES, one, 0, 0, 0),
  );
  const payload = Buffer.concat([Buffer.of(tag, wanted, 0, 0), uint32(consoleId), ...algorithms]);
  return wrapPayload(OPEN_SESSION_RESPONSE - 1, payload);
}

/** Returns the BMC's session id, or undefined unless the BMC accepts exactly the offered suite. */
export function agreedSession({ suite }: Offer, { body }: HandshakeReply): number | undefined {
  const agrees = (one: number, kind: number): boolean => body[8 + kind * ALGORITHM_BYTES] === one;
  return suite.algorithms.every(agrees) ? body.readUInt32LE(0) : undefined;
}

export function rakp1({ level, user, nonce }: Offer, bmcId: number, tag: number): Buffer {
  const role = Buffer.of(BY_NAME | level, 0, 0, user.length);
  return wrapPayload(RAKP_2 - 1, Buffer.concat([Buffer.of(tag, 0, 0, 0), uint32(bmcId), nonce, role, user]));
}

/** The values derived from a RAKP 2 that proves the password. */
export interface Proven {
  readonly keys: SessionKeys;
  readonly rakp3: Buffer;
  /** Whether RAKP 4 shows that the BMC has the same keys, which requires the same K_g. */
  readonly confirms: (rakp4: HandshakeReply) => boolean;
}

/** Returns undefined if the BMC has a different password. */
export function readRakp2(offer: Offer, bmcId: number, { body }: HandshakeReply): Proven | undefined {
  const { suite, user, password, kg, level, consoleId, nonce } = offer;
  const theirs = body.subarray(0, NONCE_BYTES);
  const guid = body.subarray(NONCE_BYTES, NONCE_BYTES + GUID_BYTES);
  const who = Buffer.concat([Buffer.of(BY_NAME | level, user.length), user]);
  const expected = hmac(suite, password, uint32(consoleId), uint32(bmcId), nonce, theirs, guid, who);
  if (!beginsWith(body.subarray(NONCE_BYTES + GUID_BYTES), expected)) return undefined;
  const sik = hmac(suite, kg ?? password, nonce, theirs, who);
  const check = hmac(suite, sik, nonce, uint32(bmcId), guid).subarray(0, suite.codeBytes);
  return {
    keys: { suite, sik, consoleId, bmcId },
    rakp3: rakp3(0, bmcId, hmac(suite, password, theirs, uint32(consoleId), who)),
    confirms: (rakp4) => beginsWith(rakp4.body, check),
  };
}

/** Whether RAKP 2 has no authentication code or only zeros, which is how some BMCs respond to a broken suite. */
export function lacksCode({ body }: HandshakeReply): boolean {
  return body.subarray(NONCE_BYTES + GUID_BYTES).every((byte) => byte === 0);
}

/**
 * Builds a RAKP 3 that aborts the handshake, so that the BMC frees the session immediately. It is only valid after a
 * successful RAKP 2, and crashes pyghmi otherwise.
 */
export function abandonment(bmcId: number): Buffer {
  return rakp3(INVALID_INTEGRITY_CHECK, bmcId, Buffer.alloc(0));
}

function rakp3(status: number, bmcId: number, proof: Buffer): Buffer {
  return wrapPayload(RAKP_4 - 1, Buffer.concat([Buffer.of(0, status, 0, 0), uint32(bmcId), proof]));
}

function beginsWith(bytes: Buffer, expected: Buffer): boolean {
  return sameBytes(bytes.subarray(0, expected.length), expected);
}
