/** `picket keygen`: creates a key file that only its owner can read. Overwriting a file requires --force. */
import { type Files, readText } from '#src/base/ports.ts';
import { loadKey } from '#src/config/key-file.ts';
import { addKey, generateKey } from '#src/config/new-key.ts';
import { createFiles } from '#src/host/files.ts';
import { createRandom } from '#src/host/random.ts';
import { CliError } from '../shared/run.ts';
import { print, printJson } from '../shared/terminal.ts';

export interface KeygenOptions {
  readonly json?: boolean;
  readonly force?: boolean;
  /** Add another key to the existing file. */
  readonly add?: boolean;
}

const ONLY_OWNER = 0o600;

/** Returns exit code 0 once the file is on disk. The key is never printed. */
export async function keygenCommand(path: string, { json, force, add }: KeygenOptions): Promise<number> {
  const files = createFiles();
  if (add !== true && force !== true && (await files.stat(path)) !== undefined)
    throw new CliError(
      `${path} already exists. Replacing it would lock out nodes that use the old key. Use --force to replace it anyway`,
    );
  const text = add === true ? await withAddedKey(files, path) : generateKey(createRandom());
  await files.writeDurably(path, new TextEncoder().encode(text), ONLY_OWNER);
  if (json === true) return printJson({ ok: true, file: path });
  if (add === true)
    print(`A key was added to ${path}. Copy the file to every node, then run picket reload on each.`);
  else print(`Created ${path}. Copy it to every node with mode 0600.`);
  return 0;
}

async function withAddedKey(files: Files, path: string): Promise<string> {
  const result = await loadKey(files, path, process.getuid?.() ?? 0);
  if (!result.ok) throw new CliError(result.problem);
  const more = addKey((await readText(files, path)) ?? '', result.keys, createRandom());
  if (more === undefined)
    throw new CliError(`${path} already contains the maximum of 255 keys. Remove some first`);
  return more;
}
