/** Paths of this installation's programs, either in the source tree or in the bundle that tools/bundle.ts builds. */
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';

const HERE = import.meta.url;
const HAS_SOURCES = HERE.endsWith('.ts');

/** Path of the file that node runs for `path` below src/apps, such as `daemon/picketd`. */
export function programFile(path: string): string {
  const file = HAS_SOURCES ? `../apps/${path}.ts` : `./${basename(path)}.mjs`;
  return fileURLToPath(new URL(file, HERE));
}

/** Path of a command in bin/, for a shell. */
export function commandFile(name: string): string {
  return fileURLToPath(new URL(`${HAS_SOURCES ? '../../' : '../'}bin/${name}`, HERE));
}

/** The directory of the files that picket-web serves. Only the bundle contains the compiled page. */
export function pageDirectory(): string | undefined {
  return HAS_SOURCES ? undefined : fileURLToPath(new URL('page', HERE));
}
