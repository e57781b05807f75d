/** Reads and converts a Pacemaker cluster, from files or from the running cluster. */
import { formatRemark } from '#src/admin/import/findings.ts';
import { CONFIG_DIRECTORY, readAddress, readSource, readText } from '#src/admin/import/given-files.ts';
import type { SourceText } from '#src/admin/import/ha-cf-lines.ts';
import type { ImportResult } from '#src/admin/import/import.ts';
import { noteLines } from '#src/admin/import/note-text.ts';
import type { ImportCommandOptions } from '#src/admin/import/options.ts';
import { importPacemaker, type PacemakerOptions } from '#src/admin/import/pacemaker/import.ts';
import type { Files } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { outputOf } from '#src/host/text-tools.ts';
import { CliError } from '../shared/run.ts';
import { printError } from '../shared/terminal.ts';
import { printNotes } from './notes.ts';

/** The status section of a large cluster has several megabytes. */
const CIB_LIMIT = 32 * 1024 * 1024;
const COROSYNC_CONF = '/etc/corosync/corosync.conf';

export async function fromPacemaker(
  files: Files,
  path: string | true,
  options: ImportCommandOptions,
): Promise<ImportResult> {
  const cib = path === true ? queryCib() : await readSource(files, path, CIB_LIMIT);
  const local = path === true && (await files.stat(COROSYNC_CONF)) !== undefined ? COROSYNC_CONF : undefined;
  return convert(files, cib, options.corosync ?? local, {
    name: options.name,
    addresses: (options.address ?? []).map(readAddress),
    bmcs: await readBmcs(files, options),
    witness: options.witness,
    watchdog: options.watchdog === true,
    noFencing: options.fencing === false,
  });
}

/** Converts a CIB for `picket simulate`, with invented addresses and whatever fencing it has. Throws CliError. */
export async function trialConfig(
  files: Files,
  cib: SourceText,
  corosync: string | undefined,
): Promise<string> {
  const { xml, notes, problems } = await convert(files, cib, corosync, { noFencing: true, isTrial: true });
  for (const finding of problems) printError(`error: ${oneLine(formatRemark(finding))}`);
  if (xml === undefined) throw new CliError(`${cib.file} cannot be converted, so nothing was simulated`);
  const links =
    corosync === undefined ? ' Without --corosync FILE, one link and no quorum device are assumed.' : '';
  printNotes('Changes of behavior:', noteLines(notes).changes);
  printError(
    `Simulating ${cib.file} as Picket would run it. picket config import --cib lists all notes.${links}`,
  );
  return xml;
}

async function convert(
  files: Files,
  cib: SourceText,
  corosync: string | undefined,
  options: Partial<PacemakerOptions>,
): ReturnType<typeof importPacemaker> {
  const readFile = (path: string) =>
    readText(files, path).then(
      ({ text }) => text,
      () => undefined,
    );
  return importPacemaker(
    { cib, corosync: corosync === undefined ? undefined : await readText(files, corosync), readFile },
    {
      name: undefined,
      addresses: [],
      bmcs: [],
      witness: undefined,
      watchdog: false,
      noFencing: false,
      isTrial: false,
      directory: CONFIG_DIRECTORY,
      ...options,
    },
  );
}

function queryCib(): SourceText {
  const { stdout, failure } = outputOf('cibadmin', ['--query', '--scope', 'configuration'], CIB_LIMIT);
  if (failure === undefined) return { file: 'cibadmin', text: stdout };
  throw new CliError(
    `cannot query Pacemaker (${failure}). Run this command as root on a node of the running cluster, or specify a file: --cib FILE`,
  );
}

async function readBmcs(
  files: Files,
  { bmc = [], bmcUser: user, bmcPasswordFile: path }: ImportCommandOptions,
): Promise<PacemakerOptions['bmcs']> {
  if (bmc.length === 0 && user === undefined && path === undefined) return [];
  if (bmc.length === 0 || user === undefined || path === undefined)
    throw new CliError('--bmc, --bmc-user and --bmc-password-file must be used together', 2);
  const password = (await readSource(files, path, 4_096)).text.replace(/\r?\n$/, '');
  return bmc.map((text) => {
    const [, node, address] = /^([^=]+)=(.+)$/.exec(text) ?? [];
    if (node === undefined || address === undefined)
      throw new CliError(`--bmc must be NODE=ADDRESS, not "${text}"`, 2);
    return { node, address, user, password };
  });
}
