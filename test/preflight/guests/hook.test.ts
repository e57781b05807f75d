/** Runs the libvirt hook as a program: which starts it allows directly, when it asks picketd, and its messages. */
import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createGuestNotes } from '#src/cluster/guests/hook-notes.ts';
import { createFiles } from '#src/host/files.ts';
import { STAND_IN, STAND_IN_UUID } from '#src/libvirt/stand-in-name.ts';
import { HOOK_VERSION } from '#src/preflight/guests/host-check.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { type RunResult, run } from '#test/lab/run.ts';

const PACKAGED = join(import.meta.dirname, '../../../packaging/libvirt/picket');
const UUID = '44a1f3fa-eaff-429c-8944-0770bbd95287';
const domain = (name: string, uuid = UUID): string =>
  `<domain type='kvm'>\n  <name>${name}</name>\n  <uuid>${uuid}</uuid>\n</domain>\n`;

let directory: string;
/** picketd's response, as exit code and message. */
let answer: readonly [number, string];

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'picket-hook-'));
  answer = [1, 'web0 is managed by Picket as vm:web0: it is started on n1'];
  await mkdir(`${directory}/run/guests`, { recursive: true });
  await mkdir(`${directory}/state/guests/definitions`, { recursive: true });
  await put('state/guests/managed', 'web0\tvm:web0\n');
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const put = (path: string, text: string): Promise<void> => writeFile(`${directory}/${path}`, text);

/** Calls the hook as libvirt does. As under AppArmor, only the shell is executable. */
async function hook(guest: string, operation: string, definition = domain(guest)): Promise<RunResult> {
  const text = (await readFile(PACKAGED, 'utf8'))
    .replace('=/var/lib/picket', `=${directory}/state`)
    .replace('=/run/picket', `=${directory}/run`)
    .replace('=/etc/picket', `=${directory}`)
    .replace('=/etc/cluster/', `=${directory}/`)
    .replace('=/usr/bin/picket', `=${directory}/picket`);
  await writeFile(`${directory}/hook`, text);
  const [code, message] = answer;
  await put('picket', `echo "$@" >>${directory}/asked; echo '${message}'; exit ${code}`);
  return run(
    ['env', 'PATH=/nonexistent', '/bin/sh', `${directory}/hook`, guest, ...operation.split(' '), '-'],
    { input: definition },
  );
}

const asked = (): Promise<string> => readFile(`${directory}/asked`, 'utf8').catch(() => '');
const ownLine = (): Promise<string> => readFile(`/proc/${process.pid}/stat`, 'utf8');
const PASSED = { code: 0, stdout: '', stderr: '' };

test('a start that picketd denies is refused with its message, and an allowed start passes', async () => {
  const refused = await hook('web0', 'prepare begin');
  expect(refused).toMatchObject({ code: 1, stdout: '' });
  expect(refused.stderr).toBe('web0 is managed by Picket as vm:web0: it is started on n1\n');
  answer = [0, ''];
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);
  expect(await asked()).toBe('guest may-start -- web0\n'.repeat(2));
});

test.each(['start begin', 'started begin', 'stopped end', 'release end', 'reconnect begin', 'restore begin'])(
  '%s is never refused',
  async (operation) => {
    expect(await hook('web0', operation)).toEqual(PASSED);
    expect(await asked()).toBe('');
  },
);

test("picketd's own start passes without a query while that picketd is running", async () => {
  const directories = { state: `${directory}/state/guests`, run: `${directory}/run/guests` };
  const notes = createGuestNotes(createFiles(), directories, SILENT);
  await notes.begin();
  await notes.admit('web0', 'start');
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);
  expect(await asked()).toBe('');

  // Another process has reused the PID.
  const fields = (await ownLine()).split(' ');
  const later = fields.with(fields.length - 31, '1').join(' ');
  expect(later).not.toBe(await ownLine());
  for (const stale of [later, '4194305 (picketd) S 1 1', '', '\n']) {
    await put('run/guests/web0.start', stale);
    expect((await hook('web0', 'prepare begin')).code).toBe(1);
  }
});

test('an incoming cluster migration passes, but a concurrent manual start does not', async () => {
  await put('run/guests/web0.coming', await ownLine());
  expect((await hook('web0', 'prepare begin')).code).toBe(1);
  expect(await hook('web0', 'migrate begin')).toEqual(PASSED);
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);
  expect((await hook('web0', 'prepare begin')).code).toBe(1);

  // The admitted guest never arrived.
  await put('run/guests/web0.admitted', '1\n');
  expect((await hook('web0', 'prepare begin')).code).toBe(1);
});

test('an incoming migration waits for a response while picketd restarts or the host is slow', async () => {
  answer = [0, ''];
  expect(await hook('web0', 'migrate begin')).toEqual(PASSED);
  expect(await asked()).toBe('guest may-start --coming --wait -- web0\n');
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);

  answer = [1, 'it is started on n1'];
  await rm(`${directory}/asked`);
  expect((await hook('web0', 'migrate begin')).code).toBe(1);
  expect((await asked()).split('\n')).toHaveLength(2);

  // A start does not wait, because it can be retried.
  answer = [3, 'picketd is not running'];
  await rm(`${directory}/asked`);
  const { stderr } = await hook('web0', 'prepare begin');
  expect(stderr).toBe(
    'picketd is not running. web0 is managed by Picket (vm:web0) and starts only where the cluster allows it. See: picket status\n',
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
  ['<vm names="a" name="web0"/>', 1],
  ['<vm\r\nname=\r\n"web0"/>', 1],
  ['<vm name="db0"/><fs name="web0"/>', 0],
  ['<!--\n<vm name="web0"/>\n-->', 0],
  ['<vms name="web0"/>', 0],
  ['<service name="web0"/>', 0],
  ['<!-- <vm name="db0"/> <vm name="web0"/> --><vm name="db0"/>', 0],
  ['<!-- gone: --><vm name="web0"/>', 1],
])('if picketd has never run, cluster.xml determines the managed guests: %s', async (text, code) => {
  await rm(`${directory}/state/guests/managed`);
  await put('cluster.xml', `<cluster>\n<rm>${text}</rm></cluster>`);
  expect((await hook('web0', 'prepare begin')).code).toBe(code);
});

test('cluster.conf is used if there is no cluster.xml', async () => {
  await put('cluster.conf', '<cluster><rm><vm name="db0"/></rm></cluster>');
  expect((await hook('db0', 'prepare begin')).code).toBe(1);
  await put('cluster.xml', '<cluster/>');
  expect(await hook('db0', 'prepare begin')).toEqual(PASSED);
});

test('an outdated or damaged list does not let a guest from cluster.xml pass', async () => {
  await put('cluster.xml', '<cluster><rm><vm name="db0"/></rm></cluster>');
  expect((await hook('db0', 'prepare begin')).code).toBe(1);
  expect(await hook('other', 'prepare begin')).toEqual(PASSED);
  await rm(`${directory}/state/guests/managed`);
  await mkdir(`${directory}/state/guests/managed`);
  expect((await hook('db0', 'prepare begin')).code).toBe(1);
  await rm(`${directory}/cluster.xml`);
  await mkdir(`${directory}/cluster.xml`);
  expect((await hook('other', 'prepare begin')).stderr).toMatch(
    /^other may be managed by Picket: cannot read .*cluster\.xml$/m,
  );
});

test('a guest with another name and the same UUID is the same guest', async () => {
  await put('state/guests/definitions/a.xml', domain('web0'));
  const renamed = await hook('copy', 'prepare begin');
  expect(renamed.code).toBe(1);
  expect(renamed.stderr).toMatch(/^copy has the uuid of web0, .*\(vm:web0\).* virsh domrename copy web0/);
  expect(await hook('copy', 'prepare begin', domain('copy', UUID.replace('4', '5')))).toEqual(PASSED);
  // The guest is no longer managed.
  await put('state/guests/managed', '');
  expect(await hook('web0', 'prepare begin')).toEqual(PASSED);
});

test('the disks of every manual start are claimed once a service uses any', async () => {
  await put('state/guests/disks.json', '{"users":[]}');
  answer = [10, 'its disk is in use'];
  expect(await hook('copy', 'prepare begin')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('its disk is in use'),
  });
  answer = [0, ''];
  for (const guest of ['copy', 'web0']) expect((await hook(guest, 'prepare begin')).code).toBe(0);
  expect(await asked()).toContain(
    `guest may-start -- web0\nguest claim-disks -- web0 ${directory}/state/guests/disks.json`,
  );
});

test('if the command cannot run, only a guest that names a listed disk is refused', async () => {
  await put('state/guests/disks.json', '{"users":[{"disks":[{"source":"/dev/a"},{"source":"/dev/b*"}]}]}');
  answer = [1, 'Permission denied'];
  const start = (disk: string) => hook('copy', 'prepare begin', `<source dev='${disk}'/>`);
  expect((await start('/dev/b*')).stderr).toContain('Cannot verify that disk /dev/b* of copy');
  expect(await start('/dev/b1')).toEqual(PASSED);
});

test('the stand-in of a trial start passes without a question, but a guest with its name does not', async () => {
  await put('state/guests/disks.json', '[{"source":"/dev/a"}]');
  answer = [10, 'the disk is in use'];
  expect(await hook(STAND_IN, 'prepare begin', domain(STAND_IN, STAND_IN_UUID))).toEqual(PASSED);
  expect(await asked()).toBe('');
  expect((await hook(STAND_IN, 'prepare begin')).code).toBe(1);
});

test('the packaged hook has the version that doctor expects, and a change in behavior requires a new one', async () => {
  const text = await readFile(PACKAGED, 'utf8');
  const code = text.replaceAll(/^\s*#.*\n/gm, '');
  const digest = createHash('sha256').update(code).digest('hex').slice(0, 8);
  // Doctor reports another version as unsafe. If only messages change, keep the version and update the digest.
  expect([HOOK_VERSION, digest]).toEqual([7, '98538da2']);
  expect(text).toContain(`\nversion=${HOOK_VERSION}\n`);
});
