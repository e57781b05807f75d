/**
 * Picket as a package of npm: as a file, for a project or for the host, and from its repository. What npm needs comes from its
 * cache, where `npm ci` has left it.
 */
import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { DemoOutcome } from '#src/apps/cli/demo/outcome.ts';
import { VERSION } from '#src/wire/version.ts';
import { must, run } from '#test/lab/run.ts';

const ROOT = join(import.meta.dirname, '../..');
const MINUTES = 60_000;
/** Not part of a clone. */
const OWN = new Set(['.git', 'node_modules', 'dist', 'coverage']);
/** The system's Node.js, which may be an old one. */
const PLAIN_PATH = '/usr/sbin:/usr/bin:/sbin:/bin';

let folder: string;
let repository: string;
let file: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'picket-package-'));
  repository = join(folder, 'repository');
  await cp(ROOT, repository, { recursive: true, filter: (path) => !OWN.has(relative(ROOT, path)) });
  await slim(join(repository, 'package.json'));
  const git = ['git', '-C', repository, '-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  await must([...git, 'init', '--quiet']);
  await must([...git, 'add', '.']);
  await must([...git, 'commit', '--quiet', '--message', 'all']);
  await symlink(join(ROOT, 'node_modules'), join(repository, 'node_modules'));
  await npm(repository, 'pack', '--pack-destination', folder);
  file = join(folder, `picket-${VERSION}.tgz`);
}, 3 * MINUTES);
afterAll(() => rm(folder, { recursive: true, force: true }));

interface Manifest {
  readonly bin: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
}

const readManifest = async (path: string): Promise<Manifest> =>
  JSON.parse(await readFile(path, 'utf8')) as Manifest;

/** Leaves out what the bundle is not made with: half a gigabyte, which would be unpacked beside other tests. */
async function slim(path: string): Promise<void> {
  const manifest = await readManifest(path);
  const { esbuild } = manifest.devDependencies;
  await writeFile(path, JSON.stringify({ ...manifest, devDependencies: { esbuild } }));
}

/** As from a shell: `npm test` hands its own settings down. */
async function npm(cwd: string, ...words: readonly string[]): Promise<string> {
  const inherited = Object.keys(process.env).filter((name) => /^npm_(?!config_(cache|registry)$)/.test(name));
  const without = inherited.flatMap((name) => ['-u', name]);
  return await must(['env', ...without, 'npm', ...words], { cwd, timeout: 3 * MINUTES });
}

const install = (cwd: string, ...words: readonly string[]): Promise<string> =>
  npm(cwd, 'install', '--ignore-scripts=false', '--no-audit', '--no-fund', ...words);

/** A folder with an empty package.json: npm looks for one further up otherwise. */
async function project(name: string): Promise<string> {
  const path = join(folder, name);
  await mkdir(path);
  await writeFile(join(path, 'package.json'), '{}\n');
  return path;
}

/** What they say to `--version`; DRBD's handlers have none, and say that they are called wrongly, or that nobody listens. */
const ANSWERS: Readonly<Record<string, string>> = {
  picketd: VERSION,
  picket: VERSION,
  clusvcadm: VERSION,
  clustat: `clustat version ${VERSION}`,
  fence_node: `fence_node ${VERSION}`,
  'picket-web': VERSION,
  'picket-witness': VERSION,
  'picket-drbd-fence-peer': 'picket-drbd-fence-peer: usage',
  'picket-drbd-unfence-peer': 'picket-drbd-unfence-peer: picketd was not told that r0 is synced',
};

/** All programs that package.json names start in this folder. */
async function expectPrograms(bin: string, path: string): Promise<void> {
  const { bin: programs } = await readManifest(join(ROOT, 'package.json'));
  const env = { PATH: path, DRBD_RESOURCE: 'r0', PICKET_SOCKET: join(folder, 'nobody.sock') };
  const said = Object.keys(programs).map(async (program) => {
    const { stdout, stderr } = await run([join(bin, program), '--version'], { cwd: '/', env });
    return [program, (stdout + stderr).trimEnd().split(': ', 2).join(': ')] as const;
  });
  expect(Object.fromEntries(await Promise.all(said))).toEqual(ANSWERS);
}

test('the package holds what runs on a host, and how to use it', async () => {
  const names = (await must(['tar', '-tzf', file])).trimEnd().split('\n');
  const first = [...new Set(names.map((name) => name.split('/')[1]))].sort().join(' ');
  expect(first).toBe(
    'LICENSE README.md bin cluster.xml.example dist docs examples node_modules package.json packaging schema',
  );
});

test('a project has it from a file, with its Node.js, and shows the demonstration', async () => {
  const path = await project('project');
  await install(path, '--prefer-offline', file);
  const bin = join(path, 'node_modules/.bin');
  await expectPrograms(bin, PLAIN_PATH);
  const { code, stdout, stderr } = await run([join(bin, 'picket'), 'demo', '--json'], {
    cwd: '/',
    env: { PATH: PLAIN_PATH, TMPDIR: folder },
    timeout: 2 * MINUTES,
  });
  expect(code, stdout + stderr).toBe(0);
  expect((JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '') as DemoOutcome).ok).toBe(true);
});

test('a host without network has it from a file, and runs it with its own Node.js 24', async () => {
  const prefix = join(folder, 'host');
  await install(folder, '--global', '--prefix', prefix, '--offline', '--cache', join(folder, 'empty'), file);
  await expectPrograms(join(prefix, 'bin'), `${dirname(process.execPath)}:${PLAIN_PATH}`);
});

test('a project has it from the repository, built on the way', async () => {
  const path = await project('from-git');
  await install(path, '--prefer-offline', '--omit=optional', `git+file://${repository}`);
  await expectPrograms(join(path, 'node_modules/.bin'), `${dirname(process.execPath)}:${PLAIN_PATH}`);
});
