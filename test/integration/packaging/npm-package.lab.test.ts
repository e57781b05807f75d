/**
 * Picket as an npm package, installed from a file (locally and globally) and from its repository. Dependencies come from the
 * cache that `npm ci` has filled.
 */
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { DemoOutcome } from '#src/apps/cli/demo/outcome.ts';
import { VERSION } from '#src/wire/version.ts';
import { must, run } from '#test/lab/run.ts';

const ROOT = join(import.meta.dirname, '../../..');
const MINUTES = 60_000;
/** Not part of a clone. */
const OWN = new Set(['.git', 'node_modules', 'dist', 'coverage']);
/** The system's Node.js, which may be an old one. */
const PLAIN_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';

let directory: string;
let repository: string;
let file: string;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'picket-package-'));
  repository = join(directory, 'repository');
  await cp(ROOT, repository, { recursive: true, filter: (path) => !OWN.has(relative(ROOT, path)) });
  await slim(join(repository, 'package.json'));
  const git = ['git', '-C', repository, '-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  await must([...git, 'init', '--quiet']);
  await must([...git, 'add', '.']);
  await must([...git, 'commit', '--quiet', '--message', 'all']);
  await symlink(join(ROOT, 'node_modules'), join(repository, 'node_modules'));
  await npm(repository, 'pack', '--pack-destination', directory);
  file = join(directory, `picket-${VERSION}.tgz`);
}, 3 * MINUTES);
afterAll(() => rm(directory, { recursive: true, force: true }));

interface Manifest {
  readonly bin: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
}

const readManifest = async (path: string): Promise<Manifest> =>
  JSON.parse(await readFile(path, 'utf8')) as Manifest;

/** Omits the dependencies that the bundle does not need, to avoid unpacking half a gigabyte while other tests run. */
async function slim(path: string): Promise<void> {
  const manifest = await readManifest(path);
  const { esbuild, preact } = manifest.devDependencies;
  await writeFile(path, JSON.stringify({ ...manifest, devDependencies: { esbuild, preact } }));
}

/** Runs npm as from a shell, without the settings that `npm test` passes down. */
async function npm(cwd: string, ...args: readonly string[]): Promise<string> {
  const inherited = Object.keys(process.env).filter((name) => /^npm_(?!config_(cache|registry)$)/.test(name));
  const without = inherited.flatMap((name) => ['-u', name]);
  return await must(['env', ...without, 'npm', ...args], { cwd, timeout: 3 * MINUTES });
}

const install = (cwd: string, ...args: readonly string[]): Promise<string> =>
  npm(cwd, 'install', '--ignore-scripts=false', '--no-audit', '--no-fund', ...args);

/** A directory with an empty package.json, which keeps npm from searching the parent directories. */
async function project(name: string): Promise<string> {
  const path = join(directory, name);
  await mkdir(path);
  await writeFile(join(path, 'package.json'), '{}\n');
  return path;
}

/** The commit is shown only if the package was built from a clone. */
const VERSION_LINE: unknown = expect.stringMatching(
  new RegExp(`^${VERSION.replaceAll('.', '\\.')}( \\(commit [0-9a-f]+(, modified)?\\))?$`),
);
/** The output of `--version`. The DRBD handlers lack that option, and report a usage or connection error. */
const ANSWERS: Readonly<Record<string, unknown>> = {
  picketd: VERSION_LINE,
  picket: VERSION_LINE,
  clusvcadm: VERSION,
  clustat: `clustat version ${VERSION}`,
  fence_node: `fence_node ${VERSION}`,
  'picket-web': VERSION_LINE,
  'picket-witness': VERSION_LINE,
  'picket-drbd-fence-peer': 'picket-drbd-fence-peer: usage',
  'picket-drbd-unfence-peer': 'picket-drbd-unfence-peer: cannot notify picketd that r0 is synced',
};

/** Asserts that every program in package.json starts from this directory. */
async function expectPrograms(bin: string, path: string): Promise<void> {
  const { bin: programs } = await readManifest(join(ROOT, 'package.json'));
  const env = { PATH: path, DRBD_RESOURCE: 'r0', PICKET_SOCKET: join(directory, 'nobody.sock') };
  const outputs = Object.keys(programs).map(async (program) => {
    const { stdout, stderr } = await run([join(bin, program), '--version'], { cwd: '/', env });
    return [program, (stdout + stderr).trimEnd().split(': ', 2).join(': ')] as const;
  });
  expect(Object.fromEntries(await Promise.all(outputs))).toEqual(ANSWERS);
}

test('the package contains the programs and their documentation', async () => {
  const names = (await must(['tar', '-tzf', file])).trimEnd().split('\n');
  const first = [...new Set(names.map((name) => name.split('/')[1]))].sort().join(' ');
  expect(first).toBe(
    'CHANGELOG.md LICENSE README.md bin cluster.xml.example dist docs examples node_modules package.json packaging schema',
  );
});

test('a local installation from a file includes Node.js and runs the demo', async () => {
  const path = await project('project');
  await install(path, '--prefer-offline', file);
  const bin = join(path, 'node_modules/.bin');
  await expectPrograms(bin, PLAIN_PATH);
  const { code, stdout, stderr } = await run([join(bin, 'picket'), 'demo', '--json'], {
    cwd: '/',
    env: { PATH: PLAIN_PATH, TMPDIR: directory },
    timeout: 2 * MINUTES,
  });
  expect(code, stdout + stderr).toBe(0);
  expect((JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '') as DemoOutcome).ok).toBe(true);
});

test("an offline global installation from a file uses the host's Node.js 26", async () => {
  const prefix = join(directory, 'host');
  await install(
    directory,
    '--global',
    '--prefix',
    prefix,
    '--offline',
    '--cache',
    join(directory, 'empty'),
    file,
  );
  await expectPrograms(join(prefix, 'bin'), `${dirname(process.execPath)}:${PLAIN_PATH}`);
});

test('an installation from the repository builds the package', async () => {
  const path = await project('from-git');
  await install(path, '--prefer-offline', '--omit=optional', `git+file://${repository}`);
  await expectPrograms(join(path, 'node_modules/.bin'), `${dirname(process.execPath)}:${PLAIN_PATH}`);
});
