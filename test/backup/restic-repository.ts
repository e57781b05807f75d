/** An empty restic repository for tests. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createHash } from 'node:crypto';

export const PASSWORD = 'test-repository';

/** The key has the cheapest scrypt parameters. With those of `restic init`, every command would take half a second more. */
const KEY = '@KEY@';
const CONFIG = '@CONFIG@';

export function createRepository(path: string): string {
  for (const name of ['data', 'index', 'keys', 'locks', 'snapshots']) mkdirSync(`${path}/${name}`, { recursive: true });
  writeFileSync(`${path}/keys/${createHash('sha256').update(KEY).digest('hex')}`, KEY);
  writeFileSync(`${path}/config`, CONFIG, 'base64');
  return path;
}

/** The code block of the manual that begins with these words. */
export function documentedCommand(beginning: string): string {
  const blocks = readFileSync('docs/backup.md', 'utf8').split('```');
  const block = blocks.find((text) => text.startsWith(`\n${beginning}`));
  if (block === undefined) throw new Error(`docs/backup.md has no command that begins with ${beginning}`);
  return block.trim();
}
