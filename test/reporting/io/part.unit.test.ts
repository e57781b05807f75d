/** When a guest's I/O is reported. test/integration/guests/io-faults.lab.test.ts uses the real libvirt and QEMU. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { createIoWatch } from '#src/reporting/io/part.ts';
import { fakeContext } from '../fake-context.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

function host({ type = 'network', device = 'disk', extra = '', count = 1 } = {}) {
  const names = Array.from({ length: count }, (_, index) => `g${index}`);
  const fake = fakeContext(names, () => '/dev/dm-3\n');
  for (const name of names) fake.texts.set(`/run/libvirt/qemu/${name}.pid`, '7');
  const qemu = { inUse: 0, completed: 0, step: 0, writes: 5, state: 'running', isSilent: false };
  const calls: string[] = [];
  const xml = `<domain><devices><disk type='${type}' device='${device}'><target dev='vda' bus='virtio'/><alias name='d0'/>${extra}<source index='1'/></disk></devices></domain>`;
  const virsh: Virsh = async ([verb = '', , command = '']) => {
    calls.push(verb);
    if (qemu.isSilent && command !== '') return { kind: 'silent', message: '', missing: false, late: true };
    qemu.completed += qemu.step;
    const queue = command.includes('"queue":0') ? { inuse: qemu.inUse, 'used-idx': qemu.completed } : {};
    const stdout = verb === 'domblkstat' ? `wr_req ${qemu.writes}` : JSON.stringify(queue);
    return { kind: 'done', stdout, state: { state: qemu.state, reason: '' } };
  };
  Object.assign(fake.state, { guests: new Map(names.map((name) => [name, { live: xml }])) });
  let emit: (event: never) => void;
  function start() {
    const started = createIoWatch(fake.context, virsh, (_ports, _uri, _kind, { event }) => {
      emit = event;
      return () => {};
    });
    started.start?.();
    return started;
  }
  let part = start();
  setTimeout(() => void part.poll?.());
  setInterval(() => void part.poll?.(), 10_000);
  return {
    ...fake,
    qemu,
    calls,
    fail: (isPaused = false, index = '1') => emit({ guest: 'g0', index, isPaused } as never),
    restart() {
      part.stop?.();
      part = start();
    },
    async after(seconds: number) {
      await vi.advanceTimersByTimeAsync(seconds * 1_000);
      return part.warnings?.().map(({ cause }) => cause);
    },
  };
}

const STALLED = ['disk vda of g0 does not respond'];
const FAILED = ['disk vda of g0 returned I/O errors'];

test('a stall is reported until a request completes, even if QEMU stops answering', async () => {
  const { qemu, after } = host();
  qemu.inUse = 1;
  expect(await after(20)).toEqual([]);
  expect(await after(20)).toEqual(STALLED);
  qemu.isSilent = true;
  expect(await after(100)).toEqual(STALLED);
  Object.assign(qemu, { isSilent: false, step: 1 });
  expect(await after(70)).toEqual([]);
});

test.each([
  ['idle', {}, { inUse: 0 }],
  ['busy', {}, { step: 1 }],
  ['paused', {}, { state: 'paused' }],
  ['throttled', { extra: '<iotune><write_bytes_sec>10000</write_bytes_sec></iotune>' }, {}],
])('a guest that is %s has no fault', async (_, options, state) => {
  const { qemu, after } = host(options);
  Object.assign(qemu, { inUse: 1 }, state);
  expect(await after(300)).toEqual([]);
});

test.each([
  ['write', '', ['disk vda of g0 is limited to 5 bytes per second']],
  ['total', '<readonly/>', ['disk vda of g0 is limited to 5 bytes per second']],
  ['write', '<readonly/>', []],
])('a %s limit that makes a disk unusable is a stall %s', async (kind, more, expected) => {
  const extra = `<iotune><${kind}_bytes_sec>5</${kind}_bytes_sec></iotune>${more}`;
  const { calls, after } = host({ type: 'file', extra });
  expect(await after(40)).toEqual(expected);
  expect(calls).not.toContain('qemu-monitor-command');
});

test('a migrating guest is not queried', async () => {
  const { calls, setState, after } = host();
  await after(1);
  setState('g0', 'migrating');
  calls.length = 0;
  await after(60);
  expect(calls).toEqual([]);
});

test('thirty stalled guests are one condition', async () => {
  const { qemu, after } = host({ count: 30 });
  qemu.inUse = 1;
  expect(await after(60)).toEqual([expect.stringContaining('25 more')]);
});

test('thirty guests on local disks cost no query', async () => {
  const { calls, after } = host({ type: 'file', count: 30 });
  await after(15);
  expect(calls).toEqual([]);
});

test.each([
  ['/proc/diskstats', ' 253 3 dm-3 9 0 72 1 4 0 32 1 2 50 50 0 0 0 0 0 0', STALLED],
  ['/proc/diskstats', ' 253 4 dm-4 9 0 72 1 4 0 32 1 2 50 50 0 0 0 0 0 0', []],
  [
    '/proc/7/task/8/status',
    'Name:\tworker\nState:\tD (disk sleep)\nvoluntary_ctxt_switches:\t4',
    ['a disk of g0 does not respond'],
  ],
])('the kernel shows the stall of a local disk in %s', async (path, text, expected) => {
  const { qemu, texts, after } = host({ type: 'block', extra: "<source dev='/dev/vg0/g0'/>" });
  qemu.inUse = 1;
  texts.set(path, text);
  expect(await after(60)).toEqual(expected);
  texts.delete(path);
  expect(await after(10)).toEqual([]);
});

test('a leaked in-flight count is no fault, and hides no later stall', async () => {
  const { qemu, texts, calls, after } = host({ type: 'block', extra: "<source dev='/dev/vg0/g0'/>" });
  texts.set('/proc/diskstats', ' 253 3 dm-3 9 0 72 1 4 0 32 1 2 50 50');
  expect(await after(60)).toEqual([]);
  calls.length = 0;
  texts.set('/proc/diskstats', ' 253 3 dm-3 9 0 72 1 5 0 40 1 2 50 50');
  expect(await after(60)).toEqual([]);
  expect(calls).not.toContain('qemu-monitor-command');
  qemu.inUse = 1;
  texts.set('/proc/diskstats', ' 253 3 dm-3 9 0 72 1 5 0 40 1 3 50 50');
  expect(await after(60)).toEqual(STALLED);
});

test.each([{ isSilent: true }, { inUse: undefined }])('a QEMU with %o disproves no stall', async (state) => {
  const { qemu, texts, after } = host({ type: 'block', extra: "<source dev='/dev/vg0/g0'/>" });
  Object.assign(qemu, state);
  texts.set('/proc/diskstats', ' 253 3 dm-3 9 0 72 1 4 0 32 1 2 50 50');
  expect(await after(60)).toEqual(STALLED);
});

test('the leaked count of an unrelated device causes no lasting samples of all guests', async () => {
  const { texts, after } = host({ type: 'file', count: 30 });
  texts.set('/proc/diskstats', ' 253 4 dm-4 9 0 72 1 4 0 32 1 2 50 50');
  await after(35);
  const reads = vi.spyOn(texts, 'get');
  await after(10);
  expect(reads.mock.calls.filter(([path]) => path.endsWith('.pid'))).toHaveLength(3);
});

test.each(['writes', 'restarts'])('an error is reported until the guest %s', async (how) => {
  const { qemu, texts, fail, restart, after } = host();
  fail();
  expect(await after(30)).toEqual(FAILED);
  restart();
  expect(await after(600)).toEqual(FAILED);
  if (how === 'writes') qemu.writes += 1;
  else texts.set('/run/libvirt/qemu/g0.pid', '9');
  expect(await after(10)).toEqual([]);
});

test.each([
  ['cdrom', false],
  ['disk', true],
])('an error of a %s is ignored (paused: %s)', async (device, isPaused) => {
  const { fail, after } = host({ device });
  fail(isPaused);
  expect(await after(40)).toEqual([]);
});

test('an error is reported even if its disk cannot be identified', async () => {
  const { fail, after } = host();
  fail(false, '');
  expect(await after(30)).toEqual(['a disk of g0 returned I/O errors']);
});

test('a fault that the test reads report causes no second condition, even while it ends', async () => {
  const { qemu, ledger, fail, after } = host();
  const services = ['service:g0'];
  const storage = [{ name: '/nas', why: '', since: 0, services, writers: services, hangs: true }];
  ledger.set('health:1', { value: { boot: 'b', checks: {}, storage } });
  qemu.inUse = 1;
  fail();
  expect(await after(40)).toEqual([]);
  ledger.delete('health:1');
  Object.assign(qemu, { inUse: 0, writes: 6 });
  for (let round = 0; round < 20; round += 1) expect(await after(10)).toEqual([]);
});
