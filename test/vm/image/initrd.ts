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
  const directory = `${file}.d`;
  for (const name of ['bin', 'sbin', 'modules', 'dev'])
    await mkdir(`${directory}/${name}`, { recursive: true });
  await cp('/bin/busybox', `${directory}/bin/busybox`);
  for (const [path, from] of Object.entries(files)) await cp(from, `${directory}/${path}`);
  for (const path of modules) await cp(path, `${directory}/modules/${basename(path)}`);
  await writeFile(`${directory}/modules/order`, `${modules.map((path) => basename(path)).join('\n')}\n`);
  await must(['mknod', `${directory}/dev/console`, 'c', '5', '1']);
  await must(['sh', '-c', 'find . | cpio --quiet -o -H newc >"$0"', file], { cwd: directory });
  await rm(directory, { recursive: true });
}
