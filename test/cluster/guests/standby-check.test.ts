/** The standby notices when a guest's file or bridge disappears, without repeating the full check in between. */
import { expect, test } from 'vitest';
import { createStandbyCheck } from '#src/cluster/guests/standby-check.ts';
import { guestKey } from '#src/cluster/ledger/guest-records.ts';
import { pretend } from '#test/preflight/pretended-host.ts';

const XML = `<domain type='kvm'><name>g</name><devices>
  <disk type='file' device='cdrom'><source file='/iso/tools.iso'/><target dev='hdc'/></disk>
  <disk type='file' device='disk'><source file='/mnt/g/root.img'/><target dev='vda'/></disk>
  <interface type='bridge'><source bridge='br0'/></interface>
  <hostdev type='usb'/>
</devices></domain>`;
const GUEST = { type: 'vm', name: 'g', attributes: {}, children: [] };
const MOUNT = {
  type: 'fs',
  name: 'g',
  attributes: { device: '/dev/sdb', mountpoint: '/mnt/g' },
  children: [GUEST],
};
const CONFIG = { services: [{ id: 'service:g', depend: [], resources: [MOUNT] }] };
const TIED = 'migration: a host usb device is passed through to the guest';

function standby(xml = XML) {
  const paths: Record<string, 'file' | 'directory' | 'other'> = {
    '/dev/lun': 'other',
    '/iso/tools.iso': 'file',
    '/sys/class/net/br0': 'directory',
  };
  const prints = { lsblk: '8:16 1024 0x5' };
  const state = { now: 0, fullChecks: 0, paths, prints, readOnly: '0', hangs: [] as string[] };
  const check = createStandbyCheck(() => CONFIG as never);
  const context = {
    guest: 'g',
    service: 'service:g',
    ledger: () => new Map([[guestKey('g'), { value: { digest: 'd' } }]]),
    store: {
      async read() {
        state.fullChecks += 1;
        return xml;
      },
    },
    virsh: async () => ({ kind: 'done', stdout: '' }),
    ports: {
      ...pretend(state),
      clock: { now: () => state.now },
      files: {
        stat: async (path: string) => paths[path] && { kind: paths[path], size: 1 },
        read: async (path: string) => (path.endsWith('/ro') ? Buffer.from(`${state.readOnly}\n`) : undefined),
      },
    },
  };
  async function round(): Promise<readonly string[]> {
    state.now += 30_000;
    return (await check.findings(context as never)).map(({ stops, text }) => `${stops}: ${text}`);
  }
  return { state, round };
}

test('a fault and its repair are each found in the next round, with one full check', async () => {
  const { state, round } = standby();
  for (let index = 0; index < 5; index += 1) expect(await round()).toEqual([TIED]);
  expect(state.fullChecks).toBe(1);
  for (const [path, text] of [
    ['/iso/tools.iso', 'start: disk hdc: /iso/tools.iso does not exist'],
    ['/sys/class/net/br0', 'start: bridge br0 does not exist'],
  ] as const) {
    const before = state.fullChecks;
    Reflect.deleteProperty(state.paths, path);
    for (let index = 0; index < 5; index += 1) expect(await round()).toEqual([text, TIED]);
    state.paths[path] = 'file';
    expect(await round()).toEqual([TIED]);
    expect(state.fullChecks).toBe(before + 2);
  }
});

test('storage that does not respond is not reported as missing', async () => {
  const { state, round } = standby();
  await round();
  state.hangs.push('sh');
  Reflect.deleteProperty(state.paths, '/iso/tools.iso');
  expect(await round()).toEqual([TIED]);
});

const WITH_LUN = XML.replace(
  '<hostdev',
  "<disk type='block' device='disk'><source dev='/dev/lun'/><target dev='vdb'/></disk>$&",
);

test('a block device that becomes read-only is found in the next round, and so is its repair', async () => {
  const { state, round } = standby(WITH_LUN);
  for (let index = 0; index < 5; index += 1) expect(await round()).toEqual([TIED]);
  expect(state.fullChecks).toBe(1);
  state.readOnly = '1';
  expect(await round()).toEqual(['start: disk vdb: /dev/lun is read-only', TIED]);
  state.readOnly = '0';
  expect(await round()).toEqual([TIED]);
});

test('a DRBD device that becomes Secondary causes neither a finding nor a full check', async () => {
  const { state, round } = standby(WITH_LUN);
  state.prints.lsblk = '147:0 1024';
  await round();
  state.readOnly = '1';
  expect(await round()).toEqual([TIED]);
  expect(state.fullChecks).toBe(1);
});
