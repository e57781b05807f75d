/** The account of the Redfish test server: Basic authentication, sessions, and lockout. */
import type { Machine } from '../management.ts';
import { canonical, jsonBody, problem, type RedfishRequest, type Reply } from './http.ts';
import type { Quirks } from './quirks.ts';
import { at } from './trees.ts';

export interface Account {
  readonly user: string;
  readonly password: string;
}

export class Logins {
  /** Token to session URI. */
  readonly sessions = new Map<string, string>();
  readonly #account: Account;
  readonly #quirks: Quirks;
  readonly #machine: Machine;
  readonly #now: () => number;
  readonly #usedAt = new Map<string, number>();
  #failures = 0;
  #created = 0;

  constructor(account: Account, quirks: Quirks, machine: Machine, now: () => number) {
    this.#now = now;
    this.#account = account;
    this.#quirks = quirks;
    this.#machine = machine;
  }

  get locked(): boolean {
    return this.#failures >= (this.#quirks.lockoutAfter ?? Number.POSITIVE_INFINITY);
  }

  /** Handles a POST to the session collection. */
  open(request: RedfishRequest): Reply {
    this.#expire();
    const body = jsonBody(request);
    const [user, password] = [at(body, 'UserName'), at(body, 'Password')];
    if (typeof user !== 'string' || typeof password !== 'string') return problem(400, 'PropertyMissing');
    if (!this.#verify(`${user}:${password}`)) return this.#unauthorized();
    if (this.sessions.size >= (this.#quirks.sessionLimit ?? 16)) return problem(503, 'SessionLimitExceeded');
    this.#created += 1;
    const [token, uri] = [`t0ken-${this.#created}`, `${canonical(request.path)}/${this.#created}`];
    this.sessions.set(token, uri);
    this.#usedAt.set(token, this.#now());
    const notice = this.#quirks.passwordChangeRequired && {
      '@Message.ExtendedInfo': [{ MessageId: 'Base.1.8.PasswordChangeRequired' }],
    };
    return {
      status: 201,
      headers: { 'X-Auth-Token': token, Location: uri },
      body: { '@odata.id': uri, UserName: user, ...notice },
    };
  }

  close(uri: string): Reply {
    const [token] = [...this.sessions].find(([, session]) => session === uri) ?? [];
    if (token === undefined) return problem(404, 'ResourceMissingAtURI');
    this.sessions.delete(token);
    return { status: 204 };
  }

  /** The rejection of a request, or undefined if the request may proceed. */
  reject({ method, headers }: RedfishRequest): Reply | undefined {
    const token = headers['x-auth-token'];
    this.#expire();
    if (typeof token === 'string') this.#usedAt.set(token, this.#now());
    const basic =
      this.#quirks.basic === 'disabled' ? undefined : /^Basic (.*)/.exec(headers.authorization ?? '');
    const accepted =
      typeof token === 'string'
        ? this.sessions.has(token)
        : basic?.[1] !== undefined && this.#verify(Buffer.from(basic[1], 'base64').toString());
    if (!accepted) return this.#unauthorized();
    const mustChange = this.#quirks.passwordChangeRequired && method !== 'DELETE';
    return mustChange ? problem(403, 'PasswordChangeRequired') : undefined;
  }

  #expire(): void {
    for (const [token, usedAt] of this.#usedAt)
      if (this.#now() - usedAt > (this.#quirks.sessionIdleMs ?? Infinity)) this.sessions.delete(token);
  }

  #verify(credentials: string): boolean {
    const accepted = !this.locked && credentials === `${this.#account.user}:${this.#account.password}`;
    this.#failures = accepted ? 0 : this.#failures + 1;
    if (!accepted) this.#machine.refusals += 1;
    return accepted;
  }

  #unauthorized(): Reply {
    const challenge = this.#quirks.basic === undefined && { 'WWW-Authenticate': 'Basic realm="Redfish"' };
    return { ...problem(401, 'NoValidSession'), headers: { ...challenge } };
  }
}
