/** `picket config show|diff|push|restore|history`: the configuration of a running cluster. */
import type { Command } from 'commander';
import type { ControlClient } from '#src/api/client.ts';
import type { ConfigDocument, ConfigPushResult, ConfigVersion } from '#src/api/types/config-results.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { since, stamp } from '#src/conditions/times.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { columns } from '#src/views/columns.ts';
import { readConfig } from '../shared/given-file.ts';
import { withProgress } from '../shared/progress.ts';
import { CliError } from '../shared/run.ts';
import { type End, subcommand } from '../shared/subcommand.ts';
import { print, printError, printFile, width } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { diffLines } from './diff-text.ts';

interface Options {
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly message?: string;
  readonly file?: boolean;
}

export function declareConfig(config: Command, end: End): void {
  const declare = (usage: string, summary: string, example: string): Command =>
    subcommand(config, usage, summary, `config ${example}`);

  declare(
    'show [version]',
    'print the active cluster.xml, or an earlier version, without passwords',
    'show',
  ).action((version: string | undefined, options: Options, command: Command) =>
    end(command, (client) => show(client, version, options)),
  );
  declare(
    'diff <file>',
    'show what applying a file would stop and start, without changing anything',
    'diff ./cluster.xml',
  ).action((file: string, options: Options, command: Command) =>
    end(command, (client) => diff(client, file, options)),
  );
  declare(
    'push <file>',
    'apply a file on all nodes, or on none if any node rejects it',
    'push ./cluster.xml -m "more memory for web"',
  )
    .option('-m, --message <reason>', 'record a reason in the history')
    .option('-q, --quiet', 'do not show progress')
    .action((file: string, options: Options, command: Command) =>
      end(command, (client) => push(client, file, options)),
    );
  declare(
    'restore [version]',
    'reapply an earlier version, including its passwords, under a new version number',
    'restore 8 -m "revert the memory change"',
  )
    .option(
      '--file',
      "only overwrite this node's file with the active version (the old file is kept as cluster.xml.old)",
    )
    .option('-m, --message <reason>', 'record a reason in the history')
    .option('-q, --quiet', 'do not show progress')
    .action((version: string | undefined, options: Options, command: Command) =>
      end(command, (client) => restore(client, version, options)),
    );
  declare('history', 'list the applied versions with their time, author and reason', 'history').action(
    (options: Options, command: Command) => end(command, (client) => history(client, options)),
  );
}

/** Prints the metadata to standard error, so that standard output is a valid file. */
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
    throw new CliError(
      `${text} is not a version number. To list the versions, run: picket config history`,
      2,
    );
  return Number(text);
}

function headLines(document: ConfigDocument, now: number): readonly string[] {
  const { version, digest, inUse, by, why, file, changing } = document;
  const when = document.since === null ? '' : `, since ${since(document.since, now)}`;
  const who = by === '' ? '' : `, by ${by}${why === '' ? '' : `: ${why}`}`;
  const lines = [`version ${version} (${digest.slice(0, 12)})${inUse ? ' is active' : ''}${when}${who}`];
  if (changing.length > 0) lines.push(`not yet applied to: ${changing.join(', ')}`);
  if (inUse && file !== null && file.digest !== digest)
    lines.push(`${file.path} differs: it contains version ${file.version} (${file.digest.slice(0, 12)})`);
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
  return changeConfig(client, options, (author) => client.config.push({ text, name: file, ...author }));
}

async function restore(client: ControlClient, wanted: string | undefined, options: Options): Promise<number> {
  if ((wanted === undefined) !== (options.file === true))
    throw new CliError("specify either a version to reapply, or --file to restore this node's file", 2);
  if (wanted === undefined)
    return changeConfig(client, options, (author) => client.config.restore({ file: true, ...author }));
  const version = versionOf(wanted);
  return changeConfig(client, options, (author) => client.config.restore({ version, ...author }));
}

export async function changeConfig(
  client: ControlClient,
  { json, quiet, message: why = '' }: Options,
  execute: (author: { readonly who: string; readonly why: string }) => Promise<ConfigPushResult>,
): Promise<number> {
  const { node } = await client.status();
  const request = (): Promise<ConfigPushResult> => execute({ who: `${user()} on ${node}`, why });
  const result =
    json === true || quiet === true
      ? await request()
      : await withProgress(
          client,
          ({ name, service }) => service !== undefined || /^config\./.test(name),
          request,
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
  const head = ['Version', 'Digest', 'Since', 'By', 'Reason'].map((text) => ({ text }));
  const rows = versions.map(({ version, digest, at, by, why, inUse }) => {
    const when = at === 0 ? '-' : stamp(at).slice(0, 19);
    return [`${version}${inUse ? ' *' : ''}`, digest.slice(0, 12), when, by, why].map((text) => ({ text }));
  });
  return columns([head, ...rows], wide, 0);
}
