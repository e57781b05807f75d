/** `picket config show|diff|push|restore|history`: the configuration of a running cluster. */
import type { Command } from 'commander';
import type { ControlClient } from '#src/api/client.ts';
import type { ConfigDocument, ConfigPushResult, ConfigVersion } from '#src/api/types/commands.ts';
import { oneLine } from '#src/config/harmless.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { columns } from '#src/views/columns.ts';
import { since, stamp } from '#src/views/times.ts';
import { diffLines } from './config-diff-text.ts';
import { readConfig } from './given-file.ts';
import { withProgress } from './progress.ts';
import { CliError } from './run.ts';
import { type End, subcommand } from './subcommand.ts';
import { print, printError, printFile, width } from './terminal.ts';
import { user } from './user.ts';

interface Options {
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly message?: string;
  readonly file?: boolean;
}

export function declareConfig(config: Command, end: End): void {
  const declare = (usage: string, summary: string, example: string): Command =>
    subcommand(config, usage, summary, `config ${example}`);

  declare('show [version]', 'print cluster.xml as it is in force, without passwords', 'show').action(
    (version: string | undefined, options: Options, command: Command) =>
      end(command, (client) => show(client, version, options)),
  );
  declare(
    'diff <file>',
    'what putting a file in force would stop and start; nothing is touched',
    'diff ./cluster.xml',
  ).action((file: string, options: Options, command: Command) =>
    end(command, (client) => diff(client, file, options)),
  );
  declare(
    'push <file>',
    'put a file in force on all nodes, or on none; only what it touches restarts',
    'push ./cluster.xml -m "more memory for web"',
  )
    .option('-m, --message <why>', 'why, for the history')
    .option('-q, --quiet', 'no progress lines')
    .action((file: string, options: Options, command: Command) =>
      end(command, (client) => push(client, file, options)),
    );
  declare(
    'restore [version]',
    'put an earlier version in force again, with its passwords, under the next number',
    'restore 8 -m "the new one was wrong"',
  )
    .option(
      '--file',
      "only write the version in force over this node's file, which is kept as cluster.xml.old",
    )
    .option('-m, --message <why>', 'why, for the history')
    .option('-q, --quiet', 'no progress lines')
    .action((version: string | undefined, options: Options, command: Command) =>
      end(command, (client) => restore(client, version, options)),
    );
  declare('history', 'versions that were in force: when, by whom, why', 'history').action(
    (options: Options, command: Command) => end(command, (client) => history(client, options)),
  );
}

/** Prints the text to standard output, and what is known about it to standard error, so that a pipe gets a file. */
async function show(client: ControlClient, version: string | undefined, { json }: Options): Promise<number> {
  const document = await client.config.show(version === undefined ? undefined : versionOf(version));
  if (json === true) {
    print(JSON.stringify(document));
    return 0;
  }
  for (const line of headLines(document, createClock().wall())) printError(oneLine(line));
  printFile(`${document.text.replace(/\n$/, '')}\n`);
  return 0;
}

function versionOf(text: string): number {
  if (!/^\d{1,15}$/.test(text))
    throw new CliError(`${text} is no version: picket config history lists them`, 2);
  return Number(text);
}

function headLines(document: ConfigDocument, now: number): readonly string[] {
  const { version, digest, inUse, by, why, file, changing } = document;
  const when = document.since === null ? '' : `, since ${since(document.since, now)}`;
  const who = by === '' ? '' : `, by ${by}${why === '' ? '' : `: ${why}`}`;
  const lines = [`version ${version} (${digest.slice(0, 12)})${inUse ? ' is in use' : ''}${when}${who}`];
  if (changing.length > 0) lines.push(`not following it yet: ${changing.join(', ')}`);
  if (inUse && file !== null && file.digest !== digest)
    lines.push(`${file.path} is another one: version ${file.version} (${file.digest.slice(0, 12)})`);
  return lines;
}

async function diff(client: ControlClient, file: string, { json }: Options): Promise<number> {
  const found = await client.config.diff(await readConfig(createFiles(), file), file);
  if (json === true) print(JSON.stringify(found));
  else {
    for (const problem of found.problems) printError(oneLine(problem));
    for (const line of diffLines(found)) print(oneLine(line));
  }
  return found.ok ? 0 : 1;
}

async function push(client: ControlClient, file: string, options: Options): Promise<number> {
  const text = await readConfig(createFiles(), file);
  return changeConfig(client, options, (person) => client.config.push({ text, name: file, ...person }));
}

async function restore(client: ControlClient, wanted: string | undefined, options: Options): Promise<number> {
  if ((wanted === undefined) !== (options.file === true))
    throw new CliError("give either a version, to put it in force again, or --file, for this node's file", 2);
  if (wanted === undefined)
    return changeConfig(client, options, (person) => client.config.restore({ file: true, ...person }));
  const version = versionOf(wanted);
  return changeConfig(client, options, (person) => client.config.restore({ version, ...person }));
}

export async function changeConfig(
  client: ControlClient,
  { json, quiet, message: why = '' }: Pick<Options, 'json' | 'quiet' | 'message'>,
  carryOut: (person: { readonly who: string; readonly why: string }) => Promise<ConfigPushResult>,
): Promise<number> {
  const { node } = await client.status();
  const order = (): Promise<ConfigPushResult> => carryOut({ who: `${user()} on ${node}`, why });
  const result =
    json === true || quiet === true
      ? await order()
      : await withProgress(
          client,
          ({ name, service }) => service !== undefined || /^config\./.test(name),
          order,
        );
  if (json === true) {
    print(JSON.stringify(result));
    return result.ok ? 0 : 1;
  }
  for (const problem of result.problems) printError(oneLine(problem));
  if (!result.ok) throw new CliError(result.message);
  print(result.message);
  return 0;
}

async function history(client: ControlClient, { json }: Options): Promise<number> {
  const versions = await client.config.history();
  if (json === true) print(JSON.stringify({ versions }));
  else for (const line of historyLines(versions, width())) print(line);
  return 0;
}

function historyLines(versions: readonly ConfigVersion[], wide: number): readonly string[] {
  const head = ['Version', 'Digest', 'Since', 'By', 'Why'].map((text) => ({ text }));
  const rows = versions.map(({ version, digest, at, by, why, inUse }) => {
    const when = at === 0 ? '-' : stamp(at).slice(0, 19);
    return [`${version}${inUse ? ' *' : ''}`, digest.slice(0, 12), when, by, why].map((text) => ({ text }));
  });
  return columns([head, ...rows], wide, 0);
}
