/** Reads and converts the files of Heartbeat. */
import { CliError } from '#src/base/cli-error.ts';
import type { Files } from '#src/base/ports.ts';
import type { GivenOutlet } from './fencing.ts';
import type { Remark } from './findings.ts';
import { CONFIG_DIRECTORY, readAddress, readText } from './given-files.ts';
import { readDirectives, readGroups, type SourceText } from './ha-cf-lines.ts';
import { type ImportResult, importHeartbeat, namedStonithFile } from './import.ts';
import type { ImportCommandOptions } from './options.ts';

export async function fromHeartbeat(
  files: Files,
  path: string,
  options: ImportCommandOptions,
): Promise<ImportResult> {
  const haCf = await readText(files, path);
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
  const noteEmpty = ({ file }: SourceText, cause: string): void =>
    void notes.push({ file, line: undefined, message: `${cause}, so cluster.xml has no services` });
  if (haresources === undefined) noteEmpty(haCf, '--haresources was not specified');
  else if (readDirectives(haresources).length === 0) noteEmpty(haresources, 'the file is empty');
  if (authkeys !== undefined) notes.push(explainAuthkeys(authkeys));
  return { ...result, notes };
}

/** Reads the file in `stonith TYPE FILE`. A missing file is not an error, because it may be on another node. */
async function readStonithFile(files: Files, haCf: SourceText): Promise<SourceText | undefined> {
  const path = namedStonithFile(haCf);
  if (path === undefined || (await files.stat(path))?.kind !== 'file') return undefined;
  return readText(files, path);
}

function readOutlet(text: string): GivenOutlet {
  const found = /^([^=]+)=(?:([^/]+)\/)?([^/]+)$/.exec(text);
  if (found === null) throw new CliError(`--outlet must be NODE=PLUG or NODE=DEVICE/PLUG, not "${text}"`, 2);
  return { node: found[1] ?? '', device: found[2], plug: found[3] ?? '' };
}

/** Explains why Picket generates a new key instead of reusing Heartbeat's signing key, which is never imported or shown. */
function explainAuthkeys(source: SourceText): Remark {
  const groups = readGroups(source);
  const auth = groups.find(({ args }) => args[0] === 'auth');
  const used = groups.find(({ args }) => args[0] === auth?.args[1]);
  const method = used?.args[1]?.toLowerCase();
  const why =
    method === 'crc'
      ? 'crc does not use a key'
      : `the ${method === 'md5' || method === 'sha1' ? `${method} ` : ''}key is a signing passphrase, which is too weak for Picket's encryption`;
  return {
    file: source.file,
    line: used?.place.line,
    message: `this key is replaced with a new random key: ${why}`,
  };
}
