/**
 * `npm run bundle [DIRECTORY]`: compiles everything that runs on a host to plain JavaScript in DIRECTORY (default:
 * dist). The bundle needs only Node.js 26, without node_modules or the sources, and starts in half the time.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { commitOf } from '#src/apps/cli/version.ts';
import { compilePage } from '#src/apps/web/compile-page.ts';

const ROOT = resolve(import.meta.dirname, '..');
const directory = resolve(process.argv[2] ?? `${ROOT}/dist`);

/** Some CommonJS packages load Node.js modules with `require`, which an ES module must create explicitly. */
const REQUIRE = `import { createRequire as picketRequire } from 'node:module'; const require = picketRequire(import.meta.url);`;

/**
 * An import of a Node.js module runs at startup even if only a rare command needs it, and evaluates all its exports. For
 * node:http, that loads all of `fetch`, which costs 20 ms and several megabytes in each program and thread. As a CommonJS
 * module, it is loaded with the code that uses it, and so are its exports.
 */
const builtinsOnDemand: Plugin = {
  name: 'builtins-on-demand',
  setup(bundler) {
    bundler.onResolve({ filter: /^node:/ }, ({ path }) => ({ path, namespace: 'on-demand' }));
    bundler.onLoad({ filter: /./, namespace: 'on-demand' }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule('${path}');`,
    }));
  },
};

rmSync(directory, { recursive: true, force: true });
const { metafile, outputFiles } = await build({
  absWorkingDir: ROOT,
  entryPoints: {
    picketd: 'src/apps/daemon/picketd.ts',
    'config-thread': 'src/apps/daemon/config-thread.ts',
    'spawn-thread': 'src/apps/daemon/spawn-thread.ts',
    'status-server': 'src/apps/daemon/status-server.ts',
    'picket-keeper': 'src/apps/daemon/picket-keeper.ts',
    'picket-reporter': 'src/apps/daemon/picket-reporter.ts',
    'picket-witness': 'src/apps/witness/picket-witness.ts',
    'picket-web': 'src/apps/web/picket-web.ts',
    picket: 'src/apps/cli/picket.ts',
    clusvcadm: 'src/apps/cli/clusvcadm.ts',
    clustat: 'src/apps/cli/clustat.ts',
    fence_node: 'src/apps/cli/fence_node.ts',
    'fence-demo': 'src/apps/cli/demo/fence-demo.ts',
    'clear-demo': 'src/apps/cli/demo/clear-demo.ts',
    'drbd-fence-peer': 'src/apps/cli/drbd-fence-peer.ts',
    'drbd-unfence-peer': 'src/apps/cli/drbd-unfence-peer.ts',
  },
  outdir: directory,
  outExtension: { '.js': '.mjs' },
  // Each program is one file. With shared chunks, a command would spend most of its startup on loading 100 to 200 files.
  bundle: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  plugins: [builtinsOnDemand],
  // Only a checkout compiles the web page at run time.
  external: ['./compile-page.ts'],
  define: {
    PICKET_COMMIT: JSON.stringify(await commitOf(ROOT)),
    PICKET_PROTO: JSON.stringify(readFileSync(`${ROOT}/proto/picket.proto`, 'utf8')),
  },
  banner: { js: REQUIRE },
  // Identifiers are not minified, so that stack traces in bug reports stay readable.
  minifyWhitespace: true,
  minifySyntax: true,
  legalComments: 'none',
  metafile: true,
  write: false,
  logLevel: 'warning',
});

mkdirSync(`${directory}/page`, { recursive: true });
// esbuild does not escape regular expressions, and one wide character makes V8 keep a whole program in two bytes per character.
const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
for (const { path, text } of outputFiles) writeFileSync(path, text.replace(/[\u0080-\uffff]/g, escaped));

const page = await compilePage();
for (const [name, contents] of page.files) writeFileSync(`${directory}/page/${name}`, contents);

// The licenses of the bundled packages must be distributed with their code.
const packages = [...Object.keys(metafile.inputs), ...page.inputs].map((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0]);
const licenses = [...new Set(packages)].filter((path) => path !== undefined).sort().map(licenseOf);
writeFileSync(`${directory}/LICENSES.txt`, licenses.join('\n'));

function licenseOf(path: string): string {
  const place = join(ROOT, path);
  const { name, version, license } = JSON.parse(readFileSync(`${place}/package.json`, 'utf8')) as Record<string, string>;
  const file = readdirSync(place).find((entry) => /^licen[cs]e/i.test(entry));
  const text = file === undefined ? '' : readFileSync(join(place, file), 'utf8');
  return `--- ${name} ${version}, ${license}\n\n${text.trim()}\n`;
}

console.log(`${directory}: ${readdirSync(directory).sort().join(' ')}`);
