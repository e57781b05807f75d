/** `picket web`: a link to the web page of this node, which picket-web serves. Starts that where its unit does not run. */
import { askForLink, type Link, type LinkRequest, revokeLinks, webPlaces } from '#src/api/web-links.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { commandFile } from '#src/host/installation.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import { clockTime } from '#src/views/times.ts';
import { readHostname } from '../hostname.ts';
import { CliError } from '../run.ts';
import { socketPath } from '../socket-path.ts';
import { print, printError } from '../terminal.ts';
import { user } from '../user.ts';

export interface WebOptions {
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
/** Longest start of picket-web on a busy host. */
const START_WITHIN: Millis = 20_000;
const LOOK_MS: Millis = 100;

/** Exit code 0 when there is a link, or with --revoke none any more. */
export async function webCommand(options: WebOptions): Promise<number> {
  const json = options.json === true;
  const picketd = socketPath(options.socket);
  const { socket } = webPlaces(picketd);
  if (options.revoke === true) {
    const found = await revokeLinks(socket);
    const text = found ? 'all links are void' : 'picket-web does not run: nobody sees anything';
    print(json ? JSON.stringify({ ok: true, message: text }) : text);
    return 0;
  }
  const hours = Number(options.hours);
  if (!(hours > 0 && hours <= MOST_HOURS))
    throw new CliError(`--hours ${options.hours}: give a number from 1 to ${MOST_HOURS}`, 2);
  const right = options.look === true ? 'look' : 'command';
  const wanted: LinkRequest = { right, length: hours * HOUR, who: user() };
  const running = await askForLink(socket, wanted);
  if (running !== undefined && options.listen !== undefined)
    throw new CliError(
      'picket-web runs already: put --listen and what belongs to it into OPTIONS in /etc/default/picket-web, then: systemctl restart picket-web',
    );
  const link = running ?? (await start(picketd, socket, options, wanted));
  if (json) print(JSON.stringify({ ok: true, ...link, right }));
  else tell(link, right, await readHostname(createFiles()));
  return 0;
}

function tell({ url, expires, port }: Link, right: LinkRequest['right'], host: string): void {
  print(url);
  const what = right === 'look' ? 'for looking only' : 'for commands, too: give it to nobody';
  printError(`works until ${clockTime(expires, createClock().wall())}, ${what}`);
  if (port !== null)
    printError(`from another computer, type there first: ssh -L ${port}:127.0.0.1:${port} ${host}`);
}

async function start(
  picketd: string,
  socket: string,
  { listen, certificate, key }: WebOptions,
  wanted: LinkRequest,
): Promise<Link> {
  const [files, clock] = [createFiles(), createClock()];
  const folder = socket.replace(/\/[^/]*$/, '');
  const log = `${folder}/web.log`;
  await files.makeFolder(folder);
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
    await pause(clock, LOOK_MS);
  }
  const said = Buffer.from((await files.read(log)) ?? []).toString('utf8');
  const why =
    said
      .trimEnd()
      .split('\n')
      .at(-1)
      ?.replace(/^picket-web: /, '') ?? '';
  throw new CliError(`picket-web does not start: ${why === '' ? `see ${log}` : why}`);
}
