/**
 * Where `picket web` gets its links: a unix socket with the permissions of picketd's, so that who may give commands on this host
 * may also let a browser do so. A token is told to nobody else, and stands in no file.
 */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { ProblemError, problem } from '#src/api/problem.ts';
import { onlyFields, readBody, textField } from '#src/api/request.ts';
import type { SocketFiles } from '#src/api/server.ts';
import type { Link } from '#src/api/web-links.ts';
import { HostError, type Log, type Millis } from '#src/host/ports.ts';
import type { Access } from './access.ts';

export interface DoorOptions {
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

const LONGEST: Millis = 366 * 86_400_000;

/** Serves until the program ends. Rejects with HostError when another picket-web is there, or the socket can't be made. */
export async function openDoor(options: DoorOptions): Promise<void> {
  const { socketPath, sockets, log } = options;
  const bound = await sockets.claim(socketPath, 'picket-web');
  const server = createServer((request, response) => {
    answer(options, request).then(
      (found) => reply(response, 200, found),
      (error: unknown) => {
        if (error instanceof ProblemError) return reply(response, error.problem.status, error.problem);
        log.error({ err: error }, 'a link could not be made');
        const why = error instanceof HostError ? error.message : 'its log has the details';
        reply(response, 500, problem(500, `picket-web can't make a link: ${why}`));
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
  { access, url, port, revoked, log }: DoorOptions,
  request: IncomingMessage,
): Promise<object> {
  const body = await readBody(request);
  if (request.url === '/revoke') {
    await access.revoke();
    revoked();
    log.info({}, 'all links are void');
    return {};
  }
  onlyFields(body, ['right', 'length', 'who']);
  const { right, length } = body;
  const who = textField(body, 'who') ?? '';
  if (right !== 'look' && right !== 'command')
    throw new ProblemError(problem(400, 'right must be look or command'));
  if (typeof length !== 'number' || !(length > 0 && length <= LONGEST))
    throw new ProblemError(problem(400, 'a link works for a year at most'));
  const { token, pass } = await access.grant(right, who, length);
  log.info({ right, who, expires: new Date(pass.expires).toISOString() }, 'a link was made');
  // Behind the # it is sent to no server, and stands in no log.
  return { url: `${url}/#${token}`, expires: pass.expires, port } satisfies Link;
}

function reply(response: ServerResponse, status: number, document: object): void {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(document));
}
