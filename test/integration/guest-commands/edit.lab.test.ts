/** `picket guest edit` with a real libvirt, while the guest runs and during an outage. */
import { readFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createControlClient } from '#src/api/client.ts';
import { guestEditCommand } from '#src/apps/cli/guest/edit.ts';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import { dialog } from '#test/cli/dialog.ts';
import { type BareHosts, createBareHosts } from '#test/lab/bare-hosts.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { type Guest, libvirtMissing } from '#test/lab/libvirt.ts';
import { lastOutput, SOCKET } from '#test/lab/picket.ts';
import type { RunResult } from '#test/lab/run.ts';
import {
  bootAgain,
  crash,
  editXml,
  expectWritesIntact,
  guestsXml,
  picketOk,
  snapshot,
  virshShows,
} from '../support/guest-states.ts';

const missing = await libvirtMissing();
const labTest = test.skipIf(missing);
const QEMU = '/usr/bin/qemu-system-x86_64';
const OLD_MACHINE = 'pc-i440fx-6.2';

let hosts: BareHosts;
let web: Guest;
let db: Guest;

beforeAll(async () => {
  if (missing !== undefined) return;
  const rm = guestsXml('name="web0"', 'name="db"', 'name="filed" path="/run/definitions"');
  hosts = await createBareHosts(rm, { deadtime: '4s' });
  web = await hosts.libvirt.addGuest('web0', { memory: 16 });
  db = await hosts.libvirt.addGuest('db');
  const vnc = "<graphics type='vnc' port='-1' listen='127.0.0.1' passwd='hunter2'/>";
  await editXml(web, (xml) =>
    xml.replace("machine='pc'", `machine='${OLD_MACHINE}'`).replace('</devices>', `${vnc}</devices>`),
  );
  await hosts.boot();
  await web.define('n1');
  await picketOk(hosts, 'n1', 'enable', 'vm:web0', 'n1');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastOutput(hosts.lab));
});
afterAll(() => hosts?.lab.destroy());

/** Runs a command line in which `picket` uses the node's daemon. */
function shell(node: string, line: string): Promise<RunResult> {
  const picket = `picket() { ${PICKET_HOME}/bin/picket --socket ${SOCKET} "$@"; }`;
  return hosts.lab.exec(node, ['sh', '-c', `export XDG_STATE_HOME=/run/drafts; ${picket}; ${line}`]);
}

const edit = (node: string, expression: string): Promise<RunResult> =>
  shell(node, `picket guest show web0 | sed "${expression}" | picket guest edit web0 --file - --yes`);

async function stored(node: string): Promise<string> {
  return (await (await clientOf(node)).guests.definition('web0')).definition;
}

const clientOf = async (node: string) => createControlClient(await hosts.lab.inside(node, SOCKET));

labTest('an edit on a node without the guest reaches its owner, and applies at the next start', async () => {
  const { code, stdout, stderr } = await edit('n2', 's/>16384</>32768</');
  expect(code, stderr).toBe(0);
  expect(stdout).toMatch(/^\+ +<memory unit='KiB'>32768/m);
  expect(stdout).toContain('keeps running unchanged on n1. The change applies at its next start');
  expect(await hosts.virsh('n1', 'dominfo', 'web0')).toMatch(/Max memory: +16384 /);
  expect(await hosts.virsh('n1', 'dumpxml', '--inactive', '--security-info', 'web0')).toMatch(
    /32768.*hunter2/s,
  );
  expect(guestNames(await hosts.virsh('n2', 'list', '--all', '--name'))).toEqual([]);
  await picketOk(hosts, 'n2', 'restart', 'vm:web0');
  expect(await hosts.virsh('n1', 'dominfo', 'web0')).toMatch(/Max memory: +32768 /);
  expect(await stored('n2')).not.toContain('hunter2');
});

labTest('a wrong edit is refused with its location, and changes nothing', async () => {
  const client = await clientOf('n2');
  const before = await stored('n2');
  const lineOf = (text: string): number => before.split('\n').findIndex((line) => line.includes(text)) + 1;
  const problemOf = async (from: string, to: string, more = {}): Promise<string> => {
    const text = before.replace(from, to);
    const result = await client.guests.edit({ name: 'web0', who: 'test', text, dryRun: false, ...more });
    expect(result, text).toMatchObject({ ok: false, changed: false });
    return [result.message, ...result.problems].join('\n');
  };
  expect(await problemOf('<name>web0', '<name>web1')).toContain('line 2: <name> identifies the guest');
  expect(await problemOf(OLD_MACHINE, 'pc-none')).toMatch(
    new RegExp(`line ${lineOf(OLD_MACHINE)}: libvirt on n1 rejects .*pc-none`),
  );
  expect(await problemOf('<acpi/>', "<acpi stat='on'/>")).toMatch(
    new RegExp(`changed line ${lineOf('<acpi/>')}: .*schema.*--skip-validate`),
  );
  expect(await problemOf('32768', '65536', { expect: 'other' })).toContain('has changed since it was read');
  await db.define('n2');
  await picketOk(hosts, 'n2', 'enable', 'vm:db', 'n2');
  const diskOf = (xml: string): string => /<source (?:dev|file)='([^']+)/.exec(xml)?.[1] ?? '';
  expect(await problemOf(diskOf(before), diskOf(await readFile(db.xmlFile, 'utf8')))).toMatch(
    /is in use by vm:db on n2/,
  );
  await picketOk(hosts, 'n2', 'disable', 'vm:db');
  expect(await problemOf(diskOf(before), diskOf(await readFile(db.xmlFile, 'utf8')))).toContain('vm:db');
  expect((await client.guests.definition('filed')).message).toContain('Edit that file on all nodes');
  expect((await client.guests.definition('vm:web0')).message).toContain('did you mean web0?');
  expect(await stored('n1')).toBe(before);
  expect(guestNames(await hosts.virsh('n1', 'list', '--all', '--name'))).toEqual(['web0']);
});

labTest('an edit that would prevent the next start is refused, with the cause on each node', async () => {
  const client = await clientOf('n2');
  const before = await stored('n2');
  const warningsOf = async (from: RegExp, to: string): Promise<readonly string[]> => {
    const text = before.replace(from, to);
    return (await client.guests.edit({ name: 'web0', who: 'test', text, dryRun: true })).problems;
  };
  expect(await warningsOf(/luns\/web0/, 'luns/typo')).toEqual(
    ['n1', 'n2'].map(
      (node) => `after this change, web0 cannot start on ${node}: disk vda: /run/luns/typo does not exist`,
    ),
  );
  expect((await warningsOf(/<memory unit='KiB'/, "<memory unit='GiB'"))[0]).toContain('this host has only');
  expect(await warningsOf(/<on_crash>destroy/, '<on_crash>restart')).toEqual([]);

  const typo = 'picket guest show web0 | sed s,luns/web0,luns/typo, | picket guest edit web0 --file -';
  for (const option of ['--yes', '--dry-run'])
    expect(await shell('n2', `${typo} ${option} 2>&1`)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/^(?=.*typo does not exist).*--force/s),
    });
  expect(await stored('n2')).toBe(before);
  expect(await shell('n2', `${typo} --dry-run --force`)).toMatchObject({ code: 0 });
});

labTest('the editor reopens with the draft, into which a concurrent virsh change is merged', async () => {
  const { lab } = hosts;
  // The first run makes a mistake, and the second one corrects it.
  vi.stubEnv(
    'VISUAL',
    "sed -i -e 's/<on_crash>wrong/<on_crash>restart/;t' -e 's/<on_crash>destroy/<on_crash>wrong/'",
  );
  vi.stubEnv('XDG_STATE_HOME', `${lab.directory}/drafts`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const answers = dialog(['Reopen the editor', ''], ['Apply this change', 'y']);
  const ask: typeof answers.ask = async (question, proposal) => {
    if (question.startsWith('Reopen')) await hosts.virsh('n1', 'desc', 'web0', '--config', 'concurrent');
    return answers.ask(question, proposal);
  };
  expect(await guestEditCommand(await clientOf('n2'), 'web0', {}, { ...answers, ask })).toBe(0);
  expect(answers.output.join()).toMatch(/line \d+: libvirt on n1 rejects/);
  expect(await hosts.virsh('n1', 'dumpxml', '--inactive', 'web0')).toMatch(/concurrent.*<on_crash>restart/s);
});

labTest(
  'a guest whose machine type the survivor has dropped runs again after an edit',
  async () => {
    const upgraded = `${hosts.lab.disk('n2')}/qemu`;
    const upgrade = `sed s/${OLD_MACHINE}/pc-i440fx-0.0/g ${QEMU} >${upgraded} && chmod +x ${upgraded}`;
    expect((await shell('n2', `${upgrade} && mount --bind ${upgraded} ${QEMU}`)).code).toBe(0);
    await crash(hosts, 'n1');
    const state = async (): Promise<string> =>
      JSON.stringify((await hosts.status('n2')).services.find(({ id }) => id === 'vm:web0'));
    await expect
      .poll(state, { timeout: 60_000 })
      .toMatch(/^(?=.*"owner":null).*does not support machine type/);
    expect((await shell('n2', 'picket status')).stdout.replace(/\s+/g, ' ')).toContain(
      'picket guest edit web0',
    );
    expect((await shell('n2', 'picket doctor web0')).stdout).toMatch(new RegExp(`error: .*${OLD_MACHINE}`));

    const { code, stdout, stderr } = await shell(
      'n2',
      `EDITOR="sed -i s/${OLD_MACHINE}/pc/" picket guest edit web0 --yes`,
    );
    expect(code, stderr).toBe(0);
    expect(stdout).toContain('Its start is being retried');
    // Without the edit, the next attempt would follow after a minute.
    await expect.poll(state).toMatch(/"state":"start(ing|ed)"/);
    await hosts.startedOn('vm:web0', 'n2');
    await expectWritesIntact(web);

    const edited = await stored('n2');
    await bootAgain(hosts, 'n1');
    await virshShows(hosts, 'n1', ['dumpxml', '--inactive', 'web0'], /machine='(?!pc-i440fx-6\.2)/);
    expect(await stored('n1')).toBe(edited);
  },
  180_000,
);

labTest('a disk returns to an earlier image only while the guest is disabled', async () => {
  const before = await stored('n2');
  await snapshot(hosts, 'n2', 'web0', 'backup');
  const client = await clientOf('n1');
  const revert = () => client.guests.edit({ name: 'web0', who: 'test', text: before, dryRun: true });
  expect(await revert()).toMatchObject({ ok: false, problems: [expect.stringContaining('picket disable')] });
  await picketOk(hosts, 'n2', 'disable', 'vm:web0');
  expect(await revert()).toMatchObject({ ok: true, problems: [expect.stringContaining('earlier image')] });
});
