/** `picket simulate`: loads the configuration and the current state, simulates events, and prints the outcome. */

import { isCib } from '#src/admin/import/pacemaker/document.ts';
import { type ControlClient, createControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { trialConfig } from '#src/apps/cli/import/pacemaker.ts';
import { findConfig } from '#src/apps/cli/shared/given-file.ts';
import { CliError } from '#src/apps/cli/shared/run.ts';
import { socketPath } from '#src/apps/cli/shared/socket-path.ts';
import { palette, print, printError, width } from '#src/apps/cli/shared/terminal.ts';
import { HostError } from '#src/base/ports.ts';
import { createFiles } from '#src/host/files.ts';
import type { FailureOutcome } from '#src/sim/whatif/every-failure.ts';
import {
  loadSimulatedConfig,
  type Question,
  WrongQuestion,
  whatIf,
  whatIfAnythingFails,
} from '#src/sim/whatif/question.ts';
import type { OutputStyle } from '#src/views/columns.ts';
import { everyFailureText } from './every-failure-text.ts';
import { eventsText, simulatedText } from './text.ts';

export interface SimulateOptions {
  readonly all?: boolean;
  readonly fresh?: boolean;
  readonly startTime?: readonly string[];
  readonly bootTime?: string;
  readonly memory?: string;
  readonly corosync?: string;
  readonly events?: boolean;
  readonly json?: boolean;
  readonly socket?: string;
}

/** The default files, in search order. */
const USUAL_FILES = ['/etc/picket/cluster.xml', '/etc/cluster/cluster.conf'];

/** `given` is an optional file followed by events. Returns exit code 0 for any outcome of the simulation. */
export async function simulateCommand(given: readonly string[], options: SimulateOptions): Promise<number> {
  try {
    return await answer(given, options);
  } catch (error) {
    if (!(error instanceof WrongQuestion)) throw error;
    throw new CliError(error.message, error.about === 'words' ? 2 : 1);
  }
}

async function answer(given: readonly string[], options: SimulateOptions): Promise<number> {
  const client = createControlClient(socketPath(options.socket));
  const { text: source, file, events } = await readGiven(given, client);
  const isPacemaker = isCib(source);
  if (!isPacemaker && options.corosync !== undefined)
    throw new CliError('--corosync requires a Pacemaker CIB as the file', 2);
  const text = isPacemaker
    ? await trialConfig(createFiles(), { file, text: source }, options.corosync)
    : source;
  const config = loadSimulatedConfig({ text, file });
  const style = { width: width(), palette: palette() };
  if (options.events === true) {
    print(eventsText(config, style));
    return 0;
  }
  if (options.all === true && events.length > 0)
    throw new CliError(`--all simulates every failure and cannot be combined with "${events[0]}"`, 2);
  if (options.all !== true && events.length === 0)
    throw new CliError(
      'specify an event, for example: picket simulate "power off NODE". Use --events to list all events, or --all to simulate every failure',
      2,
    );
  const { startTime = [], bootTime, memory } = options;
  const today =
    options.fresh === true || isPacemaker
      ? undefined
      : await currentStatus(config.name, client, options.json === true);
  const question = { text, file, today, startTimes: startTime, bootTime, memory };
  if (options.all === true) return simulateAll(question, config.name, options.json === true, style);
  const result = await whatIf(question, events);
  print(options.json === true ? JSON.stringify(result, null, 2) : simulatedText(result, style));
  return 0;
}

async function simulateAll(
  question: Question,
  cluster: string,
  json: boolean,
  style: OutputStyle,
): Promise<number> {
  const { count, rows } = await whatIfAnythingFails(question);
  const failures: FailureOutcome[] = [];
  const isWatched = process.stderr.isTTY && !json;
  for await (const row of rows) {
    failures.push(row);
    if (isWatched) process.stderr.write(`\r${failures.length} of ${count} failures simulated`);
  }
  if (isWatched) process.stderr.write('\r\u001b[K');
  const result = { cluster, asToday: question.today !== undefined, failures };
  print(json ? JSON.stringify(result, null, 2) : everyFailureText(result, style));
  return 0;
}

interface Given {
  readonly file: string;
  readonly text: string;
  readonly events: readonly string[];
}

/** The first argument is treated as a file if that file exists or the argument resembles a path. */
async function readGiven(given: readonly string[], client: ControlClient): Promise<Given> {
  const files = createFiles();
  const [first = '', ...others] = given;
  const isPathLike = /^\S*(\/|\.(xml|conf)$)/.test(first);
  const isFile =
    first !== '' && (isPathLike || (await files.stat(first).catch(() => undefined))?.kind === 'file');
  for (const file of isFile ? [first] : USUAL_FILES) {
    const found = await findConfig(files, file).catch((error: unknown) => {
      // Members of the picket group may query the daemon but cannot read the file.
      if (isFile || !(error instanceof HostError) || error.code !== 'EACCES') throw error;
      return client.config.show();
    });
    if (found !== undefined) return { file, text: found.text, events: eventsOf(isFile ? others : given) };
  }
  if (isFile) throw new CliError(`${first} does not exist`);
  throw new CliError(
    `neither ${USUAL_FILES.join(' nor ')} exists. Specify a file: picket simulate FILE EVENT`,
  );
}

/**
 * Splits the arguments into events. Normally each argument is one event, but unquoted words such as `power off n2` are
 * joined into a single event. Commas also separate events.
 */
function eventsOf(given: readonly string[]): readonly string[] {
  const isOne = given.length > 1 && given.every((text) => !text.trim().includes(' '));
  const texts = isOne ? [given.join(' ')] : given;
  return texts.flatMap((text) => text.split(/,\s+/)).filter((text) => text.trim() !== '');
}

/** Returns the local daemon's status if it belongs to the same cluster. */
async function currentStatus(
  name: string,
  client: ControlClient,
  isQuiet: boolean,
): Promise<StatusDocument | undefined> {
  const startFresh = (why: string): undefined => {
    if (!isQuiet) printError(`${why}, so the simulation begins with a fresh start of all nodes`);
  };
  try {
    const status = await client.status();
    if (status.cluster !== name)
      return startFresh(`the local picketd belongs to cluster ${status.cluster}, not ${name}`);
    if (status.view === null) return startFresh('the local picketd has not joined the cluster');
    return status;
  } catch (error) {
    if (error instanceof ControlError) return startFresh('the local picketd does not respond');
    throw error;
  }
}
