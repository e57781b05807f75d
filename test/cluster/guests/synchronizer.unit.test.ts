/** When a guest gets a round, and what that costs in libvirt. */
import { expect, test } from 'vitest';
import { checksum } from '#src/base/checksum.ts';
import { createSynchronizer } from '#src/cluster/guests/synchronizer.ts';
import { guestKey, guestRecord } from '#src/cluster/ledger/guest-records.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { fakeHost, pass, RUNNING, STORED } from '#test/libvirt/fake-host.ts';
import { virshPorts } from '#test/libvirt/ports.ts';
import { entry } from '#test/resources/service-samples.ts';

/** Node 1 is the standby of the guest g. */
async function standby() {
  const host = fakeHost();
  const { commands } = virshPorts(async ({ args }) => {
    const answer = await host.virsh(args.slice(3));
    const output = { stdout: answer.kind === 'done' ? answer.stdout : '', stderr: '' };
    return answer.kind === 'done' ? { kind: 'exited', code: 0, ...output } : { kind: 'timed-out', ...output };
  });
  const guests = new Map([['g', { service: 'vm:g', resource: { attributes: {} } }]]);
  const ledger = new Map<string, { value: unknown }>();
  const seen = { rounds: 0, isSilent: false, hasWarning: false, isTakingOver: false, baseline: {} };
  function put(key: string, value: unknown): true {
    ledger.set(key, { value });
    synchronizer.follow();
    return true;
  }
  const synchronizer = createSynchronizer({
    self: 1,
    nodeName: 'n1',
    ports: { ...host, commands },
    model: host.model,
    ledger: () => ledger,
    guests: () => guests,
    isMember: () => true,
    isUpgraded: () => true,
    isTakingOver: () => seen.isTakingOver,
    hasWarning: () => seen.hasWarning,
    store: { reconcile: async () => Infinity, put: async () => {}, obtain: async () => undefined },
    devices: { observe: async () => [] },
    baselines: {
      get: async () => seen.baseline,
      update: async (_: string, change: object) =>
        Object.assign(seen, { baseline: { ...seen.baseline, ...change } }),
    },
    peers: {
      publish: async (_guest: string, _part: string, text: string) =>
        put(guestKey('g'), { digest: checksum(text), earlier: [] }),
      publishUsage: async (_guest: string, usage: unknown) => put(guestKey('g', 'usage'), usage),
    },
    polled: (_: string, round: { result: { silent?: string } }) =>
      Object.assign(seen, { rounds: seen.rounds + 1, isSilent: round.result.silent !== undefined }),
  } as never);
  const service = (state: ServiceEntry['state'], owner: number) => put('vm:g', entry(state, { owner }));
  synchronizer.start();
  await synchronizer.sync('g', 'flush');
  service('started', 2);
  await pass(61_000);
  seen.rounds = 0;
  host.state.calls = [];
  const calls = () => host.state.calls.filter((verb) => verb !== 'list');
  return {
    ...host,
    seen,
    service,
    synchronizer,
    calls,
    digest: () => guestRecord(ledger as never, 'g')?.digest,
  };
}

test('an unchanged guest of another node gets rounds only while it has a warning', async () => {
  const { seen, synchronizer, calls } = await standby();
  await pass(120_000);
  expect(seen.rounds).toBe(0);
  seen.hasWarning = true;
  synchronizer.follow();
  await pass(60_000);
  expect([seen.rounds, calls()]).toEqual([3, []]);
});

test('an edit on a standby is published within a second', async () => {
  const { state, write, digest } = await standby();
  const before = digest();
  state.memory = 2;
  write(STORED, 'g.xml');
  await pass(1_000);
  expect(digest()).not.toBe(before);
});

test('a libvirt that hangs is noticed within a round, and its return within 5 s', async () => {
  const { state, seen } = await standby();
  state.isUp = false;
  await pass(30_000);
  expect(seen.isSilent).toBe(true);
  state.isUp = true;
  await pass(5_000);
  expect(seen.isSilent).toBe(false);
});

test('a guest is read once after its start in a takeover, and again immediately after a change', async () => {
  const { state, seen, service, synchronizer, write, calls, digest } = await standby();
  seen.isTakingOver = true;
  service('starting', 1);
  write(RUNNING, 'g.xml');
  await pass(2_000);
  state.active = ['g'];
  write(RUNNING, 'g.xml');
  await synchronizer.sync('g', 'flush', []);
  service('started', 1);
  await pass(120_000);
  expect(calls()).toEqual(['dumpxml', 'dumpxml', 'dumpxml', 'domstate', 'snapshot-list', 'checkpoint-list']);
  const before = digest();
  state.memory = 2;
  write(STORED, 'g.xml');
  await pass(0);
  expect(digest()).not.toBe(before);
});
