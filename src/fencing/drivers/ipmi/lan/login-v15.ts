/** Opens an IPMI 1.5 session with Get Session Challenge and Activate Session (IPMI 2.0, 22.16 and 22.17). */
import type { Refusal } from '../messages.ts';
import { startSession } from './bmc-session.ts';
import { APP } from './commands.ts';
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
import {
  decodeResponse,
  encodeRequest,
  hex,
  padded,
  type Request,
  type Response,
  uint32,
} from './message.ts';
import { type Framing, framingV15, PASSWORD_BYTES, SESSIONLESS } from './rmcp.ts';

export const USER_BYTES = 16;
const CHALLENGE_BYTES = 16;

/** Completion codes of the two commands. */
const NO_CHALLENGE: Readonly<Record<number, Refusal>> = { 129: 'user', 130: 'user' };
const NOT_ACTIVATED: Readonly<Record<number, Refusal>> = {
  129: 'full',
  130: 'full',
  131: 'full',
  134: 'role',
};

export async function loginV15(login: Login, authType: number): Promise<Handshake> {
  const { link, random, user, password, level, wait } = login;
  if (password.length > PASSWORD_BYTES)
    return foreign(`does not accept passwords longer than ${PASSWORD_BYTES} bytes with IPMI 1.5`);
  /** `framings` returns the framings in which the response may arrive. */
  const ask = (
    request: Request,
    own: Framing,
    framings: (packet: Buffer) => readonly Framing[],
    timeout = wait,
  ) =>
    link.ask(
      () => link.send(own.wrap({ sequence: 0, message: encodeRequest(request, 0) })),
      (packet): Response | undefined => {
        const received = framings(packet).flatMap((framing) => framing.unwrap(packet) ?? [])[0];
        return received && decodeResponse(received.message, request, 0);
      },
      timeout,
    );

  const named = { netFn: APP, command: 0x39, data: [authType, ...padded(user, USER_BYTES)] };
  const challenge = await ask(named, SESSIONLESS, () => [SESSIONLESS]);
  if (challenge === undefined) return unanswered(link);
  if (challenge.code !== 0 || challenge.data.length < 4 + CHALLENGE_BYTES)
    return notOpened(NO_CHALLENGE, challenge);

  // The BMC numbers its datagrams from this value, which distinguishes them from a replayed session.
  const firstHeard = randomNumber(random);
  const data = [authType, level, ...challenge.data.subarray(4, 4 + CHALLENGE_BYTES), ...uint32(firstHeard)];
  const temporary = framingV15(authType, challenge.data.readUInt32LE(0), password);
  const activated = await ask(
    { netFn: APP, command: 0x3a, data },
    temporary,
    // Some BMCs respond with the temporary id, and others with the final one.
    (packet) => (packet.length < 13 ? [] : [framingV15(authType, packet.readUInt32LE(9), password)]),
    // Each copy would be a failed login if the password is wrong.
    { within: wait.within, once: true },
  );
  // A BMC silently drops messages that are signed with the wrong password, which looks like a lost datagram.
  if (activated === undefined) return wait.once === true ? unanswered(link, refused('password')) : CONFUSED;
  if (activated.code !== 0 || activated.data.length < 9) return notOpened(NOT_ACTIVATED, activated);

  const id = activated.data.readUInt32LE(1);
  const firstSent = activated.data.readUInt32LE(5) || 1;
  const session = startSession(link, {
    framing: framingV15(authType, id, password),
    id,
    firstSent,
    firstHeard,
  });
  return { kind: 'opened', session, protocol: 'lan' };
}

function notOpened(refusals: Readonly<Record<number, Refusal>>, { code }: Response): NotOpened {
  const refusal = refusals[code];
  return refusal === undefined
    ? foreign(`refused the login with completion code ${hex(code)}`)
    : refused(refusal);
}
