/** libvirt's hook as a program: what it lets pass without asking picketd, whom it asks about, and what it says. */
import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createGuestNotes } from '#src/cluster/guests/hook-notes.ts';
import { createFiles } from '#src/host/files.ts';
import { HOOK_VERSION } from '#src/preflight/guests/host-check.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { type RunResult, run } from '#test/lab/run.ts';

const PACKAGED = join(import.meta.dirname, '../../../packaging/libvirt/picket');
const UUID = '44a1f3fa-eaff-429c-8944-0770bbd95287';
const domain = (name: string, uuid = UUID): string =>
  `<domain type='kvm'>\n  <name>${name}</name>\n  <uuid>${uuid}</uuid>\n</domain>\n`;

let folder: string;
/** picketd's answers one after the other: exit code and words. Its last one stands. */
let answers: readonly (readonly [number, string])[];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'picket-hook-'));
  answers = [[1, 'web0 is kept by Picket as vm:web0: it is started on n1']];
  await mkdir(`${folder}/run/guests`, { recursive: true });
  await mkdir(`${folder}/state/guests/definitions`, { recursive: true });
  await put('state/guests/managed', 'web0\tvm:web0\n');
});
afterEach(() => rm(folder, { recursive: true, force: true }));

const put = (path: string, text: string): Promise<void> => writeFile(`${folder}/${path}`, text);

/** As libvirt calls it. */
async function hook(guest: string, operation: string, definition = domain(guest)): Promise<RunResult> {
  const text = (await readFile(PACKAGED, 'utf8'))
    .replace('=/var/lib/picket', `=${folder}/state`)
    .replace('=/run/picket', `=${folder}/run`)
    .replace('=/etc/picket', `=${folder}`)
    .replace('=/etc/cluster/', `=${folder}/`)
    .replace('=/usr/bin/picket', `=${folder}/picket`);
  await writeFile(`${folder}/hook`, text);
  const cases = answers.map(([code, words], index) => `${index + 1}) echo '${words}'; exit ${code};;\n`);
  const [lastCode, lastOutput] = answers.at(-1) ?? [0, ''];
  await writeFile(
    `${folder}/picket`,
    `#!/bin/sh\necho "$@" >>${folder}/asked\ncase $(wc -l <${folder}/asked) in\n${cases.join('')}*) echo '${lastOutput}'; exit ${lastCode};; esac\n`,
    { mode: 0o755 },
  );
  return run(['sh', `${folder}/hook`, guest, ...operation.split(' '), '-'], { input: definition });
}

const asked = (): Promise<string> => readFile(`${folder}/asked`, 'utf8').catch(() => '');
const ownLine = (): Promise<string> => readFile(`/proc/${process.pid}/stat`, 'utf8');
const PASSED = { code: 0, stdout: '', stderr: '' };

test('a start that picketd does not allow is refused with its words, and one that it allows passes', async () => {
  const refused = await hook('web0', 'prepare begin');
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toBe('web0 is kept by Picket as vm:web0: it is started on n1\n');
  answers = [[0, '']];
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);
  expect(await asked()).toBe('guest may-start -- web0\n'.repeat(2));
});

test.each(['start begin', 'started begin', 'stopped end', 'release end', 'reconnect begin', 'restore begin'])(
  '%s is no moment to refuse anything',
  async (operation) => {
    expect(await hook('web0', operation)).toEqual(PASSED);
    expect(await asked()).toBe('');
  },
);

test("picketd's own start passes unasked, as long as that picketd lives", async () => {
  const folders = { state: `${folder}/state/guests`, run: `${folder}/run/guests` };
  const notes = createGuestNotes(createFiles(), folders, SILENT);
  await notes.begin();
  await notes.admit('web0', 'start');
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);
  expect(await asked()).toBe('');

  // Another process has its number now.
  const fields = (await ownLine()).split(' ');
  const later = fields.with(fields.length - 31, '1').join(' ');
  expect(later).not.toBe(await ownLine());
  for (const stale of [later, '4194305 (picketd) S 1 1', '', '\n']) {
    await put('run/guests/web0.start', stale);
    expect((await hook('web0', 'prepare begin')).code).toBe(1);
  }
});

test('a copy that the cluster sends passes, and a start by hand meanwhile does not', async () => {
  await put('run/guests/web0.coming', await ownLine());
  expect((await hook('web0', 'prepare begin')).code).toBe(1);
  expect(await hook('web0', 'migrate begin')).toEqual(PASSED);
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);
  expect((await hook('web0', 'prepare begin')).code).toBe(1);

  // The one that was let in never came.
  await put('run/guests/web0.admitted', '1\n');
  expect((await hook('web0', 'prepare begin')).code).toBe(1);
});

test('a copy that comes while picketd restarts, or its host is slow, waits for its word', async () => {
  answers = [
    [3, 'picketd is not running'],
    [124, ''],
    [0, ''],
  ];
  expect(await hook('web0', 'migrate begin')).toEqual(PASSED);
  expect(await asked()).toBe('guest may-start --coming -- web0\n'.repeat(3));
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);

  answers = [[1, 'it is started on n1']];
  await rm(`${folder}/asked`);
  expect((await hook('web0', 'migrate begin')).code).toBe(1);
  expect((await asked()).split('\n')).toHaveLength(2);

  // A start does not: it can be given again.
  answers = [[3, 'picketd is not running']];
  await rm(`${folder}/asked`);
  const { stderr } = await hook('web0', 'prepare begin');
  expect(stderr).toBe(
    'picketd is not running. web0 is kept by Picket (vm:web0), and starts only where the cluster says so: picket status\n',
  );
});

test.each([
  ['web', 'web0'],
  ['web0 ', 'web0'],
  ['wxb0', 'w.b0'],
  ['[a-z]eb0', 'web0'],
])('%j is not %j', async (guest, kept) => {
  await put('state/guests/managed', `${kept}\tvm:${kept}\n`);
  await put('cluster.xml', `<cluster><rm><vm name="${kept}"/></rm></cluster>`);
  expect(await hook(guest, 'prepare begin')).toEqual(PASSED);
});

test.each([
  ['<vm name="web0"/>', 1],
  ["<vm domain='a>b'\n\t name = 'web0'\n/>", 1],
  ['<service name="s"><vm\nname="web0"></vm></service>', 1],
  ['<vm hostname="web0" name="db0"/>', 0],
  ['<vms name="web0"/>', 0],
  ['<service name="web0"/>', 0],
  ['<!-- <vm name="db0"/> <vm name="web0"/> --><vm name="db0"/>', 0],
  ['<!-- gone: --><vm name="web0"/>', 1],
])('where picketd has never run, cluster.xml says who is kept: %s', async (text, code) => {
  await rm(`${folder}/state/guests/managed`);
  await put('cluster.xml', `<cluster>\n<rm>${text}</rm></cluster>`);
  expect((await hook('web0', 'prepare begin')).code).toBe(code);
});

test('cluster.conf counts where there is no cluster.xml', async () => {
  await put('cluster.conf', '<cluster><rm><vm name="db0"/></rm></cluster>');
  expect((await hook('db0', 'prepare begin')).code).toBe(1);
  await put('cluster.xml', '<cluster/>');
  expect(await hook('db0', 'prepare begin')).toEqual(PASSED);
});

test('a list that is older than cluster.xml, or damaged, lets nothing of it pass', async () => {
  await put('cluster.xml', '<cluster><rm><vm name="db0"/></rm></cluster>');
  expect((await hook('db0', 'prepare begin')).code).toBe(1);
  expect(await hook('other', 'prepare begin')).toEqual(PASSED);
  await rm(`${folder}/state/guests/managed`);
  await mkdir(`${folder}/state/guests/managed`);
  expect((await hook('db0', 'prepare begin')).code).toBe(1);
  await rm(`${folder}/cluster.xml`);
  await mkdir(`${folder}/cluster.xml`);
  expect((await hook('other', 'prepare begin')).stderr).toMatch(
    /^other may be kept by Picket: .* can't be read/m,
  );
});

test('a guest of another name and the same uuid is the same guest', async () => {
  await put('state/guests/definitions/a.xml', domain('web0'));
  const renamed = await hook('copy', 'prepare begin');
  expect(renamed.code).toBe(1);
  expect(renamed.stderr).toMatch(/^copy has the uuid of web0, .*\(vm:web0\).* virsh domrename copy web0/);
  expect(await hook('copy', 'prepare begin', domain('copy', UUID.replace('4', '5')))).toEqual(PASSED);
  // Nobody keeps it any more.
  await put('state/guests/managed', '');
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);
});

test('the packaged hook has the version that doctor looks for, and another one after each change', async () => {
  const text = await readFile(PACKAGED, 'utf8');
  const code = text.replaceAll(/^\s*#.*\n/gm, '');
  const digest = createHash('sha256').update(code).digest('hex').slice(0, 8);
  expect([HOOK_VERSION, digest]).toEqual([4, 'a4681a98']);
  expect(text).toContain(`\nversion=${HOOK_VERSION}\n`);
});
