/** The periodic verification on a model of DRBD 8.4. test/vm/witness-verify.test.ts uses the kernel. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { differencesKey } from '#src/cluster/ledger/difference-records.ts';
import { parseStatusText } from '#src/drbd/status-text.ts';
import type { PartContext } from '#src/reporting/part.ts';
import { createVerification } from '#src/reporting/verify/part.ts';
import { fakeContext } from '../fake-context.ts';

/** In sectors. */
const GIB = 2 ** 21;
/** In minutes. */
const DAY = 1_440;
const NAMES = ['web', 'db'];

beforeEach(() => void vi.useFakeTimers({ now: 1e12 }));
afterEach(() => void vi.useRealTimers());

/** The peer's minors are higher by 10. */
function host(self = 1, roles = ['Primary', 'Secondary']) {
  const kernel = {
    bad: [] as number[],
    refusal: '',
    aborts: false,
    peer: `role:${roles[1]}\n    replication:Established peer-disk:UpToDate`,
  };
  const slices: string[] = [];
  const log: string[] = [];
  const definitions = NAMES.map((name, minor) => {
    const hosts = ['n2', 'n1'].map(
      (node) =>
        `<host name="${node}"><device minor="${node === 'n1' ? minor : minor + 10}"/><disk>/dev/a</disk></host>`,
    );
    return `<resource name="${name}">${hosts.join('')}</resource>`;
  });
  const starters = new Set<string>();
  const print = (minor: number, text: string) =>
    log.push(`[${log.length}.0] drbd ${NAMES[minor]}/0 drbd${minor}: ${text}`);
  const proc = (minors: number[], ro: string[], oos = 0) =>
    minors
      .map(
        (minor) =>
          `${String(minor).padStart(2)}: cs:Connected ro:${ro.join('/')} ds:UpToDate/UpToDate C r-----\n    ns:0 oos:${oos}\n`,
      )
      .join('');
  function verify(minor = 0, start = 0, stop = Infinity, isSource = false) {
    print(minor, `conn( Connected -> Verify${isSource ? 'S' : 'T'} ) `);
    if (kernel.aborts) return;
    print(
      minor,
      `${isSource ? 'Starting Online Verify from sector' : 'Online Verify start sector:'} ${start}`,
    );
    for (const sector of kernel.bad.filter((one) => minor === 0 && one >= start && one < stop)) {
      print(minor, `Out of sync: start=${sector}, size=8 (sectors)`);
      fake.texts.set('/proc/drbd', proc([0, 1], roles, 4));
    }
    print(minor, 'Online verify done (total 9 sec; paused 0 sec; 9 K/sec)');
    if (stop < Number(fake.texts.get(`/sys/block/drbd${minor}/size`)))
      print(minor, `Online Verify reached sector ${stop}`);
  }
  const commandsOf = (node: string) => (line: string) => {
    if (line === 'dmesg') return log.join('\n');
    if (line.endsWith('drbdadm dump-xml')) return `<config>${definitions.join('')}</config>`;
    if (kernel.refusal !== '') return new Error(kernel.refusal);
    const [, minor = -1, start = 0, stop = 0] =
      /^drbdsetup verify (\d+) --start=(\d+)s --stop=(\d+)s$/.exec(line)?.map(Number) ?? [];
    starters.add(node);
    slices.push(`${NAMES[minor % 10]} ${Math.floor(start / GIB)}`);
    verify(minor % 10, start, stop, node === 'n1');
    return '';
  };
  const fake = fakeContext(NAMES, commandsOf('n1'));
  const peer = fakeContext(NAMES, commandsOf('n2'));
  fake.texts.set('/proc/drbd', proc([0, 1], roles));
  peer.texts.set('/proc/drbd', proc([10, 11], roles.toReversed()));
  const ask = (_to: number, name: 'drbd-verify', argument: never) =>
    createVerification(peer.context).methods[name](argument, {} as never);
  fake.config.verifyInterval = DAY * 60_000;
  fake.texts.set('/sys/block/drbd0/size', String(2.5 * GIB)).set('/sys/block/drbd1/size', String(GIB));
  const query = async () =>
    parseStatusText(
      NAMES.map((name) => `${name} role:${roles[0]}\n  disk:UpToDate\n  peer ${kernel.peer}\n`).join(''),
    );
  const events: string[] = [];
  const emit: PartContext['emit'] = ({ name, message }) => void events.push(`${name}: ${message}`);
  const write = vi.fn<PartContext['write']>(async (values) => {
    for (const [key, value] of values) fake.ledger.set(key, { value });
    return true;
  });
  Object.assign(fake.state, { isCoordinator: true });
  function start() {
    const started = createVerification({
      ...fake.context,
      self,
      emit,
      write,
      rpc: () => ({ ask }) as never,
      core: { drbdStatus: query } as never,
    });
    started.start?.();
    return started;
  }
  let part = start();
  return {
    ...fake,
    kernel,
    slices,
    starters,
    peer,
    verify,
    resync: () => print(0, 'Resync done (total 1 sec; paused 0 sec; 4 K/sec)'),
    events,
    write,
    published: () => fake.ledger.get(differencesKey(self))?.value,
    restart() {
      part.stop?.();
      part = start();
    },
    async after(minutes: number) {
      await vi.advanceTimersByTimeAsync(minutes * 60_000);
      return part
        .warnings?.()
        .map(({ code, cause }) => `${code}: ${cause}`)
        .join('\n');
    },
  };
}

test('each interval has one pass of one slice per minute, which continues after a restart', async () => {
  const { slices, restart, after } = host();
  const pass = ['web 0', 'db 0', 'web 1', 'web 2'];
  await after(2.5);
  expect(slices).toEqual(pass.slice(0, 2));
  restart();
  await after(DAY - 10);
  expect(slices).toEqual(pass);
  expect(await after(60)).toBe('');
  expect(slices.slice(4).toSorted()).toEqual(pass.toSorted());
});

test('a lasting difference is reported until it is repaired', async () => {
  const { kernel, slices, restart, after } = host();
  kernel.bad = [1.5 * GIB];
  expect(await after(20)).toBe('');
  expect(await after(10)).toMatch(/^drbd.copies-differ: .* 1610612736 of \/dev\/drbd0$/);
  restart();
  Object.assign(kernel, { bad: [], aborts: true });
  expect(await after(15)).toContain('copies-differ');
  kernel.aborts = false;
  expect(await after(15)).toBe('');
  expect(slices).toContain('web 2');
});

test('a lasting difference stops neither this pass nor the next', async () => {
  const { kernel, slices, events, after } = host();
  kernel.bad = [8, 2.25 * GIB];
  expect(await after(40)).toContain('byte 4096 ');
  expect(slices.filter((one) => one === 'web 1')).toHaveLength(1);
  expect(await after(DAY)).toContain('byte 4096 ');
  expect(slices.filter((one) => one === 'web 1')).toHaveLength(2);
  expect(events).toEqual([]);
  kernel.bad.shift();
  expect(await after(15)).toContain(`byte ${2.25 * 2 ** 30} `);
});

test('a difference in every slice starves neither the pass nor the confirmation', async () => {
  const { kernel, texts, slices, after } = host();
  texts.set('/sys/block/drbd0/size', String(40 * GIB));
  kernel.bad = Array.from({ length: 40 }, (_, index) => index * GIB);
  expect(await after(60)).toContain('copies-differ');
  await after(120);
  expect(slices).toContain('web 39');
});

test.each([
  [1.5, 'cleared'],
  [40, 'overwritten'],
])('a difference that lasts %d minutes is published, and leaves an event', async (minutes, name) => {
  const { kernel, events, write, published, restart, after } = host();
  kernel.bad = [8, 80];
  await after(minutes);
  expect(published()).toMatchObject({ resources: ['web'] });
  restart();
  kernel.bad = [];
  expect(await after(15)).toBe('');
  expect(published()).toMatchObject({ resources: [] });
  expect(write).toHaveBeenCalledTimes(2);
  expect(events).toEqual([expect.stringMatching(`^drbd.difference-${name}: .*4096-8191, 40960-45055 `)]);
});

test('blocks that differ only briefly are not reported', async () => {
  const { kernel, slices, after } = host();
  for (let minute = 0; minute < 60; minute += 1) {
    kernel.bad = [8 * minute];
    expect(await after(1)).toBe('');
  }
  expect(slices).toContain('web 2');
});

test.each([
  [{ refusal: 'Need a verify algorithm' }, 'Need a verify algorithm'],
  [{ aborts: true }, 'no completed verification'],
])('a verification that fails with %o is reported', async (fault, text) => {
  const { kernel, after } = host();
  Object.assign(kernel, fault);
  expect(await after(30)).toBe('');
  expect(await after(40)).toContain(text);
  Object.assign(kernel, { refusal: '', aborts: false });
  expect(await after(15)).toBe('');
});

test.each<[string, (one: ReturnType<typeof host>) => unknown]>([
  [
    'a resync',
    ({ kernel }) => Object.assign(kernel, { peer: kernel.peer.replace('Established', 'SyncSource') }),
  ],
  ['the peer', ({ kernel }) => Object.assign(kernel, { peer: 'connection:Connecting' })],
  ['a migration', ({ setState }) => setState('db', 'migrating')],
  ['an operation', ({ state }) => state.operations.push({})],
  ['another verification', ({ texts }) => texts.set('/proc/drbd', ' 9: cs:VerifyT ')],
])('the verification waits for %s, and is eventually overdue', async (_, block) => {
  const one = host();
  block(one);
  expect(await one.after(30)).toBe('');
  vi.setSystemTime(Date.now() + 2 * DAY * 60_000);
  expect(await one.after(2)).toContain('drbd.verify-overdue');
  expect(one.slices).toEqual([]);
});

test.each([
  ['Primary', 'Secondary', ['n2']],
  ['Secondary', 'Primary', ['n1']],
  ['Primary', 'Primary', []],
])('with the roles %s and %s, the verification starts on %j', async (own, other, expected) => {
  const { starters, after } = host(1, [own, other]);
  await after(5);
  expect([...starters]).toEqual(expected);
});

test('a peer that has just been promoted starts no verification', async () => {
  const { peer, slices, after } = host();
  peer.texts.set('/proc/drbd', peer.texts.get('/proc/drbd')?.replaceAll('Secondary', 'Primary') ?? '');
  await after(5);
  expect(slices).toEqual([]);
});

test('shared storage is never overdue, but a difference is reported', async () => {
  const { config, kernel, verify, after } = host(1, ['Primary', 'Primary']);
  for (const service of config.services) Object.assign(service, { instanceOf: 'storage' });
  expect(await after(3 * DAY)).toBe('');
  kernel.bad = [8];
  verify();
  expect(await after(1)).toContain('copies-differ');
});

test.each([
  [DAY * 60_000, 'resync'],
  [undefined, 'resync'],
  [undefined, 'verify'],
] as const)('with the interval %s, a manual finding is reported until a %s', async (interval, end) => {
  const one = host();
  one.config.verifyInterval = interval;
  await one.after(10);
  one.kernel.bad = [8, 2 * GIB];
  one.verify();
  expect(await one.after(2.5)).toMatch(/^drbd.copies-differ: .*byte 4096 /);
  expect(one.published()).toMatchObject({ resources: ['web'] });
  one.restart();
  expect(await one.after(3)).toContain('copies-differ');
  one.kernel.bad = [];
  one[end]();
  expect(await one.after(1.5)).toBe('');
  expect(one.published()).toMatchObject({ resources: [] });
});

test('a manual finding that the guest overwrites is not reported', async () => {
  const { kernel, verify, after } = host();
  await after(10);
  kernel.bad = [8];
  verify();
  kernel.bad = [];
  for (let step = 0; step < 10; step += 1) expect(await after(0.5)).toBe('');
});

test('a slice that covers a whole disk is not mistaken for a manual verification', async () => {
  const { kernel, texts, after } = host();
  texts.set('/sys/block/drbd0/size', String(GIB));
  kernel.bad = [8];
  expect(await after(15)).toBe('');
});

test('a verification that was just enabled is not overdue', async () => {
  const { config, state, after } = host();
  config.verifyInterval = undefined;
  await after(3 * DAY);
  config.verifyInterval = DAY * 60_000;
  state.configDigest = 'b';
  for (let step = 0; step < 10; step += 1) expect(await after(0.5)).toBe('');
});

test('nothing runs on the second node, or without verify_interval', async () => {
  const [first, second] = [host(), host(2)];
  first.config.verifyInterval = undefined;
  await first.after(30);
  expect([...first.slices, ...second.slices]).toEqual([]);
});
