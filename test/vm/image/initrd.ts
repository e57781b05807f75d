/** Initial file systems: busybox, one program to start with it, and kernel modules. */
import { cp, mkdir, rm, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { must } from '#test/lab/run.ts';

export interface InitrdParts {
  /** The source of each file, by its path below /. The kernel runs `init`. */
  readonly files: Readonly<Record<string, string>>;
  /** Files of kernel modules, in the order in which `init` is to load them: /modules/order names them. */
  readonly modules: readonly string[];
}

/** Writes the initial file system to `file`. Needs root. */
export async function makeInitrd(file: string, { files, modules }: InitrdParts): Promise<void> {
  const folder = `${file}.d`;
  for (const name of ['bin', 'sbin', 'modules', 'dev']) await mkdir(`${folder}/${name}`, { recursive: true });
  await cp('/bin/busybox', `${folder}/bin/busybox`);
  for (const [path, from] of Object.entries(files)) await cp(from, `${folder}/${path}`);
  for (const path of modules) await cp(path, `${folder}/modules/${basename(path)}`);
  await writeFile(`${folder}/modules/order`, `${modules.map((path) => basename(path)).join('\n')}\n`);
  await must(['mknod', `${folder}/dev/console`, 'c', '5', '1']);
  await must(['sh', '-c', 'find . | cpio --quiet -o -H newc >"$0"', file], { cwd: folder });
  await rm(folder, { recursive: true });
}
