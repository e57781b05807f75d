/** Opens an IPMI 2.0 session with one cipher suite. */
import type { Refusal } from '../messages.ts';
import { startSession } from './bmc-session.ts';
import {
  foreign,
  type Login,
  type NotOpened,
  type Opened,
  randomNumber,
  refused,
  unanswered,
} from './login-result.ts';
import { hex } from './message.ts';
import {
  abandonment,
  agreedSession,
  type HandshakeReply,
  NONCE_BYTES,
  type Offer,
  OPEN_SESSION_RESPONSE,
  openSessionRequest,
  RAKP_2,
  RAKP_4,
  rakp1,
  readRakp2,
  readReply,
} from './rakp.ts';
import { type CipherSuite, framingV20 } from './rmcp-plus.ts';

const LONGEST_PASSWORD = 20;

/** Status codes of the handshake (IPMI 2.0, table 13-15). */
const NO_SUCH_SUITE: readonly number[] = [0x04, 0x05, 0x06, 0x07, 0x10, 0x11];
const SESSION_GONE: readonly number[] = [0x02, 0x08];
const REFUSALS: Readonly<Record<number, Refusal>> = {
  1: 'full',
  9: 'role',
  10: 'role',
  11: 'full',
  12: 'user',
  13: 'user',
  15: 'password',
  18: 'user',
};

export async function loginV20(
  login: Login,
  suite: CipherSuite,
  kg: Buffer | undefined,
): Promise<Opened | NotOpened> {
  const { link, random, user, password, level, wait } = login;
  if (password.length > LONGEST_PASSWORD)
    return foreign(`does not accept passwords longer than ${LONGEST_PASSWORD} bytes`);
  const consoleId = randomNumber(random);
  const offer: Offer = { suite, user, password, kg, level, consoleId, nonce: random.bytes(NONCE_BYTES) };
  const ask = (packet: Buffer, type: number): Promise<HandshakeReply | undefined> =>
    link.ask(
      () => link.send(packet),
      (reply) => readReply(reply, type, consoleId),
      wait,
    );

  const opening = await ask(openSessionRequest(offer), OPEN_SESSION_RESPONSE);
  if (opening?.status !== 0) return notOpened(login, opening);
  const bmcId = agreedSession(offer, opening);
  if (bmcId === undefined) return { kind: 'suite' };

  const rakp2 = await challenge(login, offer, bmcId);
  const proven = rakp2?.status === 0 ? readRakp2(offer, bmcId, rakp2) : undefined;
  if (proven === undefined) {
    link.send(abandonment(bmcId));
    return rakp2?.status === 0 ? refused('password') : notOpened(login, rakp2);
  }

  const rakp4 = await ask(proven.rakp3, RAKP_4);
  const session = startSession(link, { framing: framingV20(proven.keys, random), id: bmcId, firstSent: 1 });
  if (rakp4?.status === 0 && proven.confirms(rakp4)) return { kind: 'opened', session, protocol: 'lanplus' };
  // The BMC may have opened the session anyway, or may still be waiting for RAKP 3.
  session.close();
  if (rakp4 === undefined) link.send(abandonment(bmcId));
  if (rakp4?.status === 0) return refused('key');
  // The password has already been verified, so a BMC that rejects it has confused repeated messages.
  return rakp4 !== undefined && REFUSALS[rakp4.status] === 'password'
    ? { kind: 'no-session' }
    : notOpened(login, rakp4);
}

/** Sends RAKP 1. The BMC generates a new nonce for each copy, so after a retry only the last response is valid. */
async function challenge(
  { link, wait }: Login,
  offer: Offer,
  bmcId: number,
): Promise<HandshakeReply | undefined> {
  let tag = -1;
  const read = (packet: Buffer): HandshakeReply | undefined => readReply(packet, RAKP_2, offer.consoleId);
  let reply = await link.ask(() => link.send(rakp1(offer, bmcId, ++tag)), read, wait);
  for (let due = tag; due > 0 && reply?.status === 0 && reply.tag !== tag; due -= 1) {
    const later = await link.listen(read, wait);
    if (later?.status !== 0) break;
    reply = later;
  }
  return reply;
}

function notOpened({ link }: Login, reply: HandshakeReply | undefined): NotOpened {
  if (reply === undefined) return unanswered(link);
  if (NO_SUCH_SUITE.includes(reply.status)) return { kind: 'suite' };
  if (SESSION_GONE.includes(reply.status)) return { kind: 'no-session' };
  const refusal = REFUSALS[reply.status];
  return refusal === undefined
    ? foreign(`refused the login with status ${hex(reply.status)}`)
    : refused(refusal);
}
