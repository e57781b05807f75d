/** Compiles the page for browsers. An installed Picket contains the result, and never loads this file. */
import { build } from 'esbuild';

export interface CompiledPage {
  /** The contents by file name. */
  readonly files: ReadonlyMap<string, Uint8Array>;
  /** The source files, relative to the repository. */
  readonly inputs: readonly string[];
}

export async function compilePage(): Promise<CompiledPage> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: `${import.meta.dirname}/../../..`,
    entryPoints: ['main.tsx', 'index.html', 'style/page.css', 'icons/*.svg'].map(
      (name) => `src/apps/web/page/${name}`,
    ),
    entryNames: '[name]',
    loader: { '.html': 'copy', '.svg': 'copy' },
    outdir: '/page',
    write: false,
    bundle: true,
    minify: true,
    format: 'esm',
    target: ['chrome120', 'firefox128', 'safari17'],
    metafile: true,
  });
  return {
    files: new Map(outputFiles.map(({ path, contents }) => [path.replace('/page/', ''), contents])),
    inputs: Object.keys(metafile.inputs),
  };
}
