/**
 * Keeps other web pages out: a browser sends requests for any page that it shows, also to this host. So a request has to name
 * this program as its host (or a stranger's name could point here), and one from a page has to come from ours. Pure.
 */
import type { IncomingHttpHeaders } from 'node:http';

export interface Place {
  readonly scheme: 'http' | 'https';
  /** Whether the page is reached by that name or address. */
  readonly isOurs: (hostname: string) => boolean;
}

/** Why the request is refused; undefined when it may go on. */
export function objection(method: string, headers: IncomingHttpHeaders, place: Place): string | undefined {
  const { host = '', origin, 'content-type': type = '' } = headers;
  const own = originOf(`${place.scheme}://${host}`);
  if (own === undefined || !place.isOurs(new URL(own).hostname))
    return 'this page is not reached by that name: use the link as picket web prints it';
  const isRead = method === 'GET' || method === 'HEAD';
  if (origin === undefined ? !isRead : originOf(origin) !== own) return 'another page has sent this request';
  return isRead || /^application\/json\b/.test(type) ? undefined : 'the body must be JSON';
}

function originOf(text: string): string | undefined {
  const url = URL.parse(text);
  // Whatever else stands in a Host header is no host.
  return url !== null && url.pathname === '/' && url.username === '' && url.search === '' && url.hash === ''
    ? url.origin
    : undefined;
}

/** Names of this host that no other one can have. */
export function isLoopback(hostname: string): boolean {
  return /^(?:localhost|127(?:\.\d{1,3}){3}|\[?::1\]?)$/i.test(hostname);
}

/** The value of a cookie; undefined without one. */
export function cookieOf({ cookie = '' }: IncomingHttpHeaders, name: string): string | undefined {
  const found = cookie.split(';').find((one) => one.trimStart().startsWith(`${name}=`));
  return found?.trim().slice(name.length + 1);
}
