/** A web server for an in-memory cluster, and helpers that send requests to it. */
import { type IncomingHttpHeaders, request } from 'node:http';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { createControlClient } from '#src/api/client.ts';
import { type Access, openAccess, type Right } from '#src/apps/web/access.ts';
import { isLoopback } from '#src/apps/web/guard.ts';
import { readPage } from '#src/apps/web/page-files.ts';
import type { WebServer } from '#src/apps/web/server.ts';
import { openSite } from '#src/apps/web/site.ts';
import { createWhatIf } from '#src/apps/web/what-if.ts';
import type { Clock } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { createRandom } from '#src/host/random.ts';
import type { Live } from '#src/views/web/model.ts';
import { type Served, serve } from '#test/api/serve.ts';
import { BIN } from '#test/cli/run-cli.ts';
import { SILENT } from '#test/host/silent-log.ts';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
  /** The body as JSON. */
  readonly body: Readonly<Record<string, unknown>>;
}

export interface Asked {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

export interface Site extends Served {
  readonly web: WebServer;
  readonly access: Access;
  readonly port: number;
  ask(path: string, asked?: Asked): Promise<Answer>;
  /** A POST as the page itself sends it. */
  post(path: string, body: object, cookie?: string): Promise<Answer>;
  /** The cookie of a new link. */
  cookie(right: Right, length?: number): Promise<string>;
  /** Follows the page's stream until an update satisfies `fits`. */
  live(cookie: string, fits: (live: Live) => boolean): Promise<Live>;
}

const HOUR = 3_600_000;

export async function openPage(clock: Clock = createClock()): Promise<Site> {
  const served = await serve();
  const ports = { files: createFiles(), random: createRandom(), clock, log: SILENT };
  const access = await openAccess(join(served.directory, 'links'), ports);
  const client = createControlClient(served.socketPath);
  const server = await openSite({
    place: { scheme: 'http', isOurs: isLoopback },
    address: { host: '127.0.0.1', port: 0 },
    page: await readPage(undefined, ports.files),
    whatIf: createWhatIf({
      client,
      commands: createCommands(),
      program: `${BIN}/picket`,
      socket: served.socketPath,
      path: process.env['PATH'] ?? '/usr/bin:/bin',
    }),
    access,
    clock,
    log: SILENT,
    reader: client,
    commander: client,
  });
  onTestFinished(() => server.close());
  const { port } = server;
  const ask: Site['ask'] = (path, asked = {}) => send(port, path, asked);
  return {
    ...served,
    web: server,
    access,
    port,
    ask,
    post: (path, body, cookie = '') =>
      ask(path, {
        method: 'POST',
        headers: { 'content-type': 'application/json', origin: `http://127.0.0.1:${port}`, cookie },
        body: JSON.stringify(body),
      }),
    async cookie(right, length = HOUR) {
      const { token } = await access.grant(right, 'erika', length);
      return `other=1; ${access.cookie}=${token}`;
    },
    live: (cookie, fits) => follow(port, cookie, fits),
  };
}

function send(port: number, path: string, { method = 'GET', headers = {}, body }: Asked): Promise<Answer> {
  return new Promise((done, failed) => {
    const sent = request({ port, host: '127.0.0.1', path, method, headers, agent: false }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (piece: string) => {
        text += piece;
      });
      response.on('error', failed);
      response.on('end', () => {
        const isJson = /json/.test(response.headers['content-type'] ?? '');
        const found = isJson ? (JSON.parse(text) as Answer['body']) : {};
        done({ status: response.statusCode ?? 0, headers: response.headers, text, body: found });
      });
    });
    sent.on('error', failed);
    sent.end(body);
  });
}

/** Rejects if the stream ends before an update satisfies `fits`. */
function follow(port: number, cookie: string, fits: (live: Live) => boolean): Promise<Live> {
  return new Promise((done, failed) => {
    const sent = request(
      { port, host: '127.0.0.1', path: '/live', headers: { cookie }, agent: false },
      (response) => {
        let rest = '';
        response.setEncoding('utf8').on('data', (piece: string) => {
          const messages = (rest + piece).split('\n\n');
          rest = messages.pop() ?? '';
          for (const message of messages) {
            const live = JSON.parse(message.replace(/^data: /, '')) as Live;
            if (!fits(live)) continue;
            done(live);
            sent.destroy();
          }
        });
        response.on('end', () => failed(new Error('the stream has ended')));
      },
    );
    sent.on('error', failed);
    sent.end();
  });
}
