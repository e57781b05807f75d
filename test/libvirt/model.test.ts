/** The model asks libvirt about a guest only after a change, and reports each change to its observers. */
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { createFiles } from '#src/host/files.ts';
import { createGuestFiles } from '#src/libvirt/guest-files.ts';
import { fakeHost, pass, RUNNING, STORED } from './fake-host.ts';

/** Its observer reads the guests after each notice. */
async function host(options?: Parameters<typeof fakeHost>[0]) {
  const given = fakeHost(options);
  const { model, virsh, write, state } = given;
  const read = (guest?: string) =>
    Promise.all((guest ? [guest] : ['g1', 'g2']).map((one) => model.current(virsh, one)));
  model.listen((guest) => void read(guest));
  for (const guest of ['g1', 'g2']) write(STORED, `${guest}.xml`);
  await pass(31_000);
  await read();
  state.calls = [];
  const memoryOf = (guest = 'g1') => Number(/\d+/.exec(model.guests().get(guest)?.definition ?? ''));
  return { ...given, read, memoryOf };
}

test('unchanged guests share one call per round, and keep their state', async () => {
  const { state, model, read } = await host();
  const before = model.guests();
  await pass(60_000);
  await read();
  expect(state.calls).toEqual(['list', 'list']);
  expect(model.guests()).toBe(before);
  expect(model.validAge()).toBeGreaterThan(60_000);
});

test.each([STORED, RUNNING])(
  'an event in %s is followed immediately, for its guest only',
  async (directory) => {
    const { state, model, write, memoryOf } = await host();
    state.memory = 2;
    write(directory, 'g1.xml');
    await pass(0);
    expect(model.validAge()).toBeLessThanOrEqual(0);
    await pass(60_000);
    expect([memoryOf('g1'), memoryOf('g2')]).toEqual([2, 1]);
  },
);

type Host = Awaited<ReturnType<typeof host>>;

test.each<readonly [string, (given: Host) => void]>([
  ['a restart of libvirt', ({ write }) => write(RUNNING, 'driver.pid', '7', false)],
  ['the end of a watch', ({ watches }) => watches.get(RUNNING)?.ended()],
  [
    'an overflow of the events',
    ({ write }) => {
      for (let count = 0; count < 16_384; count += 1) write(RUNNING, 'other.pid');
    },
  ],
])('%s makes all guests outdated immediately', async (_, inject) => {
  const given = await host();
  given.state.memory = 2;
  inject(given);
  await pass(0);
  expect([given.memoryOf('g1'), given.memoryOf('g2')]).toEqual([2, 2]);
});

test.each([
  ['without a watch', false, 1_000],
  ['whose event was lost', true, 30_000],
])('a change %s is found by the next check', async (_, canWatch, within) => {
  const { state, write, memoryOf } = await host({ canWatch });
  Object.assign(state, { memory: 2, hasEvents: false });
  write(RUNNING, 'g1.xml');
  await pass(within);
  expect(memoryOf()).toBe(2);
});

test('a watch that has missed a change is replaced', async () => {
  const { watches, write } = await host();
  const dead = { changed() {}, ended() {} };
  watches.set(STORED, dead);
  await pass(1);
  write(STORED, 'g1.xml');
  await pass(32_000);
  expect([watches.has(STORED), watches.get(STORED) === dead]).toEqual([true, false]);
});

test.each([
  ['replaced', true, 0],
  ['replaced', true, 100_000],
  ['overwritten', false, 100_000],
])(
  'a file that was %s manually is noticed within 30 s after a reload (%s, %d)',
  async (_, isReplaced, wait) => {
    const { state, write, memoryOf } = await host();
    write(STORED, 'g1.xml', '<domain><memory>2</memory></domain>', isReplaced);
    await pass(wait);
    expect(memoryOf()).toBe(1);
    state.memory = 2;
    await pass(30_000);
    expect(memoryOf()).toBe(2);
  },
);

test('a change of the snapshot metadata is reported within 30 s', async () => {
  const { model, write } = await host();
  const changed: unknown[] = [];
  model.listen((guest) => changed.push(guest));
  write('/var/lib/libvirt/qemu/snapshot/g1', 'before.xml');
  await pass(30_000);
  expect(changed).toEqual(['g1']);
  await pass(60_000);
  expect(changed).toEqual(['g1']);
});

test('a libvirt that hangs is a state of each guest within 30 s, which keeps its last definition', async () => {
  const { state, model, read, memoryOf } = await host();
  state.isUp = false;
  await pass(30_000);
  expect([model.guests().get('g1')?.isSilent, memoryOf(), model.isCurrent('g1')]).toEqual([true, 1, false]);
  state.isUp = true;
  await read();
  expect(model.guests().get('g1')?.isSilent).toBeUndefined();
});

test('a change that no file shows is found by a fresh reading, and otherwise by the complete one', async () => {
  const { state, model, virsh, memoryOf } = await host();
  state.memory = 2;
  await model.fresh(virsh, 'g1');
  expect([memoryOf('g1'), memoryOf('g2')]).toEqual([2, 1]);
  await pass(5 * 60_000);
  expect(memoryOf('g2')).toBe(2);
});

test.each([{ isAlone: false }, { canWatch: false }])('no reading is reused with %j', async (options) => {
  const { state, model, read, memoryOf } = await host(options);
  state.memory = 2;
  await read();
  expect([memoryOf(), model.validAge()]).toEqual([2, 0]);
});

test('a real watch reports a change, also after libvirt has recreated its directory', async () => {
  const root = mkdtempSync(`${tmpdir()}/picket-watch-`);
  const directory = `${root}/qemu`;
  const real = createFiles();
  const changed: unknown[] = [];
  const files = createGuestFiles(
    {
      ...real,
      stat: () => real.stat(directory),
      watch: (_, ...listeners) => real.watch?.(directory, ...listeners) ?? (() => {}),
    },
    (guest) => changed.push(guest),
  );
  onTestFinished(() => {
    files.stop();
    rmSync(root, { recursive: true });
  });
  function store(guest: string): readonly unknown[] {
    writeFileSync(`${directory}/${guest}.xml.new`, '');
    renameSync(`${directory}/${guest}.xml.new`, `${directory}/${guest}.xml`);
    return changed;
  }
  mkdirSync(directory);
  await files.check();
  store('g1');
  await expect.poll(() => changed).toContain('g1');
  rmSync(directory, { recursive: true });
  mkdirSync(directory);
  await expect.poll(() => files.check().then(() => store('g2'))).toContain('g2');
});
