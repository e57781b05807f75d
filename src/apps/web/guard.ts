/**
 * Rejects cross-site requests, which any page that is open in the browser can send. The Host header must name this
 * server (to prevent DNS rebinding), and a request from a page must have this server's origin.
 */
import type { IncomingHttpHeaders } from 'node:http';

export interface Place {
  readonly scheme: 'http' | 'https';
  /** Whether the page is served under that name or address. */
  readonly isOurs: (hostname: string) => boolean;
}

/** Returns the reason to reject the request, or undefined if it is allowed. */
export function objection(method: string, headers: IncomingHttpHeaders, place: Place): string | undefined {
  const { host = '', origin, 'content-type': type = '' } = headers;
  const own = originOf(`${place.scheme}://${host}`);
  if (own === undefined || !place.isOurs(new URL(own).hostname))
    return 'this page is not served under that host name: use the link exactly as picket web prints it';
  const isRead = method === 'GET' || method === 'HEAD';
  if (origin === undefined ? !isRead : originOf(origin) !== own)
    return 'cross-origin requests are not allowed';
  return isRead || /^application\/json\b/.test(type) ? undefined : 'the body must be JSON';
}

function originOf(text: string): string | undefined {
  const url = URL.parse(text);
  // A Host header that contains anything more than a host and port is invalid.
  return url !== null && url.pathname === '/' && url.username === '' && url.search === '' && url.hash === ''
    ? url.origin
    : undefined;
}

/** Whether the name can only refer to this host. */
export function isLoopback(hostname: string): boolean {
  return /^(?:localhost|127(?:\.\d{1,3}){3}|\[?::1\]?)$/i.test(hostname);
}

/** Returns the values of the cookies by name. */
export function cookiesOf({ cookie = '' }: IncomingHttpHeaders): ReadonlyMap<string, string> {
  return new Map(
    [...cookie.matchAll(/(?:^|;) *([^=; ][^=;]*)=([^;]*)/g)].map(([, name = '', value = '']) => [
      name,
      value,
    ]),
  );
}
