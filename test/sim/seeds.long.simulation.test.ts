/**
 * Runs random clusters of 2 to 7 nodes through a few minutes of faults. No safety rule may be violated, and all services
 * must run afterward. PICKET_SEEDS and PICKET_FIRST_SEED select the seeds. A failure is printed as a scenario.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { ifThorough, sample, thorough } from '#test/runner/full-length.ts';
import { hasFeature } from '#test/simulator/scenario/features.ts';

const SEEDS = process.env['PICKET_SEEDS'] ?? (thorough ? '80' : '8');
const FIRST = process.env['PICKET_FIRST_SEED'] ?? '1';
/** Each worker spends seconds on loading and compiling, and CI has no idle CPU for a second one. */
const JOBS = thorough ? '2' : '1';
const DEADLINE_MS = 3_000_000;

interface Summary {
  readonly seeds: number;
  readonly violations: number;
  readonly simulatedHours: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly failovers: number;
  readonly startsRefused: number;
  readonly judgedShare: number;
  readonly earlyFences: number;
}

interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** `npm run sim -- ...` */
async function sim(...args: readonly string[]): Promise<Ended> {
  const command = [process.execPath, ['tools/sim.ts', ...args]] as const;
  try {
    const { stdout, stderr } = await promisify(execFile)(...command, { maxBuffer: 2 ** 28 });
    return { code: 0, stdout, stderr };
  } catch (error) {
    return error as Ended;
  }
}

function summaryOf({ stdout }: Ended): Summary {
  return JSON.parse(stdout.trimEnd().split('\n').at(-1) ?? '') as Summary;
}

describe('random scenarios', () => {
  test('violate no rule under all kinds of faults, and cause real failovers', {
    timeout: DEADLINE_MS,
  }, async () => {
    const ended = await sim('--clusters', '--seeds', SEEDS, '--from', FIRST, '--jobs', JOBS);
    expect(ended.code, `${ended.stdout}${ended.stderr}`).toBe(0);
    const summary = summaryOf(ended);
    expect(summary).toMatchObject({ seeds: Number(SEEDS), violations: 0 });
    expect(summary.failovers).toBeGreaterThan(summary.seeds);
    expect(summary.startsRefused).toBeGreaterThan(0);
    expect(summary.judgedShare).toBeGreaterThan(0.6);
    // This includes the kinds of faults that rarely have an effect.
    expect(Object.keys(summary.faults).length).toBeGreaterThanOrEqual(28);
    // S7 needs stops that really fail, which happens in about every second scenario.
    expect(summary.faults['stop-failed']).toBeGreaterThan(summary.seeds / 4);
  });

  test('violate no rule in sequences on the pair that picket init configures', {
    timeout: DEADLINE_MS,
  }, async () => {
    const ended = await sim(
      '--sequences',
      '--seeds',
      thorough ? '220' : '24',
      '--from',
      FIRST,
      '--jobs',
      JOBS,
    );
    expect(ended.code, `${ended.stdout}${ended.stderr}`).toBe(0);
    const { faults } = summaryOf(ended);
    expect(faults['remedy']).toBeGreaterThan(0);
    expect(faults['loss-when-ready']).toBeGreaterThan(thorough ? 10 : 0);
  });

  ifThorough(test)(
    'are sequences for odd seeds, with a command that replays them',
    {
      timeout: DEADLINE_MS,
    },
    async () => {
      const { stdout } = await sim('--seeds', '2', '--trace');
      expect(stdout).toContain('# Seed 2.');
      const replayed = await sim('--replay', /--replay '(.*)'/.exec(stdout)?.[1] ?? '');
      expect(replayed.code, replayed.stderr).toBe(0);
      expect(stdout).toContain(replayed.stdout.trimEnd().split('\n').slice(0, -1).join('\n  '));
    },
  );

  test('violate no rule with fast failover, and cause early fences', { timeout: DEADLINE_MS }, async () => {
    const ended = await sim('--fast-failover', '--seeds', '10', '--from', '1001', '--jobs', JOBS);
    expect(ended.code, `${ended.stdout}${ended.stderr}`).toBe(0);
    expect(summaryOf(ended).earlyFences).toBeGreaterThanOrEqual(5);
  });

  ifThorough(test)(
    'violate no rule with the real defaults, if one service yields to another',
    {
      timeout: DEADLINE_MS,
    },
    async () => {
      const hasBoth = (seed: number): boolean =>
        hasFeature(seed, 'yielding') && hasFeature(seed, 'realDefaults');
      let first = 68_000_000;
      while (![0, 1, 2].every((offset) => hasBoth(first + offset))) first++;
      const ended = await sim('--seeds', '3', '--from', `${first}`, '--nodes', '2', '--jobs', '1');
      expect(ended.code, `${ended.stdout}${ended.stderr}`).toBe(0);
      expect(summaryOf(ended)).toMatchObject({ seeds: 3, violations: 0 });
    },
  );

  test('violate no rule with one fault or operation on the reference pair', {
    timeout: DEADLINE_MS,
  }, async () => {
    const ended = await sim('--calm', '--seeds', thorough ? '100' : '2', '--jobs', JOBS);
    expect(ended.code, `${ended.stdout}${ended.stderr}`).toBe(0);
    expect(ended.stdout).toMatch(/^ +0 {2}L2: the fenced node was in contact/m);
  });

  // In CI, determinism.simulation.test.ts covers this.
  ifThorough(test)('produce the same trace on every run', async () => {
    const once = await sim('--seeds', '2', '--from', '11', '--nodes', '3', '--trace');
    expect(once.code, once.stdout).toBe(0);
    const again = await sim('--seeds', '2', '--from', '11', '--nodes', '3', '--trace');
    const trace = ({ stdout }: Ended): readonly string[] => stdout.trimEnd().split('\n').slice(0, -1);
    expect(trace(once).length).toBeGreaterThan(200);
    expect(trace(again)).toEqual(trace(once));
  });
});

describe('random latent faults', () => {
  test('never leave a service down that the failover readiness omitted', async () => {
    const ended = await sim('--readiness', '--seeds', '15');
    expect(ended.code, `${ended.stdout}${ended.stderr}`).toBe(0);
    expect(summaryOf(ended)).toMatchObject({
      seeds: 15,
      violations: 0,
      results: { 'ready, recovered': expect.any(Number), 'not-ready, outage': expect.any(Number) },
    });
  });
});

describe('npm run sim', () => {
  test.each(
    sample(
      [
        [['--seeds', 'many'], '--seeds must be a number from 1 to'],
        [['--nodes', '1'], '--nodes must be a number from 2 to 16, not "1"'],
        [['--jobs', '1.5'], '--jobs must be a whole number, not "1.5"'],
        [['--readiness', '--jobs', '2'], '--jobs cannot be combined with --readiness'],
        [['--calm', '--nodes', '3'], '--nodes cannot be combined with --calm'],
        [['--replay', 'recommended 1 flood'], 'unknown event "flood"'],
        [['--sed', '1'], "Unknown option '--sed'"],
      ],
      3,
    ),
  )('with %j reports the valid arguments', async (args, message) => {
    const { code, stderr } = await sim(...args);
    expect(code).toBe(2);
    expect(stderr).toContain(message);
    expect(stderr).toContain('npm run sim -- [--seeds N]');
  });
});
