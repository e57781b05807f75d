/** How `picket web` asks picket-web for a link: over a unix socket of its own, with the permissions of picketd's. */
import { request } from 'node:http';
import type { Millis } from '#src/host/ports.ts';
import { DEFAULT_SOCKET } from './client.ts';
import { asControlError, ControlError } from './client-error.ts';

export interface LinkRequest {
  readonly right: 'look' | 'command';
  /** How long the link works, ms. */
  readonly length: Millis;
  /** User under whose name commands are recorded. */
  readonly who: string;
}

export interface Link {
  readonly url: string;
  /** Wall-clock ms. */
  readonly expires: Millis;
  /** Port on loopback, for a way through ssh; null where the page has an address of its own. */
  readonly port: number | null;
}

/** Places of picket-web for a picketd: its socket, and the file of its links. */
export function webPlaces(controlSocket: string): { readonly socket: string; readonly links: string } {
  // The unit's program may not write where picketd's socket is.
  if (controlSocket === DEFAULT_SOCKET)
    return { socket: '/run/picket-web/web.sock', links: '/var/lib/picket-web/links' };
  const folder = controlSocket.replace(/[^/]*$/, '');
  return { socket: `${folder}web.sock`, links: `${folder}web-links` };
}

const ANSWER_WITHIN: Millis = 10_000;

/** Undefined where no picket-web runs. Rejects with ControlError. */
export function askForLink(socket: string, wanted: LinkRequest): Promise<Link | undefined> {
  return ask(socket, '/link', wanted) as Promise<Link | undefined>;
}

/** Makes all links void, and ends what they have opened. False where no picket-web runs. Rejects with ControlError. */
export async function revokeLinks(socket: string): Promise<boolean> {
  return (await ask(socket, '/revoke', {})) !== undefined;
}

async function ask(socketPath: string, path: string, body: object): Promise<unknown> {
  try {
    const { status, text } = await post(socketPath, path, JSON.stringify(body));
    const found = JSON.parse(text) as Readonly<Record<string, unknown>>;
    if (status === 200) return found;
    throw new ControlError('refused', String(found['detail']));
  } catch (error) {
    const failure = asControlError(error, socketPath, 'picket-web');
    if (failure.kind === 'no-daemon' && failure.code !== 'EINVAL') return undefined;
    throw failure;
  }
}

function post(
  socketPath: string,
  path: string,
  body: string,
): Promise<{ readonly status: number; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const sent = request({ socketPath, path, method: 'POST', timeout: ANSWER_WITHIN }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (piece: string) => {
        text += piece;
      });
      response.on('error', reject);
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
    });
    sent.on('timeout', () =>
      sent.destroy(
        new ControlError('timeout', `picket-web did not answer within ${ANSWER_WITHIN / 1_000} s`),
      ),
    );
    sent.on('error', reject);
    sent.end(body);
  });
}
