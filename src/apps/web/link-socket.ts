/**
 * The Unix socket from which `picket web` gets its links. It has the same permissions as picketd's socket, so only
 * users who may run commands on this host can authorize a browser. Only the requester sees a token; it is never stored.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { ProblemError, problem } from '#src/api/problem.ts';
import { onlyFields, readBody, textField } from '#src/api/request.ts';
import type { SocketFiles } from '#src/api/server.ts';
import type { Link } from '#src/api/web-links.ts';
import { HostError, type Log, type Millis } from '#src/host/ports.ts';
import type { Access } from './access.ts';

export interface LinkSocketOptions {
  readonly socketPath: string;
  readonly sockets: Pick<SocketFiles, 'publish'> & {
    claim(path: string, program: string): Promise<string>;
  };
  readonly access: Access;
  /** The page's address, without a token. */
  readonly url: string;
  /** See Link. */
  readonly port: number | null;
  readonly revoked: () => void;
  readonly log: Log;
}

const MAX_VALIDITY: Millis = 366 * 86_400_000;

/** Serves until the program exits. Rejects with HostError if another picket-web is running or the socket fails. */
export async function openLinkSocket(options: LinkSocketOptions): Promise<void> {
  const { socketPath, sockets, log } = options;
  const bound = await sockets.claim(socketPath, 'picket-web');
  const server = createServer((request, response) => {
    answer(options, request).then(
      (found) => reply(response, 200, found),
      (error: unknown) => {
        if (error instanceof ProblemError) return reply(response, error.problem.status, error.problem);
        log.error({ err: error }, 'cannot create a link');
        const why = error instanceof HostError ? error.message : 'see its log for details';
        reply(response, 500, problem(500, `picket-web cannot create a link: ${why}`));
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

async function answer(
  { access, url, port, revoked, log }: LinkSocketOptions,
  request: IncomingMessage,
): Promise<object> {
  const body = await readBody(request);
  if (request.url === '/revoke') {
    await access.revoke();
    revoked();
    log.info({}, 'all links were revoked');
    return {};
  }
  onlyFields(body, ['right', 'length', 'who']);
  const { right, length } = body;
  const who = textField(body, 'who') ?? '';
  if (right !== 'look' && right !== 'command')
    throw new ProblemError(problem(400, 'right must be look or command'));
  if (typeof length !== 'number' || !(length > 0 && length <= MAX_VALIDITY))
    throw new ProblemError(problem(400, 'a link can be valid for at most one year'));
  const { token, pass } = await access.grant(right, who, length);
  log.info({ right, who, expires: new Date(pass.expires).toISOString() }, 'link created');
  // Browsers do not send the URL fragment to a server, so the token appears in no log.
  return { url: `${url}/#${token}`, expires: pass.expires, port } satisfies Link;
}

function reply(response: ServerResponse, status: number, document: object): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(document));
}
