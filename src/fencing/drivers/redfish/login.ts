/**
 * Authenticates requests with Basic or, if the BMC rejects that, with a session. After a wrong password, only sessions
 * are tried, so that each further attempt causes a single failed login.
 */
import type { Millis } from '#src/base/ports.ts';
import { CALLED_OFF } from '#src/fencing/drivers/driver.ts';
import { type LoginLimit, loginLimit } from '#src/fencing/drivers/login-limit.ts';
import { type Channel, connect, localPath, type Request, resolveLink, send } from './http.ts';
import type { Account, Session } from './memory.ts';
import { CallFailure, invalid, mustChangePassword, type Reply, refusal, rejectedLogin } from './messages.ts';
import { link, messageNames } from './resources.ts';

export interface Call extends Channel {
  readonly account: Account;
  readonly stop: AbortSignal;
  /** Runs password_script at most once. */
  readonly password: () => Promise<string>;
  /** The time spent on requests whose results are remembered. */
  discoveryMs: Millis;
  /** Set if the call uses a session only to save logins. A refused session then does not affect the account. */
  prefersSession?: boolean;
}

/** How long a login waits for the outcome of another one. */
const LOGIN_WAIT: Millis = 2_000;

export async function sendAuthenticated(call: Call, request: Request): Promise<Reply> {
  const { held, learned } = call;
  if (held.session !== undefined) {
    const reply = await send(call, request, { 'X-Auth-Token': held.session.token });
    if (!isRejected(reply)) return reply;
    // A kept session may have expired.
    if (learned.kept.session === held.session) learned.kept.session = undefined;
    if (reply.status !== 401) void logOutSeparately(call, held.session);
    held.session = undefined;
  }
  const password = await call.password();
  if (call.account.scheme === 'basic' && call.prefersSession !== true) {
    // A power command with a known password does not wait for other requests.
    const wait = request.isCommand && call.account.accepted === password ? 0 : LOGIN_WAIT;
    const reply = await withinLimit(call, password, wait, async () =>
      call.account.scheme === 'basic' ? sendBasic(call, request, password) : undefined,
    );
    if (reply !== undefined) return reply;
  }
  const { token } = await logIn(call);
  const reply = await send(call, request, { 'X-Auth-Token': token });
  if (!isRejected(reply)) return reply;
  throw call.prefersSession === true ? noSession(call, password, reply) : reject(call, password, reply);
}

function isRejected(reply: Reply): boolean {
  return reply.status === 401 || (reply.status === 403 && mustChangePassword(reply));
}

/** Returns undefined if a session should be tried instead. */
async function sendBasic(call: Call, request: Request, password: string): Promise<Reply | undefined> {
  const { account, settings } = call;
  // Most BMCs send no challenge, so the credentials accompany the first request.
  const encoded = Buffer.from(`${settings.user}:${password}`).toString('base64');
  const reply = await send(call, request, { Authorization: `Basic ${encoded}` });
  if (!isRejected(reply)) {
    if (reply.status < 300) accept(call, password);
    return reply;
  }
  if (mustChangePassword(reply)) throw reject(call, password, reply);
  [account.accepted, account.scheme] = [undefined, 'session'];
  const limit = limitOf(call, password);
  // After a failure of IPMI or of a concurrent request, the session has to wait, or it could be the third failed login.
  if (limit.hasFailedRecently) throw reject(call, password, reply);
  limit.inconclusive();
  return undefined;
}

function limitOf({ ports, settings: { host, port, user } }: Call, password: string): LoginLimit {
  return loginLimit(ports.clock, { host, user, password, service: `redfish ${port}` });
}

/** Runs a request that contains the password, unless it could lock the account. */
async function withinLimit<T>(
  call: Call,
  password: string,
  wait: Millis,
  login: () => Promise<T>,
): Promise<T> {
  const limit = limitOf(call, password);
  // Connecting first keeps the calls to an unreachable BMC from waiting for each other.
  if (!limit.wasRefused) await connect(call);
  const isRoutine = call.account.accepted === password;
  const attempt = limit.attempt(async () => ({ value: await login() }), wait, call.stop, isRoutine);
  const result = await unlessStopped(attempt, call.stop);
  if ('failure' in result) throw new CallFailure(result);
  return result.value;
}

function unlessStopped<T>(work: Promise<T>, stop: AbortSignal): Promise<T> {
  return new Promise((resolve, fail) => {
    const abort = (): void => fail(new CallFailure(CALLED_OFF));
    if (stop.aborted) abort();
    stop.addEventListener('abort', abort);
    void work.then(resolve, fail).finally(() => stop.removeEventListener('abort', abort));
  });
}

function accept(call: Call, password: string): void {
  call.account.accepted = password;
  limitOf(call, password).accepted();
}

function reject(call: Call, password: string, reply: Reply): CallFailure {
  call.account.accepted = undefined;
  call.account.wasRejected = true;
  return new CallFailure(limitOf(call, password).refused(rejectedLogin(call.settings, reply)));
}

export async function logIn(call: Call): Promise<Session> {
  const { account, held, learned, settings } = call;
  const password = await call.password();
  return withinLimit(call, password, LOGIN_WAIT, async () => {
    if (learned.sessionsPath === undefined) await readRoot(call);
    const path = localPath(call, learned.sessionsPath ?? `${settings.root}SessionService/Sessions`);
    // The BMC may allow no second session.
    const previous = learned.kept.session;
    learned.kept.session = undefined;
    if (previous?.location !== undefined)
      await send(call, { method: 'DELETE', path: previous.location }, { 'X-Auth-Token': previous.token });
    await connect(call);
    // The login is not canceled with the call, because only its response identifies the session to delete.
    const channel = { ...call, held: { ...held }, stop: undefined };
    held.connection = undefined;
    const reply = await send(channel, {
      method: 'POST',
      path,
      body: { UserName: settings.user, Password: password },
    }).finally(() =>
      call.stop.aborted ? channel.held.connection?.close() : Object.assign(held, channel.held),
    );
    const token = reply.headers['x-auth-token'];
    if (reply.status >= 300 || token === undefined) throw loginFailure(call, password, reply);
    const [location] = [reply.headers['location'], link(reply.body)].flatMap(
      (one) => (one && resolveLink(call, one)) || [],
    );
    const session = { token, location };
    if (call.stop.aborted) void logOutSeparately(call, session);
    else held.session = session;
    if (mustChangePassword(reply)) throw reject(call, password, reply);
    // Basic may have failed only because the password was wrong at the time.
    if (account.wasRejected && !limitOf(call, password).hasFailedRecently)
      [account.scheme, account.wasRejected] = ['basic', false];
    accept(call, password);
    return session;
  });
}

export class NoSession extends CallFailure {}

function noSession(call: Call, password: string, reply: Reply): NoSession {
  if ([400, 401, 403].includes(reply.status)) limitOf(call, password).inconclusive();
  return new NoSession(refusal(call.settings, 'the login', reply).failed);
}

function loginFailure(call: Call, password: string, reply: Reply): CallFailure {
  const { status } = reply;
  const names = messageNames(reply.body);
  if (call.prefersSession === true) return noSession(call, password, reply);
  if (status < 300) return invalid(call.settings, 'accepted the login, but returned no session token');
  if ([404, 405, 501].includes(status)) {
    // The BMC has no sessions, so the rejection of Basic was final.
    [call.account.scheme, call.learned.sessionsPath] = ['basic', undefined];
    return reject(call, password, { ...reply, status: 401 });
  }
  // Basic needs no free session, and may have been enabled since it was rejected.
  if (names.includes('SessionLimitExceeded') && !limitOf(call, password).hasFailedRecently)
    [call.account.scheme, call.account.accepted] = ['basic', undefined];
  const hasOtherCause = names.some((name) => /SessionLimitExceeded|licen[cs]e/i.test(name));
  // iLO rejects a wrong password with 400.
  if ([400, 401, 403].includes(status) && !hasOtherCause) return reject(call, password, reply);
  return refusal(call.settings, 'the login', reply);
}

/** Reads the service root, which needs no login. */
export async function readRoot(channel: Channel): Promise<Reply> {
  const reply = await send(channel, { method: 'GET', path: channel.settings.root });
  channel.learned.sessionsPath = link(reply.body, 'Links', 'Sessions');
  return reply;
}

/** Deletes the session, even if its call has been canceled. Never rejects. */
export async function logOut(channel: Channel, { token, location }: Session): Promise<void> {
  if (location === undefined) return;
  const request = { method: 'DELETE', path: location } as const;
  await send({ ...channel, stop: undefined }, request, { 'X-Auth-Token': token }).catch(() => undefined);
}

/** Uses a connection of its own, so that the call does not have to wait. */
async function logOutSeparately(call: Call, session: Session): Promise<void> {
  const channel: Channel = { ...call, held: {} };
  await logOut(channel, session);
  channel.held.connection?.close();
}
