/** `picket web`: prints a link to this node's web page, and starts picket-web if it is not running. */
import { askForLink, type Link, type LinkRequest, revokeLinks, webPlaces } from '#src/api/web-links.ts';
import { clockTime } from '#src/conditions/times.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { commandFile } from '#src/host/installation.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { readHostname } from '../hostname.ts';
import { CliError } from '../run.ts';
import { socketPath } from '../socket-path.ts';
import { print, printError } from '../terminal.ts';
import { user } from '../user.ts';

export interface WebOptions {
  readonly readOnly?: boolean;
  readonly look?: boolean;
  readonly hours: string;
  readonly revoke?: boolean;
  readonly listen?: string;
  readonly certificate?: string;
  readonly key?: string;
  readonly json?: boolean;
  readonly socket?: string;
}

const HOUR: Millis = 3_600_000;
const MOST_HOURS = 8_760;
/** The time that picket-web may need to start on a busy host. */
const START_WITHIN: Millis = 20_000;
const POLL_MS: Millis = 100;

/** Returns exit code 0 once a link was printed or, with --revoke, all links are invalid. */
export async function webCommand(options: WebOptions): Promise<number> {
  const json = options.json === true;
  const picketd = socketPath(options.socket);
  const { socket } = webPlaces(picketd);
  if (options.revoke === true) {
    const found = await revokeLinks(socket);
    const text = found
      ? 'all links were revoked'
      : 'picket-web is not running, so the web page is not accessible';
    print(json ? JSON.stringify({ ok: true, message: text }) : text);
    return 0;
  }
  const hours = Number(options.hours);
  if (!(hours > 0 && hours <= MOST_HOURS))
    throw new CliError(`invalid --hours ${options.hours}: specify a number from 1 to ${MOST_HOURS}`, 2);
  const right = (options.readOnly ?? options.look) === true ? 'look' : 'command';
  const wanted: LinkRequest = { right, length: hours * HOUR, who: user() };
  const running = await askForLink(socket, wanted);
  if (running !== undefined && options.listen !== undefined)
    throw new CliError(
      'picket-web is already running. Add --listen and its related options to OPTIONS in /etc/default/picket-web, then run: systemctl restart picket-web',
    );
  const link = running ?? (await start(picketd, socket, options, wanted));
  if (json) print(JSON.stringify({ ok: true, ...link, right }));
  else printLink(link, right, await readHostname(createFiles()));
  return 0;
}

function printLink({ url, expires, port }: Link, right: LinkRequest['right'], host: string): void {
  print(url);
  const what = right === 'look' ? 'The link is read-only.' : 'The link allows commands, so do not share it.';
  printError(`Valid until ${clockTime(expires, createClock().wall())}. ${what}`);
  if (port !== null)
    printError(
      `To open it on another computer, first run this there: ssh -L ${port}:127.0.0.1:${port} ${host}`,
    );
}

async function start(
  picketd: string,
  socket: string,
  { listen, certificate, key }: WebOptions,
  wanted: LinkRequest,
): Promise<Link> {
  const [files, clock] = [createFiles(), createClock()];
  const directory = socket.replace(/\/[^/]*$/, '');
  const log = `${directory}/web.log`;
  await files.makeDirectory(directory);
  await files.remove(log);
  const given = Object.entries({ socket: picketd, listen, certificate, key });
  const args = given.flatMap(([name, value]) => (value === undefined ? [] : [`--${name}`, value]));
  const env = { PATH: process.env['PATH'] ?? '/usr/sbin:/usr/bin:/sbin:/bin' };
  let ended = false;
  const spec = { file: commandFile('picket-web'), args: [...args, '--while-used'], env, log };
  await createCommands().launch(spec, () => {
    ended = true;
  });
  const deadline = clock.now() + START_WITHIN;
  for (;;) {
    const link = await askForLink(socket, wanted);
    if (link !== undefined) return link;
    if (ended || clock.now() > deadline) break;
    await pause(clock, POLL_MS);
  }
  const logText = Buffer.from((await files.read(log)) ?? []).toString('utf8');
  const why =
    logText
      .trimEnd()
      .split('\n')
      .at(-1)
      ?.replace(/^picket-web: /, '') ?? '';
  throw new CliError(`picket-web failed to start: ${why === '' ? `see ${log}` : why}`);
}
