/** `picket config import`: converts Heartbeat's ha.cf and haresources, and writes cluster.xml only if it is valid. */
import { basename, dirname, join } from 'node:path';
import { agents } from '#src/agents/registry.ts';
import { oneLine } from '#src/config/harmless.ts';
import type { GivenAddress } from '#src/config/import/addresses.ts';
import { explainAuthkeys } from '#src/config/import/authkeys.ts';
import type { GivenOutlet } from '#src/config/import/fencing.ts';
import { type Finding, formatFinding } from '#src/config/import/findings.ts';
import { readDirectives, type SourceText } from '#src/config/import/ha-cf-lines.ts';
import { type ImportResult, importHeartbeat, namedStonithFile } from '#src/config/import/import.ts';
import { generateKey } from '#src/config/key-file.ts';
import { loadShown } from '#src/config/load-shown.ts';
import { decodeText } from '#src/config/xml/decode.ts';
import { ODD_BLANKS } from '#src/config/xml/slips/odd-characters.ts';
import { createFiles } from '#src/host/files.ts';
import type { Files } from '#src/host/ports.ts';
import { createRandom } from '#src/host/random.ts';
import { CliError } from './run.ts';
import { print, printError, printFile } from './terminal.ts';

export interface ImportCommandOptions {
  readonly json?: boolean;
  readonly 'ha.cf': string;
  readonly haresources?: string;
  readonly authkeys?: string;
  readonly output?: string;
  readonly name?: string;
  /** NODE=IP or NODE/LINK=IP. */
  readonly address?: readonly string[];
  /** NODE=PLUG or NODE=DEVICE/PLUG. */
  readonly outlet?: readonly string[];
  readonly systemd?: boolean;
  /** False with --no-fencing. */
  readonly fencing?: boolean;
}

const CONFIG_DIRECTORY = '/etc/picket';
const KEY_FILE = 'authkey';
const ONLY_OWNER = 0o600;
const WORLD_READABLE = 0o644;
const SIZE_LIMIT = 4 * 1024 * 1024;
/** Unusual spaces in text that was copied from a web page. */
const PASTED_BLANK = new RegExp(`[${ODD_BLANKS}]`, 'g');
const LINE_END = /\r\n|\n|\r/;

interface NewFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

/**
 * Returns exit code 0 after writing a valid cluster.xml (to standard output without --output). Otherwise it writes
 * nothing and returns 1. Existing files are never overwritten. Keys and passwords are never printed, unless a password
 * cannot be stored in a separate file and is therefore part of cluster.xml.
 */
export async function importCommand(options: ImportCommandOptions): Promise<number> {
  const files = createFiles();
  const { output } = options;
  const haCf = await readText(files, options['ha.cf']);
  const haresources =
    options.haresources === undefined ? undefined : await readText(files, options.haresources);
  const authkeys = options.authkeys === undefined ? undefined : await readText(files, options.authkeys);
  const result = importHeartbeat(
    { haCf, haresources },
    {
      name: options.name,
      addresses: (options.address ?? []).map(readAddress),
      outlets: (options.outlet ?? []).map(readOutlet),
      systemd: options.systemd === true,
      noFencing: options.fencing === false,
      stonithFile: await readStonithFile(files, haCf),
      directory: CONFIG_DIRECTORY,
    },
  );
  const notes = [...result.notes];
  const problems = [...result.problems];
  if (haresources === undefined)
    notes.push({
      file: haCf.file,
      line: undefined,
      message: '--haresources was not specified, so cluster.xml has no services',
    });
  else if (readDirectives(haresources).length === 0)
    notes.push({
      file: haresources.file,
      line: undefined,
      message: 'the file is empty, so cluster.xml has no services',
    });
  if (authkeys !== undefined) notes.push(explainAuthkeys(authkeys));
  const name = output ?? 'cluster.xml';
  if (result.xml !== undefined) check(result.xml, name, notes, problems);
  const created =
    result.xml === undefined ? [] : newFiles(output, result.xml, result, authkeys !== undefined);
  for (const { path } of created)
    if ((await files.stat(path)) !== undefined)
      problems.push({
        file: path,
        line: undefined,
        message: 'the file already exists and will not be overwritten',
      });
  const ok = problems.length === 0;
  if (ok) for (const file of created) await write(files, file);
  report(options, result, created, notes, problems);
  return ok ? 0 : 1;
}

/** Adds the errors that `picket check` would report to `problems`, and its warnings to `notes`. */
function check(xml: string, name: string, notes: Finding[], problems: Finding[]): void {
  for (const problem of loadShown(xml, name, agents, undefined, true).problems) {
    const { line, severity, message, hint } = problem;
    const list = severity === 'error' ? problems : notes;
    list.push({ file: name, line, message: hint === undefined ? message : `${message} (${hint})` });
  }
}

function newFiles(
  output: string | undefined,
  xml: string,
  { secrets, secretInside }: ImportResult,
  withKey: boolean,
): readonly NewFile[] {
  if (output === undefined) return [];
  const directory = dirname(output);
  const key = { path: join(directory, KEY_FILE), text: generateKey(createRandom()), mode: ONLY_OWNER };
  return [
    // cluster.xml is written last, so that all files it refers to already exist.
    ...(withKey ? [key] : []),
    ...secrets.map(({ name, text }) => ({ path: join(directory, name), text, mode: ONLY_OWNER })),
    { path: output, text: xml, mode: secretInside ? ONLY_OWNER : WORLD_READABLE },
  ];
}

function report(
  { json, output, authkeys }: ImportCommandOptions,
  { xml, secrets }: ImportResult,
  created: readonly NewFile[],
  notes: readonly Finding[],
  problems: readonly Finding[],
): void {
  const ok = problems.length === 0;
  const paths = ok ? created.map(({ path }) => path) : [];
  if (json === true) {
    const text = ok && output === undefined ? { xml } : {};
    print(JSON.stringify({ ok, files: paths, notes, problems, ...text }));
    return;
  }
  if (!ok) {
    for (const finding of problems) printError(`error: ${oneLine(formatFinding(finding))}`);
    const count = notes.length === 1 ? '1 note' : `${notes.length} notes`;
    const others = notes.length === 0 ? '' : ` (${count} will be shown afterward)`;
    printError(
      `nothing was written. Fix ${problems.length} ${problems.length === 1 ? 'error' : 'errors'} first${others}`,
    );
    return;
  }
  if (output === undefined) printFile(xml ?? '');
  for (const finding of notes) printError(`note: ${oneLine(formatFinding(finding))}`);
  if (output === undefined) {
    for (const { name } of secrets)
      printError(
        `note: write the password to ${CONFIG_DIRECTORY}/${name} with mode 0600, or use --output FILE to create the file`,
      );
    if (authkeys !== undefined)
      printError(
        `note: generate the key with picket keygen ${CONFIG_DIRECTORY}/${KEY_FILE}, or use --output FILE to create it`,
      );
    return;
  }
  for (const path of paths) printError(`wrote ${path}`);
  const keygen =
    authkeys === undefined ? ` Generate the key with: picket keygen ${CONFIG_DIRECTORY}/${KEY_FILE}.` : '';
  printError(
    `Read the notes, then copy ${names(created)} to ${CONFIG_DIRECTORY} on every node, with the same modes.${keygen}`,
  );
}

function names(created: readonly NewFile[]): string {
  return created.map(({ path }) => basename(path)).join(', ');
}

async function write(files: Files, { path, text, mode }: NewFile): Promise<void> {
  await files.makeDirectory(dirname(path), 0o700);
  await files.writeDurably(path, new TextEncoder().encode(text), mode);
}

async function readText(files: Files, path: string): Promise<SourceText> {
  const stat = await files.stat(path);
  if (stat === undefined) throw new CliError(`${path} does not exist`);
  if (stat.kind !== 'file') throw new CliError(`${path} is not a regular file`);
  if (stat.size > SIZE_LIMIT)
    throw new CliError(`${path} is too large for a Heartbeat file (${stat.size} bytes, limit ${SIZE_LIMIT})`);
  const data = await files.read(path);
  if (data === undefined) throw new CliError(`${path} does not exist`);
  const text = decodeText(data).replace(PASTED_BLANK, ' ');
  if (text.includes('\0')) throw new CliError(`${path} is not a text file. Save it as UTF-8`);
  const line = text.split(LINE_END).findIndex((content) => content.replace(/#.*/, '').includes('\uFFFD'));
  if (line !== -1)
    throw new CliError(
      `${path}:${line + 1}: this line is not valid UTF-8. Convert the file with: iconv -f WINDOWS-1252 -t UTF-8`,
    );
  return { file: path, text };
}

/** Reads the file in `stonith TYPE FILE`. A missing file is not an error, because it may be on another node. */
async function readStonithFile(files: Files, haCf: SourceText): Promise<SourceText | undefined> {
  const path = namedStonithFile(haCf);
  if (path === undefined || (await files.stat(path))?.kind !== 'file') return undefined;
  return readText(files, path);
}

function readAddress(text: string): GivenAddress {
  const found = /^([^=/]+)(?:\/([^=]+))?=(.+)$/.exec(text);
  if (found === null) throw new CliError(`--address must be NODE=IP or NODE/LINK=IP, not "${text}"`, 2);
  return { node: found[1] ?? '', link: found[2], ip: found[3] ?? '' };
}

function readOutlet(text: string): GivenOutlet {
  const found = /^([^=]+)=(?:([^/]+)\/)?([^/]+)$/.exec(text);
  if (found === null) throw new CliError(`--outlet must be NODE=PLUG or NODE=DEVICE/PLUG, not "${text}"`, 2);
  return { node: found[1] ?? '', device: found[2], plug: found[3] ?? '' };
}
