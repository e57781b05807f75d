/** When the agent gives up a migration, and how much bandwidth the migration may use. */
import { describe, expect, it } from 'vitest';
import { migrationTimeout } from '#src/agents/vm/migrate.ts';
import { createStallDetector } from '#src/agents/vm/migration-stall.ts';
import type { Millis } from '#src/base/ports.ts';
import type { MigrationProgress, Operation, OperationResult } from '#src/config/agent.ts';
import { LATE, type Script, type ScriptedLibvirt, scriptLibvirt } from './scripted-libvirt.ts';

const MINUTE = 60_000;
const GIB = 1024;
const TARGET = { nodeName: 'n2', addresses: ['10.0.0.2'] };

/** The sizes are in MiB. */
interface Sample {
  readonly processed: number;
  readonly remaining: number;
  readonly iteration: number;
  readonly throttle?: number;
}

/** Sends passes of the given sizes in MiB at 100 MiB/s. The last size repeats. */
function passes(...sizes: readonly number[]): (now: Millis) => Sample {
  return (now) => {
    const processed = now / 10;
    for (let [pass, end] = [0, 0]; ; pass += 1) {
      end += sizes[Math.min(pass, sizes.length - 1)] ?? 0;
      if (processed < end) return { processed, remaining: end - processed, iteration: pass + 1 };
    }
  };
}

describe('the detection of a stall', () => {
  /** The minute in which the migration is given up and why, or undefined if it continues for `minutes`. */
  function givenUp(sample: (now: Millis) => Sample, minutes: number): string | undefined {
    const detector = createStallDetector(0);
    for (let now = 2_000; now < minutes * MINUTE; now += 2_000) {
      const job = { type: 'Unbounded', operation: '', total: 512 * GIB, bandwidth: undefined };
      detector.sample({ ...job, ...sample(now) }, now);
      const stall = detector.stall(now);
      if (stall !== undefined) return `${stall.kind} in minute ${Math.floor(now / MINUTE)}`;
    }
    return undefined;
  }

  const busy = passes(6 * GIB, 6_000);
  const first = passes(512 * GIB);

  it.each<[string, (now: Millis) => Sample, number, string | undefined]>([
    [
      '512 GiB take hours, in shrinking passes',
      passes(...[512, 200, 80, 30, 10].map((n) => n * GIB)),
      141,
      undefined,
    ],
    [
      'one pass is larger than the one before',
      passes(...[64, 20, 60, 10].map((n) => n * GIB)),
      26,
      undefined,
    ],
    ['the passes stop shrinking', busy, 60, 'convergence in minute 6'],
    [
      'auto-converge needs a while to reach its limit',
      (now) => ({ ...busy(now), throttle: Math.min(99, 20 + 10 * Math.floor(now / (2 * MINUTE))) }),
      60,
      'convergence in minute 21',
    ],
    ['the link stops', (now) => first(Math.min(now, 30 * MINUTE)), 60, 'transfer in minute 32'],
    ['the transfer never begins', () => first(0), 60, 'transfer in minute 10'],
    [
      'the source frees the memory slowly',
      () => ({ processed: 9, remaining: 0, iteration: 9 }),
      9,
      undefined,
    ],
  ])('%s', (_case, sample, minutes, expected) => {
    expect(givenUp(sample, minutes)).toBe(expected);
  });

  it('waits for a libvirt that does not respond while QEMU frees 512 GiB, but not forever', () => {
    const detector = createStallDetector(0);
    detector.sample(
      { type: 'Unbounded', operation: '', total: 512 * GIB, bandwidth: 1, ...first(2_000) },
      2_000,
    );
    expect([15, 31].map((minute) => detector.stall(minute * MINUTE)?.kind)).toEqual([undefined, 'transfer']);
  });
});

const NO_JOB = 'Job type: None\n';
const jobText = ({ processed, remaining, iteration }: Sample): string =>
  `Job type: Unbounded\nData processed: ${processed} MiB\nData remaining: ${remaining} MiB\nData total: 512 GiB\nIteration: ${iteration}\n`;

/** A libvirt whose migrations follow `sample` until they are aborted. */
function transferring(
  sample: (now: Millis) => Sample,
  attributes: Readonly<Record<string, string>> = {},
): ScriptedLibvirt {
  let isAborted = false;
  const script: Script = {
    domstate: [() => 'running (booted)'],
    migrate: [LATE],
    domjobinfo: [(now) => (isAborted ? NO_JOB : jobText(sample(now)))],
    domjobabort: [
      () => {
        isAborted = true;
        return '';
      },
    ],
    ip: ['[{"dev":"eth1"}]'],
  };
  return scriptLibvirt(script, attributes, { timeout: migrationTimeout(attributes) });
}

/** Migrates over a link of 1 Gbit/s. */
function migrate(
  { agent, operation }: ScriptedLibvirt,
  fields: Partial<Operation> = {},
  progress: (report: MigrationProgress) => void = () => {},
): Promise<OperationResult> {
  const { files } = operation.ports;
  const read = async (path: string) =>
    path === '/sys/class/net/eth1/speed' ? new TextEncoder().encode('1000\n') : files.read(path);
  const ports = { ...operation.ports, files: { ...files, read } };
  return (
    agent.migration?.migrate({ ...operation, ports, ...fields }, TARGET, progress) ??
    Promise.reject(new Error('the agent cannot migrate'))
  );
}

const bandwidths = ({ calls }: ScriptedLibvirt): readonly string[] =>
  calls.flatMap((call) => /^(migrate\S*) .*--bandwidth (\d+)/.exec(call)?.slice(1).join(' ') ?? []);

describe('a migration', () => {
  it('continues without a deadline while it makes progress', async () => {
    const world = transferring(passes(512 * GIB));
    const reports: MigrationProgress[] = [];
    let isOver = false;
    void migrate(world, {}, (report) => reports.push(report)).then(() => {
      isOver = true;
    });
    await world.advance(80 * MINUTE);
    expect([isOver, reports.at(-1)?.percent]).toEqual([false, 91]);
    expect(reports.filter(({ until }) => until !== undefined)).toEqual([]);
  });

  it('that does not converge is canceled, with the remedies', async () => {
    const world = transferring(passes(1_000));
    const result = migrate(world);
    await world.advance(15 * MINUTE);
    expect(await result).toEqual({
      ok: false,
      timedOut: false,
      reason: expect.stringMatching(
        /^the migration does not converge: .* set postcopy="yes" or migrate="pause" in its <vm>, or raise migrate_bandwidth \(the limit was 101 MiB\/s\)$/,
      ),
    });
  });

  it('that sends nothing is canceled, and the guest is not blamed', async () => {
    const world = transferring(() => ({ processed: 5, remaining: 50, iteration: 1 }), { postcopy: 'yes' });
    const result = migrate(world);
    await world.advance(3 * MINUTE);
    expect(await result).toMatchObject({
      reason:
        'the migration sent no memory for 120 s. Check the network and libvirt on both hosts (tcp://10.0.0.2)',
    });
    expect(world.calls.filter((call) => call.includes('--postcopy'))).toEqual([]);
  });

  it('that stalls after the switch to post-copy is no longer waited for', async () => {
    const attributes = { postcopy: 'yes' };
    const busy = passes(1_000);
    const running = 'running (booted)';
    // The source before and after the first attempt, and then the target.
    const states = [running, running, 'shut off (failed)'];
    let switchedAt = Infinity;
    let [now, isAborted] = [0, false];
    const script: Script = {
      domstate: [() => states.shift() ?? (now >= switchedAt ? 'paused (post-copy)' : running)],
      migrate: [
        () => {
          isAborted = false;
          return LATE;
        },
      ],
      domjobinfo: [
        (at) => {
          now = at;
          return isAborted ? NO_JOB : jobText(busy(Math.min(at, switchedAt)));
        },
      ],
      domjobabort: [
        () => {
          isAborted = true;
          return '';
        },
      ],
      'migrate-postcopy': [
        () => {
          switchedAt = now;
          return '';
        },
      ],
    };
    const world = scriptLibvirt(script, attributes, { timeout: migrationTimeout(attributes) });
    const result = migrate(world);
    await world.advance(20 * MINUTE);
    expect(await result).toMatchObject({ reason: expect.stringMatching(/running on the target/) });
  });

  it('under Xen, which hides a stall, has a default time limit', async () => {
    const world = transferring(passes(1_000), { hypervisor: 'xen' });
    const result = migrate(world);
    await world.advance(12 * MINUTE);
    expect(await result).toMatchObject({ ok: false, timedOut: true });
  });

  it('with migrate_timeout runs until that deadline, and reports it', async () => {
    const world = transferring(passes(1_000), { migrate_timeout: '20m' });
    const deadlines = new Set<number>();
    const result = migrate(world, {}, ({ until = 0 }) => deadlines.add(Math.round(until / 1_000)));
    await world.advance(21 * MINUTE);
    expect(await result).toMatchObject({
      reason: expect.stringMatching(/^the migration timed out after 1199\.9 s .*postcopy="yes"/),
    });
    expect([...deadlines]).toEqual([20 * 60]);
  });

  it('shares the link with a second one, and takes all of its budget again afterward', async () => {
    const world = transferring(passes(512 * GIB));
    void migrate(world);
    await world.advance(10_000);
    // The short timeout ends the second migration.
    void migrate(world, { timeout: 20_000 });
    await world.advance(40_000);
    expect(bandwidths(world)).toEqual([
      'migrate 101',
      'migrate 50',
      'migrate-setspeed 50',
      'migrate-setspeed 101',
    ]);
  });

  it('takes the whole budget while another one sends nothing, as when its target allocates memory', async () => {
    const sending = transferring(passes(512 * GIB));
    const waiting = transferring((now) => passes(512 * GIB)(Math.max(0, now - 20_000)));
    void migrate(sending);
    void migrate({ ...waiting, agent: sending.agent });
    const advance = async (seconds: number): Promise<void> => {
      for (let step = 0; step < 10 * seconds; step++)
        for (const one of [sending, waiting]) await one.advance(100);
    };
    await advance(10);
    expect(bandwidths(sending).at(-1)).toMatch(/ 101$/);
    await advance(15);
    expect([bandwidths(sending).at(-1), bandwidths(waiting)]).toEqual([
      'migrate-setspeed 50',
      ['migrate 50'],
    ]);
  });

  it('with migrate_bandwidth keeps that limit', async () => {
    const world = transferring(passes(512 * GIB), { migrate_bandwidth: '400' });
    void migrate(world);
    void migrate(world);
    await world.advance(10_000);
    expect(bandwidths(world)).toEqual(['migrate 400', 'migrate 400']);
  });
});
