/** `picket simulate`: finds the file and today's state, has the events played, prints what comes of them. */

import { type ControlClient, createControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { findConfig } from '#src/apps/cli/given-file.ts';
import { CliError } from '#src/apps/cli/run.ts';
import { socketPath } from '#src/apps/cli/socket-path.ts';
import { palette, print, printError, width } from '#src/apps/cli/terminal.ts';
import { createFiles } from '#src/host/files.ts';
import { HostError } from '#src/host/ports.ts';
import type { FailureOutcome } from '#src/sim/whatif/every-failure.ts';
import {
  type Question,
  readPlayable,
  WrongQuestion,
  whatIf,
  whatIfAnythingFails,
} from '#src/sim/whatif/question.ts';
import type { Look } from '#src/views/columns.ts';
import { everyFailureText } from './every-failure-text.ts';
import { eventsText, simulatedText } from './text.ts';

export interface SimulateOptions {
  readonly all?: boolean;
  readonly fresh?: boolean;
  readonly startTime?: readonly string[];
  readonly bootTime?: string;
  readonly events?: boolean;
  readonly json?: boolean;
  readonly socket?: string;
}

/** Files to look for, in this order, when none is named. */
const USUAL_FILES = ['/etc/picket/cluster.xml', '/etc/cluster/cluster.conf'];

/** `given`: perhaps a file, then events. Exit code 0 when they were played, whatever came of them. */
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
  const { text, file, events } = await readGiven(given, client);
  const config = readPlayable({ text, file });
  const look = { width: width(), palette: palette() };
  if (options.events === true) {
    print(eventsText(config, look));
    return 0;
  }
  if (options.all === true && events.length > 0)
    throw new CliError(`--all plays every failure by itself; leave out "${events[0]}"`, 2);
  if (options.all !== true && events.length === 0)
    throw new CliError(
      'what is to happen? such as: picket simulate "power off NODE"; --events lists all events, --all plays every failure',
      2,
    );
  const { startTime = [], bootTime } = options;
  const today =
    options.fresh === true ? undefined : await todayOf(config.name, client, options.json === true);
  const question = { text, file, today, startTimes: startTime, bootTime };
  if (options.all === true) return playAll(question, config.name, options.json === true, look);
  const result = await whatIf(question, events);
  print(options.json === true ? JSON.stringify(result, null, 2) : simulatedText(result, look));
  return 0;
}

async function playAll(question: Question, cluster: string, json: boolean, look: Look): Promise<number> {
  const { count, rows } = await whatIfAnythingFails(question);
  const failures: FailureOutcome[] = [];
  const isWatched = process.stderr.isTTY && !json;
  for await (const row of rows) {
    failures.push(row);
    if (isWatched) process.stderr.write(`\r${failures.length} of ${count} failures played`);
  }
  if (isWatched) process.stderr.write('\r\u001b[K');
  const result = { cluster, asToday: question.today !== undefined, failures };
  print(json ? JSON.stringify(result, null, 2) : everyFailureText(result, look));
  return 0;
}

interface Given {
  readonly file: string;
  readonly text: string;
  readonly events: readonly string[];
}

/** The first word is a file if there is one of that name, or if it looks like one. */
async function readGiven(given: readonly string[], client: ControlClient): Promise<Given> {
  const files = createFiles();
  const [first = '', ...others] = given;
  const looksSo = /^\S*(\/|\.(xml|conf)$)/.test(first);
  const isFile =
    first !== '' && (looksSo || (await files.stat(first).catch(() => undefined))?.kind === 'file');
  for (const file of isFile ? [first] : USUAL_FILES) {
    const found = await findConfig(files, file).catch((error: unknown) => {
      // The group picket may ask the daemon, and not read the file.
      if (isFile || !(error instanceof HostError) || error.code !== 'EACCES') throw error;
      return client.config.show();
    });
    if (found !== undefined) return { file, text: found.text, events: eventsOf(isFile ? others : given) };
  }
  if (isFile) throw new CliError(`there is no file ${first}`);
  throw new CliError(
    `there is neither ${USUAL_FILES.join(' nor ')}; name the file: picket simulate FILE EVENT`,
  );
}

/** An event is one argument, or all arguments are the words of one. Commas part events, too. */
function eventsOf(given: readonly string[]): readonly string[] {
  const isOne = given.length > 1 && given.every((text) => !text.trim().includes(' '));
  const texts = isOne ? [given.join(' ')] : given;
  return texts.flatMap((text) => text.split(/,\s+/)).filter((text) => text.trim() !== '');
}

/** Status of the daemon here, if it is about this cluster. */
async function todayOf(
  name: string,
  client: ControlClient,
  isQuiet: boolean,
): Promise<StatusDocument | undefined> {
  const tell = (why: string): undefined => {
    if (!isQuiet) printError(`${why}: the simulation begins as after a start of all nodes`);
  };
  try {
    const status = await client.status();
    if (status.cluster !== name) return tell(`picketd here is of the cluster ${status.cluster}, not ${name}`);
    if (status.view === null) return tell('picketd here is in no view of the cluster');
    return status;
  } catch (error) {
    if (error instanceof ControlError) return tell('picketd does not answer here');
    throw error;
  }
}
