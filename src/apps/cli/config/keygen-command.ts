/** `picket keygen`: creates a key file that only its owner can read. Overwriting a file requires --force. */
import type { Files, Random } from '#src/base/ports.ts';
import { loadKey } from '#src/config/key-file.ts';
import { addKey, generateKey } from '#src/config/new-key.ts';
import { createFiles } from '#src/host/files.ts';
import { createRandom } from '#src/host/random.ts';
import { CliError } from '../shared/run.ts';
import { print } from '../shared/terminal.ts';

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
  const random = createRandom();
  if (add === true) return addCommand(files, random, path, json === true);
  if (force !== true && (await files.stat(path)) !== undefined) {
    throw new CliError(
      `${path} already exists. Replacing it would lock out nodes that use the old key. Use --force to replace it anyway`,
    );
  }
  await files.writeDurably(path, new TextEncoder().encode(generateKey(random)), ONLY_OWNER);
  print(
    json === true
      ? JSON.stringify({ ok: true, file: path })
      : `Created ${path}. Copy it to every node with mode 0600.`,
  );
  return 0;
}

async function addCommand(files: Files, random: Random, path: string, json: boolean): Promise<number> {
  const result = await loadKey(files, path, process.getuid?.() ?? 0);
  if (!result.ok) throw new CliError(result.problem);
  const text = new TextDecoder().decode(await files.read(path));
  const more = addKey(text, result.keys, random);
  if (more === undefined)
    throw new CliError(`${path} already contains the maximum of 255 keys. Remove some first`);
  await files.writeDurably(path, new TextEncoder().encode(more), ONLY_OWNER);
  print(
    json
      ? JSON.stringify({ ok: true, file: path })
      : `A key was added to ${path}. Copy the file to every node, then run picket reload on each.`,
  );
  return 0;
}
