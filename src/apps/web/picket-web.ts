/**
 * picket-web serves a node's web page. Like the command line, it uses picketd's sockets. It runs as a separate process,
 * so that browsers cannot delay heartbeats.
 *
 * No browser connects to picketd. Pages arrive fully rendered, and a command is sent as the line that an administrator
 * would type.
 */
import { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { dirname } from 'node:path';
import { parseArgs } from 'node:util';
import { createControlClient, DEFAULT_SOCKET } from '#src/api/client.ts';
import { webPlaces } from '#src/api/web-links.ts';
import { versionLine } from '#src/apps/cli/version.ts';
import { type Address, HostError, type Millis } from '#src/base/ports.ts';
import { escapeControls } from '#src/base/safe-text.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import * as sockets from '#src/host/control-socket.ts';
import { createFiles } from '#src/host/files.ts';
import { commandFile, pageDirectory } from '#src/host/installation.ts';
import { createLog, logForm } from '#src/host/log.ts';
import { createRandom } from '#src/host/random.ts';
import { openAccess } from './access.ts';
import { isLoopback, type Place } from './guard.ts';
import { openLinkSocket } from './link-socket.ts';
import { readPage } from './page-files.ts';
import type { WebOptions, WebServer } from './server.ts';
import { openSite, type SiteOptions } from './site.ts';
import { createWhatIf } from './what-if.ts';

const USAGE = `usage: picket-web [options]

  --socket PATH          picketd's control socket (default $PICKET_SOCKET or ${DEFAULT_SOCKET})
  --listen ADDRESS:PORT  default 127.0.0.1:7420, or a free port if that is in use; non-loopback addresses require TLS
  --certificate FILE     TLS certificate chain (PEM)
  --key FILE             TLS private key (PEM)
  --while-used           exit when no valid link remains
  --version
  --help

To get a link, run: picket web
`;

const DEFAULT_PORT = 7420;
/** EX_CONFIG from sysexits(3). systemd does not restart the service after this exit code. */
const EXIT_CONFIG = 78;
const IDLE_CHECK_MS: Millis = 60_000;

interface Settings {
  readonly socket: string;
  /** If undefined, listens on loopback, on the default port if it is free. */
  readonly listen: Address | undefined;
  readonly certificate: string | undefined;
  readonly key: string | undefined;
  readonly whileUsed: boolean;
}

function fail(line: string, code: number): never {
  process.stderr.write(escapeControls(`picket-web: ${line}\n`));
  process.exit(code);
}

async function settings(): Promise<Settings> {
  try {
    const text = { type: 'string' } as const;
    const flag = { type: 'boolean', default: false } as const;
    const { values } = parseArgs({
      options: {
        socket: text,
        listen: text,
        certificate: text,
        key: text,
        'while-used': flag,
        version: flag,
        help: flag,
      },
    });
    if (values.help || values.version) {
      process.stdout.write(values.help ? USAGE : `${await versionLine()}\n`);
      process.exit(0);
    }
    const { socket = process.env['PICKET_SOCKET'] || DEFAULT_SOCKET, certificate, key } = values;
    if ((certificate === undefined) !== (key === undefined))
      throw new Error('--certificate and --key must be used together');
    const listen = values.listen === undefined ? undefined : addressOf(values.listen);
    if (certificate === undefined && listen !== undefined && !isLoopback(listen.host))
      throw new Error(`traffic to ${values.listen} would be unencrypted: specify --certificate and --key`);
    return { socket, listen, certificate, key, whileUsed: values['while-used'] };
  } catch (error) {
    return fail(`${(error as Error).message}; see picket-web --help`, 2);
  }
}

function addressOf(text: string): Address {
  const [, host = '', port = ''] = /^(.+):(\d{1,5})$/.exec(text) ?? [];
  if (host === '' || Number(port) > 65_535) throw new Error(`--listen ${text}: expected ADDRESS:PORT`);
  return { host: host.replace(/^\[(.*)\]$/, '$1'), port: Number(port) };
}

const files = createFiles();

async function readText(path: string): Promise<string> {
  const data = await files.read(path).catch((error: HostError) => fail(error.message, EXIT_CONFIG));
  return Buffer.from(data ?? fail(`${path} does not exist`, EXIT_CONFIG)).toString('utf8');
}

/** With TLS, the page is served under the names in the certificate and under the listen address. */
async function secured(
  certificate: string,
  key: string,
  { host }: Address,
): Promise<{ readonly place: Place; readonly tls: NonNullable<WebOptions['tls']>; readonly name: string }> {
  const tls = { cert: await readText(certificate), key: await readText(key) };
  try {
    const x509 = new X509Certificate(tls.cert);
    const [first] = /(?<=DNS:)[\w.-]+/.exec(x509.subjectAltName ?? '') ?? [];
    const named = (name: string): string | undefined =>
      isIP(name) === 0 ? x509.checkHost(name) : x509.checkIP(name);
    const isOurs = (hostname: string): boolean => {
      const bare = hostname.replace(/^\[(.*)\]$/, '$1');
      return bare === host || isLoopback(hostname) || named(bare) !== undefined;
    };
    return { place: { scheme: 'https', isOurs }, tls, name: first ?? host };
  } catch (error) {
    return fail(`${certificate} is not a valid certificate: ${(error as Error).message}`, EXIT_CONFIG);
  }
}

/** Prefers the default port so that SSH tunnels keep working, and falls back to any free port. */
async function serve(options: Omit<SiteOptions, 'address'>, listen: Address | undefined): Promise<WebServer> {
  if (listen !== undefined) return openSite({ ...options, address: listen });
  const host = '127.0.0.1';
  try {
    return await openSite({ ...options, address: { host, port: DEFAULT_PORT } });
  } catch (error) {
    if (!(error instanceof HostError) || error.code !== 'EADDRINUSE') throw error;
    return await openSite({ ...options, address: { host, port: 0 } });
  }
}

async function run({ socket, listen, certificate, key, whileUsed }: Settings): Promise<void> {
  const [clock, random] = [createClock(), createRandom()];
  const log = createLog({ level: 'info', ...logForm(process.env) });
  const places = webPlaces(socket);
  for (const path of Object.values(places)) await files.makeDirectory(dirname(path));
  const access = await openAccess(places.links, { files, random, clock, log });
  const commander = createControlClient(socket);
  const tls =
    certificate === undefined || key === undefined
      ? undefined
      : await secured(certificate, key, listen ?? { host: '127.0.0.1', port: 0 });
  const server = await serve(
    {
      place: tls?.place ?? { scheme: 'http', isOurs: isLoopback },
      ...(tls && { tls: tls.tls }),
      page: await readPage(pageDirectory(), files),
      whatIf: createWhatIf({
        client: commander,
        commands: createCommands(),
        program: commandFile('picket'),
        socket,
        path: process.env['PATH'] ?? '/usr/sbin:/usr/bin:/sbin:/bin',
      }),
      reader: createControlClient(socket.replace(/[^/]*$/, 'status.sock')),
      commander,
      access,
      clock,
      log,
    },
    listen,
  );
  const name = tls?.name ?? listen?.host ?? '127.0.0.1';
  const url = `${tls === undefined ? 'http' : 'https'}://${name.includes(':') ? `[${name}]` : name}:${server.port}`;
  const port = isLoopback(name) ? server.port : null;
  await openLinkSocket({
    socketPath: places.socket,
    sockets,
    access,
    url,
    port,
    client: commander,
    clock,
    random,
    log,
  });
  log.info({ url, picketd: socket, pid: process.pid }, 'picket-web is ready');

  const exitIfUnused = async (): Promise<void> => {
    const isFound = (await files.stat(places.socket).catch(() => undefined)) !== undefined;
    // While picketd does not respond, the links of the cluster are unknown.
    const isShared = await commander.webLinks.list().then(
      ({ links }) => links.length > 0,
      () => true,
    );
    if (!isFound || !(isShared || access.list().length > 0)) process.exit(0);
    clock.after(IDLE_CHECK_MS, () => void exitIfUnused());
  };
  if (whileUsed) clock.after(IDLE_CHECK_MS, () => void exitIfUnused());
}

const chosen = await settings();
for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => process.exit(0));

try {
  await run(chosen);
} catch (error) {
  if (error instanceof HostError) fail(error.message, 1);
  throw error;
}
