/** `picket config show|diff|push|restore|history`: the configuration of a running cluster. */
import type { ControlClient } from '#src/api/client.ts';
import type { ConfigDocument, ConfigPushResult } from '#src/api/types/config-results.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { since, stamp } from '#src/conditions/times.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { readConfig } from '../shared/given-file.ts';
import { withProgress } from '../shared/progress.ts';
import { CliError } from '../shared/run.ts';
import { type CliCommand, subcommand } from '../shared/subcommand.ts';
import {
  type OutputOptions,
  print,
  printError,
  printFile,
  printJson,
  tableText,
} from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { diffLines } from './diff-text.ts';

interface Options extends OutputOptions {
  readonly message?: string;
  readonly file?: boolean;
}

export function declareConfig(config: CliCommand): void {
  subcommand(
    config,
    'show [version]',
    'print the active cluster.xml, or an earlier version, without passwords',
  )
    .example('config show')
    .run(show);
  subcommand(
    config,
    'diff <file>',
    'show what applying a file would stop and start, without changing anything',
  )
    .example('config diff ./cluster.xml')
    .run(diff);
  subcommand(config, 'push <file>', 'apply a file on all nodes, or on none if any node rejects it')
    .example('config push ./cluster.xml -m "more memory for web"')
    .option('-m, --message <reason>', 'record a reason in the history')
    .option('-q, --quiet', 'do not show progress')
    .run(push);
  subcommand(
    config,
    'restore [version]',
    'reapply an earlier version, including its passwords, under a new version number',
  )
    .example('config restore 8 -m "revert the memory change"')
    .option(
      '--file',
      "only overwrite this node's file with the active version (the old file is kept as cluster.xml.old)",
    )
    .option('-m, --message <reason>', 'record a reason in the history')
    .option('-q, --quiet', 'do not show progress')
    .run(restore);
  subcommand(config, 'history', 'list the applied versions with their time, author and reason')
    .example('config history')
    .run(history);
}

/** Prints the metadata to standard error, so that standard output is a valid file. */
async function show(client: ControlClient, version: string | undefined, { json }: Options): Promise<number> {
  const document = await client.config.show(version === undefined ? undefined : versionOf(version));
  if (json === true) return printJson(document);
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
  if (json === true) return printJson(found, found.ok);
  for (const problem of found.problems) printError(oneLine(problem));
  for (const line of diffLines(found)) print(oneLine(line));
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
  const concerns = ({ name, service }: ClusterEvent): boolean =>
    service !== undefined || /^config\./.test(name);
  const result = await withProgress(client, concerns, request, { isSilent: json || quiet });
  if (json === true) return printJson(result, result.ok);
  for (const problem of result.problems) printError(oneLine(problem));
  if (!result.ok) throw new CliError(result.message);
  print(result.message);
  return 0;
}

async function history(client: ControlClient, { json }: Options): Promise<number> {
  const versions = await client.config.history();
  if (json === true) return printJson({ versions });
  const rows = versions.map(({ version, digest, at, by, why, inUse }) => {
    const when = at === 0 ? '-' : stamp(at).slice(0, 19);
    return [`${version}${inUse ? ' *' : ''}`, digest.slice(0, 12), when, by, why];
  });
  print(tableText([['Version', 'Digest', 'Since', 'By', 'Reason'], ...rows]));
  return 0;
}
