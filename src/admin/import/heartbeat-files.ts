/** Reads and converts the files of Heartbeat. */

import { CliError } from '#src/base/cli-error.ts';
import type { Files } from '#src/base/ports.ts';
import { explainAuthkeys } from './authkeys.ts';
import type { GivenOutlet } from './fencing.ts';
import { CONFIG_DIRECTORY, readAddress, readText } from './given-files.ts';
import { readDirectives, type SourceText } from './ha-cf-lines.ts';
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
