/** The periodic checks ask libvirt about a guest only after a change, and still notice each change at their next round. */
import { expect, test } from 'vitest';
import { createLibvirtModel } from '#src/libvirt/model.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';

const [STORED, RUNNING] = ['/etc/libvirt/qemu', '/run/libvirt/qemu'];
const MINUTE = 60_000;

async function host() {
  const state = {
    now: 0,
    isUp: true,
    hasEvents: true,
    memory: 1,
    calls: [] as string[],
    reads: [] as string[],
  };
  const texts = new Map<string, string>();
  const times = new Map([STORED, RUNNING].map((directory) => [directory, 1]));
  let report = (_name: string) => {};
  const model = createLibvirtModel({
    clock: { now: () => state.now, wall: () => state.now },
    files: {
      stat: async (path) => ({ size: 0, mode: 0, uid: 0, kind: 'directory', changed: times.get(path) ?? 0 }),
      async read(path) {
        state.reads.push(path);
        return Buffer.from(texts.get(path) ?? '');
      },
      watch(_directory, changed) {
        report = changed;
        return () => {};
      },
    },
  });
  const virsh: Virsh = async ([verb = '']) => {
    state.calls.push(verb);
    if (!state.isUp) return { kind: 'silent', message: 'down', missing: false, late: false };
    return { kind: 'done', stdout: verb === 'list' ? '' : `<domain>${state.memory}</domain>` };
  };
  function write(directory: string, name: string) {
    texts.set(`${directory}/${name}`, `written at ${state.now}`);
    times.set(directory, state.now + 2);
    if (directory === RUNNING && state.hasEvents) report(name);
  }
  async function pass(ms: number) {
    for (const end = state.now + ms; state.now < end;) {
      state.now += 1_000;
      await model.check();
    }
  }
  async function memoryOf(guest = 'g1') {
    const { found } = await model.current(virsh, guest);
    return found.kind === 'known' ? Number(found.definition.replaceAll(/\D/g, '')) : found.kind;
  }
  for (const guest of ['g1', 'g2']) write(STORED, `${guest}.xml`);
  await pass(3_000);
  await Promise.all(['g1', 'g2'].map(memoryOf));
  await pass(30_000);
  Object.assign(state, { calls: [], reads: [] });
  return { state, model, virsh, write, pass, memoryOf };
}

test('unchanged guests share one call, and keep the time of their reading', async () => {
  const { state, model, virsh, memoryOf } = await host();
  expect([await memoryOf('g1'), await memoryOf('g2'), await model.isSaved(virsh, 'g1')]).toEqual([
    1,
    1,
    false,
  ]);
  expect((await model.current(virsh, 'g1')).readAt).toBe(3_000);
  expect(state).toMatchObject({ calls: ['list'], reads: [] });
});

test('an event makes only its guest outdated, without a check', async () => {
  const { state, write, pass, memoryOf } = await host();
  state.memory = 2;
  write(RUNNING, 'g1.xml');
  expect(await memoryOf('g1')).toBe(2);
  await pass(2_000);
  expect(await memoryOf('g2')).toBe(1);
  expect(state.reads.filter((path) => path.includes('g2'))).toEqual([]);
});

test.each([
  ['a new definition', STORED, 'g1.xml', true],
  ['a change whose event was lost', RUNNING, 'g1.xml', false],
  ['a restart of libvirt', RUNNING, 'driver.pid', true],
  ['a restart of libvirt whose event was lost', RUNNING, 'driver.pid', false],
])('%s is noticed at the next check', async (_what, directory, name, hasEvents) => {
  const { state, model, write, pass, memoryOf } = await host();
  expect(model.validAge()).toBeGreaterThan(0);
  Object.assign(state, { memory: 2, hasEvents });
  write(directory, name);
  await pass(1_000);
  expect(await memoryOf()).toBe(2);
  expect(model.validAge()).toBeLessThanOrEqual(0);
});

test("this node's own definition is read before the files are checked, so that the previous one is no edit", async () => {
  const { state, model, virsh, memoryOf } = await host();
  state.memory = 2;
  await model.changing(virsh, 'g1')(['define', '/dev/stdin']);
  expect(await memoryOf()).toBe(2);
});

test('a libvirt that does not respond is not hidden by an earlier reading', async () => {
  const { state, memoryOf } = await host();
  state.isUp = false;
  expect(await memoryOf()).toBe('silent');
});

test('a change that no file shows is found by a fresh reading, and otherwise within five minutes', async () => {
  const { state, model, virsh, pass, memoryOf } = await host();
  state.memory = 2;
  expect((await model.fresh(virsh, 'g1')).found).toMatchObject({ definition: '<domain>2</domain>' });
  expect([await memoryOf('g1'), await memoryOf('g2')]).toEqual([2, 1]);
  await pass(5 * MINUTE);
  expect(await memoryOf('g2')).toBe(2);
});

test('a guest without files, as under Xen, is read each time', async () => {
  const { state, memoryOf } = await host();
  await memoryOf('xen');
  state.memory = 2;
  expect(await memoryOf('xen')).toBe(2);
});

test('no earlier reading is valid while the files are not checked', async () => {
  const { state, model } = await host();
  state.now += 10_000;
  expect(model.validAge()).toBe(0);
});
