/** Paths of this installation's programs: among its sources, or in the bundle that tools/bundle.ts makes of them. */
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';

const HERE = import.meta.url;
const HAS_SOURCES = HERE.endsWith('.ts');
/** The bundle's programs, seen from this module: what several of them share is in a folder below theirs. */
const BUNDLE = /\/chunks\/[^/]*$/.test(HERE) ? '../' : './';

/** Path of the file that node runs for `path` below src/apps, such as `daemon/picketd`. */
export function programFile(path: string): string {
  const file = HAS_SOURCES ? `../apps/${path}.ts` : `${BUNDLE}${basename(path)}.mjs`;
  return fileURLToPath(new URL(file, HERE));
}

/** Path of a command in bin/, for a shell. */
export function commandFile(name: string): string {
  return fileURLToPath(new URL(`${HAS_SOURCES ? '../../' : `${BUNDLE}../`}bin/${name}`, HERE));
}

/** Folder of the files that picket-web sends to browsers. */
export function pageFolder(): string {
  return fileURLToPath(new URL(HAS_SOURCES ? '../apps/web/page' : `${BUNDLE}page`, HERE));
}
