/** One host's part of a report: its content, the gaps that it lists, and the absence of secrets. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { type GatherDeps, gather } from '#src/admin/report/gather.ts';
import type { HostPart } from '#src/admin/report/host-part.ts';
import { agents } from '#src/agents/registry.ts';
import type { CommandOutcome, Commands } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { tempDirectory } from '#test/api/serve.ts';
import {
  CLUSTER_KEY,
  DRBD_SECRET,
  expectNoSecret,
  FENCE_PASSWORD,
  HARMLESS,
  LOG,
  SHORT_PASSWORD,
  SSH_KEY_LINE,
  VNC_PASSWORD,
  xml,
} from './secrets.ts';

const NOW = Date.now();
const SPAN = { from: NOW - 3_600_000, to: NOW };
const exited = (stdout: string, code = 0, stderr = ''): CommandOutcome => ({
  kind: 'exited',
  code,
  stdout,
  stderr,
});

async function pretendedHost(): Promise<string> {
  const root = await tempDirectory();
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(`${root}/${path}`), { recursive: true });
    writeFileSync(`${root}/${path}`, text);
  };
  const config = `<?xml version="1.0"?>
<cluster name="c" config_version="8"><heartbeat auth="${root}/authkey"/>
  <!-- old password: ${SHORT_PASSWORD} -->
  <fencedevices><fencedevice name="bmc" agent="fence_ipmi" login="admin" passwd="${xml(FENCE_PASSWORD)}"/>
  <fencedevice name="ssh" agent="fence_virsh" identity_file="${root}/id"/></fencedevices></cluster>`;
  write('authkey', `# key\n1 ${CLUSTER_KEY}\n`);
  write('id', `-----BEGIN OPENSSH PRIVATE KEY-----\n${SSH_KEY_LINE}\n-----END OPENSSH PRIVATE KEY-----\n`);
  write('cluster.xml', config);
  const digest = 'ab'.repeat(32);
  write(`state/config/8-${digest.slice(0, 32)}.xml`, config);
  write(`state/config/7-${'cd'.repeat(16)}.xml`, config.replace('"8"', '"7"'));
  write(
    'state/config/history.json',
    JSON.stringify([{ version: 8, digest, at: NOW, by: 'root on n1', why: LOG }]),
  );
  const event = {
    sequence: 1,
    at: NOW - 1000,
    name: 'fence.failed',
    message: LOG,
    data: { password: 'unk2Json' },
  };
  write('state/events.jsonl.1', `${JSON.stringify({ ...event, at: SPAN.from - 1, message: 'too early' })}\n`);
  write('state/events.jsonl', `${JSON.stringify(event)}\n{"half`);
  const record = { key: 'service:web', stamp: 1, value: { since: Date.UTC(2026, 0, 2), why: LOG } };
  write('state/ledger', `picket-ledger 1 abc\n${JSON.stringify({ version: 3, records: [record] })}\n`);
  write('etc/libvirt/qemu/web 1.xml', `<domain><graphics type='vnc' passwd='${VNC_PASSWORD}'/></domain>`);
  write('etc/drbd.d/r0.res', `resource r0 { net { shared-secret "${DRBD_SECRET}"; } }`);
  const dmi = { sys_vendor: 'Dell Inc.', product_name: 'PowerEdge R650', bios_version: '1.13.2' };
  for (const [name, value] of Object.entries({ ...dmi, product_serial: 'SERIAL', product_uuid: 'SERIAL' }))
    write(`sys/class/dmi/id/${name}`, `${value}\n`);
  for (const device of ['eno1/device', 'eno1v0/device', 'eno1v0/device/physfn', 'br0'])
    write(`sys/class/net/${device}/uevent`, 'DRIVER=tg3\nPCI_ID=14E4:165F\n');
  return root;
}

async function gatherAt(
  root: string,
  commands: Pick<Commands, 'run' | 'follow'>,
  more: Partial<GatherDeps> = {},
) {
  const places = {
    config: `${root}/cluster.xml`,
    state: `${root}/state`,
    etc: `${root}/etc`,
    sys: `${root}/sys`,
  };
  const deps = { clock: createClock(), files: createFiles(), commands, agents, env: {}, places, node: 'n1' };
  const status = async () => ({ document: { warnings: [LOG] }, text: LOG });
  return gather(
    { ...deps, version: '1', about: 'Picket 1', status, bmc: async () => undefined, ...more },
    SPAN,
  );
}

const textOf = (part: HostPart, name: string): string =>
  part.files.find((file) => file.name === name)?.text ?? '';

test('a part is complete and contains no secret in any encoding', async () => {
  const part = await gatherAt(await pretendedHost(), {
    run: async () => exited(LOG, 1, LOG),
    follow: (_program, line, ended) => {
      for (const each of LOG.split('\n')) line(each);
      queueMicrotask(() => ended(`exit code 1: ${LOG.split('\n').at(1)}`));
      return () => {};
    },
  });
  expectNoSecret(JSON.stringify(part));
  for (const { text } of part.files) expectNoSecret(text);
  expect(part.files.map(({ name }) => name)).toEqual([
    'hardware.txt',
    'status.txt',
    'status.json',
    'versions.txt',
    'host.txt',
    'clock.txt',
    'network.txt',
    'units.txt',
    'drbd.txt',
    'storage.txt',
    'guests.txt',
    'guests-qemu.txt',
    'events.jsonl',
    'ledger.txt',
    'cluster.xml',
    `cluster-xml/7-${'cd'.repeat(16)}.xml`,
    'cluster-xml/file-on-this-node.xml',
    'cluster-xml/history.txt',
    'guests/web_1.xml',
    'journal/picket.log',
    'journal/libvirt.log',
    'journal/storage.log',
    'journal/drbd-handlers.log',
    'journal/kernel.log',
  ]);
  for (const name of ['status.txt', 'drbd.txt', 'journal/picket.log', 'events.jsonl', 'ledger.txt'])
    expect(textOf(part, name)).toContain(HARMLESS);
  expect(textOf(part, 'cluster.xml')).toContain('login="admin" passwd="***"');
  expect(textOf(part, 'ledger.txt')).toContain('service:web\n  since: 2026-01-02T00:00:00.000Z\n');
  expect(
    textOf(part, 'events.jsonl')
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line).name),
  ).toEqual(['fence.failed']);
});

test('the hardware is listed without serial numbers, addresses or virtual interfaces', async () => {
  const outputs: Readonly<Record<string, string>> = {
    uname: 'Linux 6.1.0-18-amd64 x86_64\n',
    udevadm: 'ID_NET_NAME_MAC=enx0011\nID_MODEL_FROM_DATABASE=NetXtreme BCM5720\n',
    ethtool: 'driver: tg3\nfirmware-version: FFV22.31.6 bc 5720-v1.39\nbus-info: 0000:04:00.0\n',
  };
  const part = await gatherAt(await pretendedHost(), {
    run: async ({ file }) => exited(outputs[file] ?? ''),
    follow: (_program, _line, ended) => {
      queueMicrotask(() => ended('exit code 0', ''));
      return () => {};
    },
  });
  expect(textOf(part, 'hardware.txt').split('\n')).toEqual([
    'Server        Dell Inc., PowerEdge R650',
    'Board         unknown',
    'Firmware      1.13.2',
    'Watchdog      unknown',
    'Kernel        6.1.0-18-amd64 x86_64',
    'Adapter eno1  NetXtreme BCM5720, PCI 14E4:165F, driver tg3, firmware FFV22.31.6 bc 5720-v1.39',
    '',
  ]);
});

test('events that remain only in the failover file are included, without duplicates', async () => {
  const root = await pretendedHost();
  const [lost, started] = ['node2 is lost', 'service:web is started on node1'].map((message, index) =>
    JSON.stringify({ sequence: index + 1, at: SPAN.from + index, name: 'x', message, failover: '7-1' }),
  );
  writeFileSync(`${root}/state/events.jsonl.failovers`, `${lost}\n${started}\n`);
  writeFileSync(`${root}/state/events.jsonl`, `${started}\n`);
  const part = await gatherAt(root, {
    run: async () => exited(''),
    follow: (_program, _line, ended) => {
      queueMicrotask(() => ended('exit code 0', ''));
      return () => {};
    },
  });
  expect(textOf(part, 'events.jsonl')).toBe(`${lost}\n${started}\n`);
});

test('unavailable data is listed with the reason, and a hung tool is called only once', async () => {
  const asked: string[] = [];
  const part = await gatherAt(
    '/nowhere',
    {
      async run({ file, args }) {
        asked.push([file, ...args].join(' '));
        if (file === 'virsh') return { kind: 'timed-out', stdout: '', stderr: '' };
        if (file === 'drbdadm')
          return {
            kind: 'not-started',
            reason: 'cannot start drbdadm: no such program in PATH',
            missing: true,
          };
        return exited('fine');
      },
      follow: (_program, _line, ended) => {
        queueMicrotask(() => ended('exit code 0', 'No journal files were found.'));
        return () => {};
      },
    },
    { status: () => Promise.reject(new Error('picketd is not running')) },
  );
  expect(asked.filter((command) => command.startsWith('virsh'))).toEqual(['virsh version']);
  expect(part.gaps).toEqual(
    expect.arrayContaining([
      { what: 'picket status', why: 'picketd is not running' },
      { what: 'virsh version', why: 'timed out after 15 s' },
      { what: 'virsh list --all', why: 'virsh timed out earlier' },
      { what: 'drbdadm status', why: 'not installed' },
      { what: 'journal/kernel.log', why: 'No journal files were found.' },
      { what: 'events', why: '/nowhere/state/events.jsonl does not exist' },
    ]),
  );
});

test('a long journal is truncated to its newest lines, and the truncation is noted', async () => {
  const line = 'x'.repeat(1000);
  const part = await gatherAt('/nowhere', {
    run: async () => exited(''),
    follow: (_program, reports, ended) => {
      for (let number = 0; number < 10_000; number++) reports(`${line} ${number}`);
      queueMicrotask(() => ended('exit code 0', ''));
      return () => {};
    },
  });
  const kept = textOf(part, 'journal/kernel.log').trimEnd().split('\n');
  expect(kept.at(-1)).toBe(`${line} 9999`);
  expect(kept.length).toBeLessThan(7_000);
  expect(part.gaps.find(({ what }) => what === 'journal/kernel.log')?.why).toMatch(
    /^truncated to the newest \d+ lines/,
  );
});
