/** Starts the web page of a demo node. */
import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { askForLink, webPlaces } from '#src/api/web-links.ts';
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import { commandFile } from '#src/host/installation.ts';
import { user } from '../shared/user.ts';
import type { LocalNode } from './node.ts';

const VALID_MS: Millis = 12 * 3_600_000;
const START_MS: Millis = 30_000;
const POLL_MS: Millis = 100;

/** Returns a link that allows commands, or undefined if picket-web did not start. */
export async function startWebPage(
  directory: string,
  node: LocalNode,
  clock: Clock,
): Promise<string | undefined> {
  // With a log in its own directory, the process survives the node's power loss, and the demo's cleanup still finds it.
  mkdirSync(join(directory, 'web'));
  const log = openSync(join(directory, 'web', 'log'), 'a');
  const web = spawn(commandFile('picket-web'), ['--socket', node.socket], {
    detached: true,
    stdio: ['ignore', log, log],
  });
  web.on('error', () => {}).unref();
  closeSync(log);
  const request = { right: 'command', length: VALID_MS, who: user() } as const;
  for (const end = clock.now() + START_MS; web.exitCode === null && clock.now() < end; ) {
    const link = await askForLink(webPlaces(node.socket).socket, request);
    if (link !== undefined) return link.url;
    await pause(clock, POLL_MS);
  }
  return undefined;
}
