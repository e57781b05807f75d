/** The files of src and their imports, for the tests of the architecture. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';

export interface Source {
  /** Below src, e.g. `cli/demo/power.ts`. */
  readonly path: string;
  readonly text: string;
  readonly imports: readonly string[];
}

export const sources: readonly Source[] = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((path) => /(?<!\.d)\.tsx?$/.test(path))
  .sort()
  .map((path) => {
    const text = readFileSync(join('src', path), 'utf8');
    const found = withoutComments(text).matchAll(/(?:\bfrom|\bimport)\s*\(?\s*'([^']+)'/g);
    return { path, text, imports: [...found].map((match) => match[1] ?? '') };
  });

export function withoutComments(text: string): string {
  // Spaces preserve the offsets, so that line numbers remain correct.
  return text.replaceAll(/\/\*[\s\S]*?\*\/|(?<![:'"`])\/\/.*/g, (comment) =>
    comment.replaceAll(/[^\n]/g, ' '),
  );
}

/** The imported file below src, or undefined for a package or a Node.js module. */
export function target(source: Source, name: string): string | undefined {
  if (name.startsWith('#src/')) return normalize(name.slice('#src/'.length));
  if (name.startsWith('.')) return normalize(join(dirname(source.path), name));
  return undefined;
}

/** The files that a program imports, directly or not. */
export function importedBy(program: string, importsOf = ({ imports }: Source) => imports): readonly Source[] {
  const byPath = new Map(sources.map((source) => [source.path, source]));
  const loaded = new Set(sources.filter(({ path }) => path === program));
  for (const source of loaded)
    for (const name of importsOf(source)) loaded.add(byPath.get(target(source, name) ?? '') ?? source);
  return [...loaded];
}

/** Omits the files that only `import type` names, which Node.js does not load. */
export function loadedBy(program: string): readonly Source[] {
  const typeImports = /^(?:import|export) type [^;]*? from '[^']+';/gm;
  return importedBy(program, ({ text, imports }) =>
    imports.filter((name) => text.replaceAll(typeImports, '').includes(`'${name}'`)),
  );
}

export const SAFETY_RULES: string =
  readFileSync('ARCHITECTURE.md', 'utf8')
    .split(/^## /m)
    .find((one) => one.startsWith('Safety rules')) ?? '';
export const SAFETY_CODE: readonly string[] = [
  ...SAFETY_RULES.matchAll(/^\| `([\w/-]+\/)` \| (.+) \|$/gm),
].flatMap(([, directory, names = '']) => names.split(', ').map((name) => `${directory}${name}.ts`));
