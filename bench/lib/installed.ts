/** What the benchmarks run: Picket as its package has it, made from the checkout as it is now. */
import { join } from 'node:path';
import { AS_UNIT } from '#test/lab/as-unit.ts';
import { installPicket, ROOT } from '#test/lab/install.ts';

const HOME = join(ROOT, 'node_modules/.cache/picket-bench');
let made: Promise<void> | undefined;

/** Folder of the installation. Its compile cache is empty, as after an install: the first start of each program fills it. */
export async function installed(): Promise<string> {
  made ??= installPicket(HOME);
  await made;
  return HOME;
}

/** Command of the installed daemon, with the scheduling that its unit gives it. */
export async function installedDaemon(): Promise<readonly string[]> {
  return [...AS_UNIT, `${await installed()}/bin/picketd`];
}
