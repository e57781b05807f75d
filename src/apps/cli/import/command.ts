/** `picket config import`: converts a Pacemaker or Heartbeat cluster, and writes cluster.xml only if it is valid. */
import { basename, dirname, join, resolve } from 'node:path';
import { formatRemark, hinted, type Remark } from '#src/admin/import/findings.ts';
import { CONFIG_DIRECTORY } from '#src/admin/import/given-files.ts';
import { fromHeartbeat } from '#src/admin/import/heartbeat-files.ts';
import type { ImportResult } from '#src/admin/import/import.ts';
import { byImpact, noteLines } from '#src/admin/import/note-text.ts';
import type { ImportCommandOptions } from '#src/admin/import/options.ts';
import { agents } from '#src/agents/registry.ts';
import type { Files } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { loadShown } from '#src/config/load-shown.ts';
import { generateKey } from '#src/config/new-key.ts';
import { REPLACES_PACEMAKER } from '#src/config/pacemaker-marker.ts';
import { createFiles } from '#src/host/files.ts';
import { createRandom } from '#src/host/random.ts';
import { CliError } from '../shared/run.ts';
import { printError, printFile, printJson } from '../shared/terminal.ts';
import { printNotes } from './notes.ts';
import { fromPacemaker } from './pacemaker.ts';

const KEY_FILE = 'authkey';
const ACTIVE_FILE = `${CONFIG_DIRECTORY}/cluster.xml`;
const ONLY_OWNER = 0o600;

interface NewFile {
  readonly path: string;
  readonly text: string;
}

/**
 * Returns exit code 0 after writing a valid cluster.xml (to standard output without --output). Otherwise it writes
 * nothing and returns 1. Existing files are never overwritten. Keys and passwords are never printed, unless a password
 * cannot be stored in a separate file and is therefore part of cluster.xml.
 */
export async function importCommand(options: ImportCommandOptions): Promise<number> {
  const files = createFiles();
  const { output, cib, 'ha.cf': haCf } = options;
  const result =
    cib !== undefined
      ? await fromPacemaker(files, cib, options)
      : haCf && (await fromHeartbeat(files, haCf, options));
  if (!result) throw new CliError('specify --cib for Pacemaker, or --ha.cf FILE for Heartbeat', 2);
  const withKey = cib !== undefined || options.authkeys !== undefined;
  const notes = [...result.notes];
  const problems = [...result.problems];
  const name = output ?? 'cluster.xml';
  if (result.xml !== undefined) check(result.xml, name, notes, problems, cib !== undefined);
  const created =
    result.xml === undefined ? [] : newFiles(output, result.xml, result, withKey, cib !== undefined);
  for (const { path } of created)
    if ((await files.stat(path)) !== undefined)
      problems.push({
        file: path,
        line: undefined,
        message:
          'the file already exists and will not be overwritten. Remove it, or choose another directory',
      });
  const ok = problems.length === 0;
  if (ok) for (const file of created) await write(files, file);
  report({ ...options, withKey }, result, created, notes, problems);
  return ok ? 0 : 1;
}

/** Adds the errors that `picket check` would report to `problems`, and its warnings to `notes`. */
function check(xml: string, name: string, notes: Remark[], problems: Remark[], withPath: boolean): void {
  for (const problem of loadShown(xml, name, agents, undefined, true).problems) {
    const { line, severity, path, hint } = problem;
    // The path contains the IDs of the CIB, which identify the resource even if the file is not written.
    const message = withPath ? `${path}: ${problem.message}` : problem.message;
    const list = severity === 'error' ? problems : notes;
    list.push({ file: name, line, message: hinted(message, hint), ...(withPath && { subject: path }) });
  }
}

function newFiles(
  output: string | undefined,
  xml: string,
  { secrets }: ImportResult,
  withKey: boolean,
  isPacemaker: boolean,
): readonly NewFile[] {
  if (output === undefined) return [];
  const directory = dirname(output);
  const key = { path: join(directory, KEY_FILE), text: generateKey(createRandom()) };
  return [
    // cluster.xml is written last, so that all files it refers to already exist.
    ...(withKey ? [key] : []),
    ...[...secrets, ...(isPacemaker ? [REPLACES_PACEMAKER] : [])].map(({ name, text }) => ({
      path: join(directory, name),
      text,
    })),
    { path: output, text: xml },
  ];
}

function report(
  { json, output, withKey }: ImportCommandOptions & { readonly withKey: boolean },
  { xml, secrets }: ImportResult,
  created: readonly NewFile[],
  notes: readonly Remark[],
  problems: readonly Remark[],
): void {
  const ok = problems.length === 0;
  const paths = ok ? created.map(({ path }) => path) : [];
  if (json === true) {
    const text = ok && output === undefined ? { xml } : {};
    printJson({ ok, files: paths, notes: byImpact(notes), problems, ...text });
    return;
  }
  const { changes, others } = noteLines(notes);
  if (!ok) {
    for (const finding of problems) printError(`error: ${oneLine(formatRemark(finding))}`);
    const count = changes.length + others.length;
    const later = count === 0 ? '' : ` (${count} ${count === 1 ? 'note' : 'notes'} will be shown afterward)`;
    printError(
      `nothing was written. Fix ${problems.length} ${problems.length === 1 ? 'error' : 'errors'} first${later}`,
    );
    return;
  }
  if (output === undefined) printFile(xml ?? '');
  printNotes('Changes of behavior:', changes);
  printNotes(changes.length === 0 ? undefined : 'Other notes:', others);
  if (output === undefined) {
    for (const { name } of secrets)
      printError(
        `note: write the password to ${CONFIG_DIRECTORY}/${name} with mode 0600, or use --output FILE to create the file`,
      );
    if (withKey)
      printError(
        `note: generate the key with picket keygen ${CONFIG_DIRECTORY}/${KEY_FILE}, or use --output FILE to create it`,
      );
    return;
  }
  for (const path of paths) printError(`wrote ${path}`);
  const keygen = !withKey ? ` Generate the key with: picket keygen ${CONFIG_DIRECTORY}/${KEY_FILE}.` : '';
  printError(
    `Read the notes, then copy ${names(created)} to ${CONFIG_DIRECTORY} on every node, with mode 0600.${keygen}`,
  );
  printError(activationAdvice(output));
}

/** The libvirt hook cannot know whether picketd runs on another node, so it protects the guests as soon as the file exists. */
function activationAdvice(output: string): string {
  const effect =
    "Picket's libvirt hook prevents the old cluster manager from starting or migrating the guests";
  return resolve(output) === ACTIVE_FILE
    ? `warning: ${effect} in ${ACTIVE_FILE}. If the old cluster manager is still running, rename the file until the switch: mv ${ACTIVE_FILE} ${CONFIG_DIRECTORY}/imported.xml`
    : `Install ${basename(output)} as ${ACTIVE_FILE} only after you have stopped the old cluster manager. ${effect} in that file.`;
}

function names(created: readonly NewFile[]): string {
  return created.map(({ path }) => basename(path)).join(', ');
}

async function write(files: Files, { path, text }: NewFile): Promise<void> {
  await files.makeDirectory(dirname(path), 0o700);
  await files.writeDurably(path, new TextEncoder().encode(text), ONLY_OWNER);
}
