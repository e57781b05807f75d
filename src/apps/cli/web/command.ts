/** `picket web`: prints a link to this node's web page, and starts picket-web if it is not running. */

import { askForLink, type Link, type LinkRequest, webPlaces } from '#src/api/web-links.ts';
import { type Millis, pause, readText } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { dayAndTime } from '#src/conditions/times.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { commandFile } from '#src/host/installation.ts';
import { readHostname } from '../shared/hostname.ts';
import { CliError } from '../shared/run.ts';
import { socketPath } from '../shared/socket-path.ts';
import { print, printError, printJson } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { listCommand, revokeCommand } from './manage.ts';

export interface WebOptions {
  readonly readOnly?: boolean;
  readonly look?: boolean;
  readonly hours: string;
  readonly name?: string;
  readonly list?: boolean;
  readonly revoke?: true | string;
  readonly all?: boolean;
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

/** Returns exit code 0 once a link was printed or, with --revoke, the links are invalid. */
export async function webCommand(options: WebOptions): Promise<number> {
  const json = options.json === true;
  const picketd = socketPath(options.socket);
  const { socket } = webPlaces(picketd);
  const { name, revoke, all = false } = options;
  if (all && revoke !== true) throw new CliError('--all is only valid as picket web --revoke --all', 2);
  if (options.list === true) return listCommand(picketd, json);
  if (revoke !== undefined) {
    const match = revoke === true ? {} : { match: checkedName('--revoke', revoke) };
    return revokeCommand(picketd, { ...match, ...(all && { all }), by: user() }, json);
  }
  const hours = Number(options.hours);
  if (!(hours > 0 && hours <= MOST_HOURS))
    throw new CliError(`invalid --hours ${options.hours}: specify a number from 1 to ${MOST_HOURS}`, 2);
  const right = (options.readOnly ?? options.look) === true ? 'look' : 'command';
  const wanted: LinkRequest = {
    right,
    length: hours * HOUR,
    who: user(),
    ...(name !== undefined && { who: checkedName('--name', name), by: user() }),
  };
  const running = await askForLink(socket, wanted);
  if (running !== undefined && options.listen !== undefined)
    throw new CliError(
      'picket-web is already running. Add --listen and its related options to OPTIONS in /etc/default/picket-web, then run: systemctl restart picket-web',
    );
  const link = running ?? (await start(picketd, socket, options, wanted));
  if (json) printJson({ ok: true, ...link, right, who: wanted.who });
  else printLink(link, wanted, await readHostname(createFiles()));
  return 0;
}

function checkedName(option: string, name: string): string {
  if (name.trim() !== '' && name.length <= 256 && oneLine(name) === name && !/#[\w-]{43}/.test(name))
    return name;
  // The value is not repeated, because it may be a link.
  throw new CliError(`invalid ${option}: specify a name of 1 to 256 printable characters, not a link`, 2);
}

function printLink(
  { url, expires, port, id, local, cause }: Link,
  { right, who, by }: LinkRequest,
  host: string,
): void {
  print(url);
  const what = right === 'look' ? 'The link is read-only.' : 'The link allows commands, so do not share it.';
  printError(`Valid until ${dayAndTime(expires, createClock().wall())}. ${what}`);
  if (id !== undefined) {
    const scope =
      local === true ? `only on ${host}${cause === undefined ? '' : `: ${cause}`}` : 'on every node';
    printError(`Issued to ${who} with the ID ${id}. The link works ${scope}.`);
  }
  if (by === undefined) printError('For a link that works on every node, run: picket web --name NAME');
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
  const lastLine = (await readText(files, log))?.trimEnd().split('\n').at(-1) ?? '';
  const why = lastLine.replace(/^picket-web: /, '');
  throw new CliError(`picket-web failed to start: ${why === '' ? `see ${log}` : why}`);
}
