/**
 * Guests on hosts whose emulated CPUs differ, with real daemons and libvirt. Without KVM, mode='maximum' is the equivalent
 * of virt-install's default, mode='host-passthrough'.
 */
import { readFile, rename, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { element } from '#src/admin/storage/copies/definition.ts';
import { withCpu } from '#src/admin/storage/guest-cpu.ts';
import { createNode, type Node } from '#src/admin/storage/node.ts';
import { renderTree } from '#src/base/xml/tree.ts';
import { type BareHosts, createBareHosts } from '#test/lab/bare-hosts.ts';
import type { Guest } from '#test/lab/libvirt.ts';
import { ifThorough } from '#test/runner/full-length.ts';

const WAIT = { timeout: 60_000, interval: 500 };
const TEST_MS = 180_000;
const MAXIMUM = "<cpu mode='maximum'/>";
const LACKS = 'the CPU of n2 lacks the feature popcnt';

let hosts: BareHosts;
let web: Guest;

/** Replaces QEMU, as an update does. `nodes` is a shell pattern. */
async function removePopcnt(nodes: string): Promise<void> {
  const path = `${hosts.lab.shared}/qemu-system-x86_64`;
  const script = `#!/bin/sh
case $(uname -n) in ${nodes}) set -- "$@" -global max-x86_64-cpu.popcnt=off; esac
exec /usr/bin/qemu-system-x86_64 "$@"
`;
  await writeFile(`${path}.new`, script, { mode: 0o755 });
  await rename(`${path}.new`, path);
  await Promise.all(
    hosts.lab.nodes.map((node) => hosts.virsh(node, 'domcapabilities', '--emulatorbin', path)),
  );
}

async function picket(line: string, code = 0): Promise<string> {
  const result = await hosts.picket('n1', ...line.split(' '));
  const output = result.stdout + result.stderr;
  expect(result.code, output).toBe(code);
  return output.replaceAll(/\s+/g, ' ');
}

async function addGuest(name: string, elements: string, settings = ''): Promise<Guest> {
  const guest = await hosts.libvirt.addGuest(name);
  const xml = (await readFile(guest.xmlFile, 'utf8')).replace('/usr/bin', hosts.lab.shared);
  await writeFile(guest.xmlFile, xml.replace('<features>', `${elements}<features>`));
  await guest.define('n1');
  await hosts.virsh('n1', 'start', name);
  await picket(`guest add ${name} --yes --set migrate_transport=tcp${settings}`);
  await hosts.startedOn(`vm:${name}`, 'n1');
  await guest.ticks();
  return guest;
}

async function warning(): Promise<string | undefined> {
  return (await hosts.status('n2')).conditions?.find(({ code }) => code === 'migration.cpu-differs')?.cause;
}

async function boots(guest: Guest): Promise<number> {
  await guest.ticks();
  return (await guest.console()).filter(({ word }) => word === 'UP').length;
}

beforeAll(async () => {
  hosts = await createBareHosts('<rm auto_failback="off">\n</rm>', { hook: false, deadtime: '20s' });
  await hosts.boot();
  await removePopcnt('n2');
  web = await addGuest('web', MAXIMUM);
}, TEST_MS);

afterAll(() => hosts?.lab.destroy());

test('a standby does not migrate a guest onto a lesser CPU, as the plan and the status predict', {
  timeout: TEST_MS,
}, async () => {
  await expect.poll(warning, WAIT).toContain(LACKS);
  expect(await picket('standby n1 --dry-run')).toContain(LACKS);
  expect(await picket('standby n1 --wait', 1)).toContain(LACKS);
  await hosts.startedOn('vm:web', 'n1');
  expect(await boots(web)).toBe(1);
  await picket('online n1');
});

ifThorough(test)(
  'a migration onto a better CPU is announced as irreversible',
  { timeout: TEST_MS },
  async () => {
    expect(await picket('reboot n1 --dry-run', 1)).toContain('picket relocate vm:web n2');
    await picket('relocate vm:web n2');
    expect(await boots(web)).toBe(2);
    await expect.poll(warning, WAIT).toBeUndefined();
    for (const command of ['move web n1', 'reboot n2'])
      expect(await picket(`${command} --dry-run`)).toContain(
        `could not migrate back from n1, because ${LACKS}`,
      );
    await picket('move web n1');
    expect(await picket('move web n2', 1)).toContain(LACKS);
    expect(await boots(web)).toBe(2);
  },
);

ifThorough(test)(
  'the guest migrates once it has restarted with the feature disabled',
  { timeout: TEST_MS },
  async () => {
    const cpu = "<cpu mode='maximum'><feature policy='disable' name='popcnt'/></cpu>";
    await writeFile(
      web.xmlFile,
      (await hosts.virsh('n1', 'dumpxml', '--inactive', 'web')).replace(/<cpu .*\/>/, cpu),
    );
    await picket(`guest edit web --yes --file ${web.xmlFile}`);
    expect(await picket('doctor web')).toContain('n2: can run on this node, but cannot migrate to it');
    await picket('restart web');
    await picket('move web n2');
    await hosts.startedOn('vm:web', 'n2');
    await picket('disable web');
  },
);

ifThorough(test)('saved memory is not restored on a lesser CPU', { timeout: TEST_MS }, async () => {
  const saved = await addGuest('saved', MAXIMUM, ` snapshot=${hosts.lab.shared}`);
  await picket('restart saved');
  expect(await boots(saved)).toBe(1);
  await picket('relocate saved n2');
  expect(await boots(saved)).toBe(2);
  await picket('disable saved');
});

ifThorough(test)(
  'a guest that 0.2.0 created boots after an update removes a feature',
  { timeout: TEST_MS },
  async () => {
    await removePopcnt('none');
    // libvirt adds check='partial' under KVM.
    const old = await addGuest(
      'old',
      `<metadata><picket:created xmlns:picket="urn:picket:guest" request="1"/></metadata>
    <cpu mode='custom' check='partial'><model>Nehalem</model><feature policy='disable' name='vme'/></cpu>`,
    );
    await removePopcnt('n1|n2');
    expect(await picket('move old n2 --dry-run', 1)).toContain(LACKS);
    expect(await picket('doctor old', 1)).toContain('trial start: passed');
    await picket('relocate old n2');
    await hosts.startedOn('vm:old', 'n2');
    expect(await boots(old)).toBe(2);
    await expect.poll(() => hosts.virsh('n1', 'dumpxml', 'old'), WAIT).toContain("check='none'");
    await picket('move old n1');
  },
);

function storageNode(name: string): Node {
  const { lab } = hosts;
  const port: Pick<Parameters<typeof createNode>[1], 'run' | 'write'> = {
    run: (argv) =>
      lab.exec(name, ['env', 'PATH=/usr/sbin:/usr/bin', 'LC_ALL=C', ...argv], { timeout: WAIT.timeout }),
    write: async (path, data) => writeFile(await lab.inside(name, path), data),
  };
  return createNode({ name } as never, port as never);
}

ifThorough(test)(
  'a guest with the common model of an import boots and migrates',
  { timeout: TEST_MS },
  async () => {
    const nodes = [storageNode('n1'), storageNode('n2')] as const;
    const domain = await withCpu(nodes[0], nodes, element('domain', { type: 'qemu' }), 'common');
    const guest = await addGuest('common', domain.children.map(renderTree).join(''));
    await picket('move common n2');
    expect(await boots(guest)).toBe(1);
  },
);
