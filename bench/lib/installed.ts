/** The benchmarks run the current checkout, installed with the same layout as the package. */
import { join } from 'node:path';
import { AS_UNIT } from '#test/lab/as-unit.ts';
import { installPicket, ROOT } from '#test/lab/install.ts';
import { installReleased } from '#test/released/install.ts';

const HOME = join(ROOT, 'node_modules/.cache/picket-bench');
let made: Promise<void> | undefined;

/** Returns the installation directory. As after a real install, each program's first start fills the compile cache. */
export async function installed(): Promise<string> {
  made ??= installPicket(HOME);
  await made;
  return HOME;
}

/** Returns the installation directory of the previous release. */
export async function installedRelease(): Promise<string> {
  const home = `${HOME}-release`;
  installReleased(home);
  return home;
}

/** The command line of the installed daemon, with the scheduling policy of its unit. */
export async function installedDaemon(): Promise<readonly string[]> {
  return [...AS_UNIT, `${await installed()}/bin/picketd`];
}
