/**
 * The Unix socket from which `picket web` gets its links. It has the same permissions as picketd's socket, so only
 * users who may run commands on this host can authorize a browser. Only the requester sees a token; it is never stored.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { readBody } from '#src/api/body.ts';
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import { respond, SERVER_OPTIONS, serveClients } from '#src/api/http-limits.ts';
import { ProblemError, problem, refuse } from '#src/api/problem.ts';
import { onlyFields, textField } from '#src/api/request.ts';
import type { SocketFiles } from '#src/api/server.ts';
import type { Link, LinkRequest } from '#src/api/web-links.ts';
import { type Host, HostError, type Millis } from '#src/base/ports.ts';
import { type Access, newToken, type Pass } from './access.ts';
import { recordActivity } from './record-activity.ts';

export interface LinkSocketOptions extends Pick<Host, 'clock' | 'random' | 'log'> {
  readonly socketPath: string;
  readonly sockets: Pick<SocketFiles, 'publish'> & {
    claim(path: string, program: string): Promise<string>;
  };
  readonly access: Access;
  /** The page's address, without a token. */
  readonly url: string;
  /** See Link. */
  readonly port: number | null;
  readonly client: ControlClient;
}

const MAX_CLIENTS = 256;
const MAX_VALIDITY: Millis = 366 * 86_400_000;

/** Serves until the program exits. Rejects with HostError if another picket-web is running or the socket fails. */
export async function openLinkSocket(options: LinkSocketOptions): Promise<void> {
  const { socketPath, sockets, log } = options;
  const bound = await sockets.claim(socketPath, 'picket-web');
  const server = createServer(SERVER_OPTIONS);
  serveClients(server, { maxClients: MAX_CLIENTS }, (request, response) => {
    answer(options, request).then(
      (found) => reply(response, 200, found),
      (error: unknown) => {
        if (error instanceof ProblemError) return reply(response, error.problem.status, error.problem);
        log.error({ err: error }, 'cannot store the links');
        const why = error instanceof HostError ? error.message : 'see its log for details';
        reply(response, 500, problem(500, `picket-web cannot store its links: ${why}`));
      },
    );
  });
  await new Promise<void>((resolve, reject) => {
    server.on('error', (error: NodeJS.ErrnoException) =>
      reject(new HostError(error.code ?? 'EIO', `cannot listen at ${socketPath}: ${error.message}`)),
    );
    server.listen(bound, resolve);
  });
  await sockets.publish(bound, socketPath, 'write');
}

async function answer(options: LinkSocketOptions, request: IncomingMessage): Promise<object> {
  const { access, client, log } = options;
  const body = await readBody(request);
  if (request.url === '/list') return { links: access.list() };
  if (request.url === '/revoke' || request.url === '/revoke-matching') {
    const revoked = await access.revoke(textField(body, 'match'));
    for (const pass of revoked)
      recordActivity(client, log, pass, 'revoked', textField(body, 'by') ?? 'an operator');
    return { revoked: revoked.map(({ id }) => id) };
  }
  onlyFields(body, ['right', 'length', 'who', 'by']);
  const { right, length } = body;
  const who = textField(body, 'who') ?? 'unknown';
  if (right !== 'look' && right !== 'command') refuse(400, 'right must be look or command');
  if (typeof length !== 'number' || !(length > 0 && length <= MAX_VALIDITY))
    refuse(400, 'a link can be valid for at most one year');
  const by = textField(body, 'by');
  return issue(options, { right, length, who, ...(by !== undefined && { by }) });
}

/** A named link is local if the cluster cannot store it, because an operator needs the page most during an outage. */
async function issue(
  { access, client, clock, random, url, port, log }: LinkSocketOptions,
  { right, length, who, by }: LinkRequest,
): Promise<Link> {
  // Browsers do not send the URL fragment to a server, so the token appears in no log.
  const linkOf = (token: string, { id, expires }: Pass) => ({ url: `${url}/#${token}`, expires, port, id });
  let cause: string | undefined;
  if (by !== undefined) {
    const { token, tokenHash, id } = newToken(random);
    const pass = { id, who, right, by, expires: Math.round(clock.wall() + length) };
    try {
      const { code, message } = await client.webLinks.issue({ ...pass, tokenHash });
      if (code === 'SUCCESS') return { ...linkOf(token, pass), local: false };
      cause = message;
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      cause = error.summary;
    }
  }
  // The cluster may have stored the first token after all, so it is discarded.
  const { token, pass } = await access.grant(right, who, length, by);
  recordActivity(client, log, pass, 'issued');
  return { ...linkOf(token, pass), local: true, ...(cause && { cause }) };
}

function reply(response: ServerResponse, status: number, document: object): void {
  respond(response, status, { 'content-type': 'application/json' }, JSON.stringify(document));
}
