/** Identifies the link of a browser. A session is a cookie that holds the link's token, so no server has session state. */
import type { IncomingHttpHeaders } from 'node:http';
import { ProblemError, problem, refuse } from '#src/api/problem.ts';
import type { Clock } from '#src/base/ports.ts';
import type { Access, Pass } from './access.ts';
import { CLUSTER_COOKIE, type Verdict, type VerifyTokens } from './cluster-links.ts';
import { cookiesOf, type Place } from './guard.ts';

export interface Sessions {
  check(headers: IncomingHttpHeaders): Promise<Verdict>;
  /** Throws ProblemError unless the browser has a valid link. */
  reader(headers: IncomingHttpHeaders): Promise<Pass>;
  /** Throws ProblemError unless the browser may run commands. */
  operator(headers: IncomingHttpHeaders): Promise<Pass>;
  /** Returns the Set-Cookie headers for a token. Throws ProblemError unless its link is valid. */
  open(
    token: string,
    headers: IncomingHttpHeaders,
  ): Promise<{ readonly pass: Pass; readonly cookies: readonly string[] }>;
}

const NO_LINK = 'a link is required: run picket web on this host';
const EXPIRED = 'this link has expired or was revoked: run picket web on this host to get a new one';

export function createSessions(access: Access, verify: VerifyTokens, place: Place, clock: Clock): Sessions {
  async function verdictOf(local: string, shared: readonly string[]): Promise<Verdict> {
    const pass = access.check(local);
    return pass === undefined ? verify(shared) : { kind: 'valid', pass, cookie: access.cookie };
  }

  function check(headers: IncomingHttpHeaders): Promise<Verdict> {
    const cookies = cookiesOf(headers);
    const shared = [...cookies].flatMap(([name, token]) => (name.startsWith(CLUSTER_COOKIE) ? token : []));
    return verdictOf(cookies.get(access.cookie) ?? '', shared);
  }

  async function session(headers: IncomingHttpHeaders): Promise<Extract<Verdict, { kind: 'valid' }>> {
    return valid(await check(headers), clusterCookies(headers).length > 0 ? EXPIRED : NO_LINK);
  }

  /** Scripts cannot read the cookie, and other sites cannot send it. */
  function cookieText(name: string, value: string, seconds: number): string {
    const secure = place.scheme === 'https' ? '; Secure' : '';
    return `${name}=${value}; Path=/; Max-Age=${seconds}; HttpOnly; SameSite=Strict${secure}`;
  }

  return {
    check,
    reader: async (headers) => (await session(headers)).pass,
    async operator(headers) {
      const { pass, restriction } = await session(headers);
      if (pass.right !== 'command')
        refuse(403, 'this link is read-only; to run commands, get a link with: picket web');
      if (restriction !== undefined) throw new ProblemError(restriction);
      return pass;
    },
    async open(token, headers) {
      const { pass, cookie } = valid(await verdictOf(token, [token]), EXPIRED);
      const seconds = Math.max(1, Math.floor((pass.expires - clock.wall()) / 1_000));
      // The browser must not fall back to an earlier link, which may have more rights.
      const earlier = cookie === access.cookie ? clusterCookies(headers) : [access.cookie];
      const removed = earlier.map((name) => cookieText(name, '', 0));
      return { pass, cookies: [cookieText(cookie, token, seconds), ...removed] };
    },
  };
}

function clusterCookies(headers: IncomingHttpHeaders): readonly string[] {
  return [...cookiesOf(headers).keys()].filter((name) => name.startsWith(CLUSTER_COOKIE));
}

function valid(verdict: Verdict, denial: string): Extract<Verdict, { kind: 'valid' }> {
  if (verdict.kind === 'valid') return verdict;
  throw new ProblemError(verdict.kind === 'invalid' ? problem(401, denial) : verdict.problem);
}
