/** The schedule and the verdicts of the storage reads, on a simulated clock. */
import { expect, test } from 'vitest';
import { type Command, type CommandOutcome, pause } from '#src/base/ports.ts';
import { createStorageWatch } from '#src/cluster/disks/storage-watch.ts';
import type { Storage } from '#src/preflight/disks/storage-targets.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';

function storage(name: string, guests: readonly string[], providers: readonly string[] = []): Storage {
  const disks = guests.map((guest) => {
    const path = `${name}/${guest}`;
    return { guest, service: guest, source: path, path, providers, isWritten: true, isPrimary: true };
  });
  return { key: name, name, isBlock: name.startsWith('/dev/'), disks };
}

function watching(...targets: readonly Storage[]) {
  const timeline = createTimeline();
  const clock = createClock(timeline, () => 0, { over: false });
  const host = {
    /** By storage or path: `hang`, `unkillable` or an error message. */
    faults: new Map<string, string>(),
    isFencing: false,
    canFork: true,
    /** The free and the total blocks of 1 MiB. */
    space: '',
    running: 0,
    reads: [] as string[],
    unknown: new Map<string, string | undefined>(),
  };

  async function run({ args, timeout }: Command, cancel?: AbortSignal): Promise<CommandOutcome> {
    if (!host.canFork) return { kind: 'not-started', reason: 'no memory' };
    let [stdout, name, isHung, hangs] = ['', '', false, false];
    for (const [index, argument] of args.slice(3).entries()) {
      if (argument === '' || name === '') [name, isHung] = [argument, false];
      else if (!isHung) {
        const fault = host.faults.get(argument) ?? host.faults.get(name) ?? '';
        const pid = host.reads.push(argument);
        isHung = fault === 'hang' || fault === 'unkillable';
        hangs ||= isHung;
        stdout += `${index} began ${pid} (sh)\n${isHung ? '' : `${index} done ${fault}\n`}`;
      }
    }
    if (host.space !== '') stdout += `0 space ${host.space} 1048576\n`;
    host.running += 1;
    await pause(clock, hangs ? timeout : 5, cancel);
    host.running -= 1;
    return { kind: 'timed-out', stdout, stderr: '' };
  }

  const watch = createStorageWatch({
    clock,
    commands: {
      run,
      alive: ({ pid }) => host.faults.get(host.reads[pid - 1]?.replace(/\/\w+$/, '') ?? '') === 'unkillable',
    },
    targets: async () => targets,
    isFencing: async () => host.isFencing,
    changed() {},
    inconclusive: (guest, name) => host.unknown.set(guest, name),
  });
  watch.start();
  const faults = () => watch.faults().map(({ why, services }) => `${why} (${services.join(' ')})`);
  return { host, watch, faults, run: (ms: number) => timeline.run(ms, () => {}) };
}

test.each(['hang', 'unkillable'])('storage that hangs (%s) is reported until it responds', async (fault) => {
  const { host, faults, run } = watching(storage('/a', ['g1', 'g2']), storage('/b', ['g3']));
  await run(1_000);
  host.faults.set('/a', fault);
  await run(35_000);
  expect(faults()).toEqual(['/a does not respond (g1 g2)']);
  host.faults.set('/b', 'Input/output error');
  await run(45_000);
  expect(faults()).toEqual(['/a does not respond (g1 g2)', 'cannot read /b/g3: Input/output error (g3)']);
  host.faults.clear();
  await run(30_000);
  expect(faults()).toEqual([]);
});

test('an unkillable process is not followed by another one', async () => {
  const { host, run } = watching(storage('/a', ['g1', 'g2']));
  host.faults.set('/a', 'unkillable');
  await run(600_000);
  expect(host.reads).toHaveLength(1);
});

test.each(['hang', 'Stale file handle'])('a brief fault (%s) is not reported', async (fault) => {
  const { host, faults, run } = watching(storage('/a', ['g1']));
  host.faults.set('/a', fault);
  await run(2_000);
  host.faults.clear();
  for (let second = 0; second < 60; second += 1) {
    await run(1_000);
    expect(faults()).toEqual([]);
  }
});

test('an error in one file affects only its guest, and a missing file is no fault', async () => {
  const { host, faults, run } = watching(storage('/a', ['g1', 'g2', 'g3']));
  host.faults.set('/a/g2', 'Input/output error').set('/a/g3', 'No such file or directory');
  await run(120_000);
  expect(faults()).toEqual(['cannot read /a/g2: Input/output error (g2)']);
});

test('files that hang on a mount that responds affect only their guests', async () => {
  const { host, faults, run } = watching(storage('/a', ['g1', 'g2', 'g3']));
  host.faults.set('/a/g1', 'hang').set('/a/g2', 'hang');
  for (let second = 0; second < 120; second += 1) {
    await run(1_000);
    expect(faults().join()).not.toContain('g3');
  }
  expect(faults()).toEqual(['cannot read /a/g1: no response (g1 g2)']);
  host.faults.clear();
  await run(30_000);
  expect(faults()).toEqual([]);
});

test('a round reads one file of a mount and at most 15 devices, and finds 1 of 30 within a minute', async () => {
  const names = Array.from({ length: 30 }, (_, index) => `g${index}`);
  const nas = watching(storage('/a', names));
  await nas.run(1_000);
  expect(nas.host.reads).toHaveLength(1);
  const { host, faults, run } = watching(...names.map((name) => storage(`/dev/${name}`, [name])));
  await run(1_000);
  expect(host.reads).toHaveLength(15);
  host.faults.set('/dev/g0', 'unkillable');
  await run(55_000);
  expect(faults()).toEqual(['/dev/g0 does not respond (g0)']);
});

test('a fence excuses a new hang, but not an earlier fault', async () => {
  const all = [storage('/a', ['g1']), storage('/dev/drbd0', ['g2']), storage('/dev/sdb', ['g3'])];
  const { host, faults, run } = watching(...all);
  host.faults.set('/dev/sdb', 'unkillable');
  await run(40_000);
  host.isFencing = true;
  host.faults.set('/a', 'hang').set('/dev/drbd0', 'unkillable');
  await run(300_000);
  expect(faults()).toEqual(['/dev/sdb does not respond (g3)']);
});

test('nothing that a service provides is open while it stops', async () => {
  const { host, watch, run } = watching(storage('/a', ['g1'], ['mount']), storage('/b', ['g2']));
  host.faults.set('/a', 'hang');
  await run(1_000);
  const stop = Promise.withResolvers<void>();
  const open: number[] = [];
  void watch.without('mount', () => {
    open.push(host.running);
    host.reads.length = 0;
    return stop.promise;
  });
  await run(100);
  expect(open).toEqual([0]);
  await run(120_000);
  expect([...new Set(host.reads)]).toEqual(['/b/g2']);
  stop.resolve();
  await run(80_000);
  expect(host.reads).toContain('/a/g1');
});

test('reads that cannot run give an unknown result instead of a fault', async () => {
  const { host, faults, run } = watching(storage('/a', ['g1']));
  host.canFork = false;
  await run(60_000);
  expect([faults(), host.unknown.get('g1')]).toEqual([[], '/a']);
  host.canFork = true;
  await run(20_000);
  expect(host.unknown.get('g1')).toBeUndefined();
});

test('a file system is reported from 4 GiB of free space, until it has clearly more', async () => {
  const { host, watch, run } = watching(storage('/a', ['g1']));
  const levels = [];
  for (const free of [4_500, 4_000, 0, 4_500, 6_000]) {
    host.space = `${free} 1000000`;
    await run(20_000);
    levels.push(watch.lowOnSpace()[0]?.isFull);
  }
  expect(levels).toEqual([undefined, false, true, false, undefined]);
});
