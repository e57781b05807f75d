/** Opens an IPMI 2.0 session with one cipher suite. */
import type { Refusal } from '../messages.ts';
import { startSession } from './bmc-session.ts';
import {
  CONFUSED,
  foreign,
  type Handshake,
  type Login,
  type NotOpened,
  randomNumber,
  refused,
  unanswered,
} from './login-result.ts';
import { hex } from './message.ts';
import {
  abandonment,
  agreedSession,
  type HandshakeReply,
  lacksCode,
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

export async function loginV20(login: Login, suite: CipherSuite, kg: Buffer | undefined): Promise<Handshake> {
  const { link, random, user, password, level, wait } = login;
  if (password.length > LONGEST_PASSWORD)
    return foreign(`does not accept passwords longer than ${LONGEST_PASSWORD} bytes`);
  const consoleId = randomNumber(random);
  const offer: Offer = { suite, user, password, kg, level, consoleId, nonce: random.bytes(NONCE_BYTES) };
  const opening = await exchange(
    login,
    (tag) => openSessionRequest(offer, tag),
    (packet) => readReply(packet, OPEN_SESSION_RESPONSE, consoleId),
  );
  if (opening === undefined) return unanswered(link);
  if (opening.status !== 0) return refusedSuite(opening);
  const bmcId = agreedSession(offer, opening);
  if (bmcId === undefined) return { kind: 'suite' };

  // The handshake is now completed even if the call is canceled, because a half-open session would occupy a slot.
  const committed = { ...wait, cancel: undefined };
  const inconclusive: Handshake = wait.once === true ? { kind: 'no-session' } : CONFUSED;
  const seen = { otherSession: false };
  const rakp2 = await exchange(
    { link, wait: committed },
    (tag) => rakp1(offer, bmcId, tag),
    (packet) => {
      // The network has duplicated Open Session, and the BMC may have replaced this session with the second one.
      const late = readReply(packet, OPEN_SESSION_RESPONSE, consoleId);
      seen.otherSession ||= late?.status === 0 && agreedSession(offer, late) !== bmcId;
      return readReply(packet, RAKP_2, consoleId);
    },
  );
  const proven = rakp2?.status === 0 ? readRakp2(offer, bmcId, rakp2) : undefined;
  if (proven === undefined) {
    if (rakp2?.status === 0) link.send(abandonment(bmcId));
    if (seen.otherSession) return inconclusive;
    if (rakp2 === undefined) return unanswered(link);
    if (rakp2.status === 0) return refused(lacksCode(rakp2) ? 'handshake' : 'password');
    return SESSION_GONE.includes(rakp2.status) ? inconclusive : notOpened(rakp2);
  }

  const rakp4 = await link.ask(
    () => link.send(proven.rakp3),
    (packet) => readReply(packet, RAKP_4, consoleId),
    committed,
  );
  const session = startSession(link, { framing: framingV20(proven.keys, random), id: bmcId, firstSent: 1 });
  if (rakp4?.status === 0 && proven.confirms(rakp4)) return { kind: 'opened', session, protocol: 'lanplus' };
  // The BMC may have opened the session anyway, or may still be waiting for RAKP 3.
  session.close();
  if (rakp4 === undefined) {
    link.send(abandonment(bmcId));
    return wait.once === true ? unanswered(link) : CONFUSED;
  }
  if (rakp4.status === 0) return refused('key');
  // The password has already been verified, so a BMC that rejects it has confused repeated messages.
  const isMixedUp = REFUSALS[rakp4.status] === 'password' || SESSION_GONE.includes(rakp4.status);
  return isMixedUp ? inconclusive : notOpened(rakp4);
}

/**
 * Sends Open Session or RAKP 1. The BMC generates a new session id or nonce for each copy, so only its last response is
 * valid. Tags identify the response to the last repetition. With `once`, a short wait also catches duplicates.
 */
async function exchange(
  { link, wait }: Pick<Login, 'link' | 'wait'>,
  request: (tag: number) => Buffer,
  read: (packet: Buffer) => HandshakeReply | undefined,
): Promise<HandshakeReply | undefined> {
  let tag = -1;
  let latest: HandshakeReply | undefined;
  const collect = (packet: Buffer): HandshakeReply | undefined => {
    const reply = read(packet);
    if (reply?.status === 0) latest = reply;
    return reply;
  };
  const first = await link.ask(() => link.send(request(++tag)), collect, wait);
  if (first?.status !== 0) return first;
  if (wait.once === true) await link.listen(collect, { ...wait, within: link.repeatAfter, exact: true });
  for (let due = tag; due > 0 && latest?.tag !== tag; due -= 1)
    if ((await link.listen(collect, wait))?.status !== 0) break;
  return latest;
}

/** Open Session names no user, so every refusal may be specific to the suite. */
function refusedSuite({ status }: HandshakeReply): NotOpened {
  if (NO_SUCH_SUITE.includes(status)) return { kind: 'suite' };
  const refusal = REFUSALS[status];
  return refused(refusal === 'full' || refusal === 'role' ? refusal : 'handshake');
}

function notOpened({ status }: HandshakeReply): NotOpened {
  if (NO_SUCH_SUITE.includes(status)) return { kind: 'suite' };
  const refusal = REFUSALS[status];
  return refusal === undefined ? foreign(`refused the login with status ${hex(status)}`) : refused(refusal);
}
