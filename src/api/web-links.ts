/**
 * Requests links for `picket web` from picket-web, over a separate Unix socket with the same permissions as picketd's.
 */
import type { Millis } from '#src/base/ports.ts';
import { connect, DEFAULT_SOCKET, readAll } from './client.ts';
import { asControlError, ControlError } from './client-error.ts';
import type { RevokeLinks, WebLink } from './types/web-links.ts';

export interface LinkRequest {
  readonly right: 'look' | 'command';
  /** How long the link is valid. */
  readonly length: Millis;
  /** The user name under which commands are recorded. */
  readonly who: string;
  /** The operator who issues a named link, which every node accepts. Without this field, the link is local. */
  readonly by?: string;
}

export interface Link {
  readonly url: string;
  /** Wall-clock ms. */
  readonly expires: Millis;
  /** The loopback port for an SSH tunnel; null if the page has its own address. */
  readonly port: number | null;
  readonly id: string;
  readonly local: boolean;
  /** Why the link is local although that was not requested. */
  readonly cause?: string;
}

/** Returns the paths of picket-web's socket and link file for a given picketd. */
export function webPlaces(controlSocket: string): { readonly socket: string; readonly links: string } {
  // The systemd unit cannot write to the directory of picketd's socket.
  if (controlSocket === DEFAULT_SOCKET)
    return { socket: '/run/picket-web/web.sock', links: '/var/lib/picket-web/links' };
  const directory = controlSocket.replace(/[^/]*$/, '');
  return { socket: `${directory}web.sock`, links: `${directory}web-links` };
}

const RESPONSE_TIMEOUT: Millis = 15_000;

/** Returns undefined if picket-web is not running. Rejects with ControlError. */
export function askForLink(socket: string, wanted: LinkRequest): Promise<Link | undefined> {
  return ask(socket, '/link', wanted) as Promise<Link | undefined>;
}

/** Returns no links if picket-web is not running. Rejects with ControlError. */
export async function localLinks(socket: string): Promise<readonly WebLink[]> {
  const reply = (await ask(socket, '/list', {})) as { readonly links: readonly WebLink[] } | undefined;
  return reply?.links ?? [];
}

/** Revokes local links, and returns their IDs. Returns undefined if picket-web is not running. Rejects with ControlError. */
export async function revokeLinks(
  socket: string,
  { match, by }: RevokeLinks,
): Promise<readonly string[] | undefined> {
  const reply = await ask(socket, match === undefined ? '/revoke' : '/revoke-matching', { match, by });
  return reply === undefined
    ? undefined
    : ((reply as { readonly revoked?: readonly string[] }).revoked ?? []);
}

async function ask(socketPath: string, path: string, body: object): Promise<unknown> {
  try {
    const options = { path, method: 'POST', timeout: RESPONSE_TIMEOUT };
    const response = await connect(socketPath, options, JSON.stringify(body), timedOut);
    const found = JSON.parse(await readAll(response)) as Readonly<Record<string, unknown>>;
    if (response.statusCode === 200) return found;
    throw new ControlError('refused', String(found['detail']));
  } catch (error) {
    const failure = asControlError(error, socketPath, 'picket-web');
    if (failure.kind === 'no-daemon' && failure.code !== 'EINVAL') return undefined;
    throw failure;
  }
}

function timedOut(after: Millis): ControlError {
  return new ControlError('timeout', `picket-web did not respond within ${after / 1_000} s`);
}
