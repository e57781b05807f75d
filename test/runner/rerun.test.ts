/** Runs a real vitest with the project's setup file and reporter on small failing test files, and checks which ones would be rerun. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import { auditJournal, auditLog, auditPower } from '#test/lab/audit.ts';
import { run } from '#test/lab/run.ts';
import { readAgain } from './rerun.ts';

const HERE = import.meta.dirname;
const PREAMBLE = `import { until } from '${HERE}/../lab/until.ts';
import { registerAudit, withContext } from '${HERE}/deadline.ts';
const late = () => until('an event', () => undefined, 0);
const forever = () => new Promise(() => {});
`;

const RERUN = {
  deadline: "test('a', () => {}); describe('b', () => test('b', late)); test('c', () => expect(1).toBe(2));",
  'deadline-in-hook': "beforeAll(late); test('a', () => {});",
  'deadline-with-context': "test('a', () => late().catch((e) => { throw withContext('round 1', e); }));",
  'clean-audit': 'afterAll(registerAudit(() => [])); test("a", late);',
  timeout: "test('a', forever, 1); test('b', () => expect(1).toBe(2));",
  poll: "test('a', () => expect.poll(() => 1, { timeout: 1 }).toBe(2));",
  'negated-poll': "test('a', () => expect.poll(() => 1, { timeout: 1 }).not.toBe(1));",
};
const FINAL = {
  assertion: "test('a', () => expect(1).toBe(2));",
  'same-message':
    "test('a', () => { throw new Error('an event: not within 0 ms. Test timed out in 1ms'); });",
  'another-test-failed': "test('a', () => expect(1).toBe(2)); test('b', late);",
  'tolerated-deadline': "test('a', () => late().catch(() => {})); test('b', () => expect(1).toBe(2));",
  'teardown-failed': "afterEach(() => expect(1).toBe(2)); test('a', late);",
  'both-off': "test('a', () => late().catch((cause) => { throw new Error('both are off', { cause }); }));",
  finding: "afterAll(registerAudit(() => ['web ran twice'])); test('a', late);",
  'finding-without-teardown': "test('a', () => { registerAudit(() => ['a crash']); return forever(); }, 1);",
  'broken-audit': "afterAll(registerAudit(() => { throw new Error('no log'); })); test('a', late);",
  'load-error': "throw new Error('broken');",
  'simulated-timeout': "test('a', forever, 1);",
};

describe('a failed test file', () => {
  let output = '';
  beforeAll(async () => {
    const root = await mkdtemp(join(tmpdir(), 'picket-again-'));
    for (const [name, body] of Object.entries({ ...RERUN, ...FINAL }))
      await writeFile(`${root}/${name}.test.js`, PREAMBLE + body);
    const common = { globals: true, isolate: false, maxWorkers: 1, setupFiles: [`${HERE}/each-file.ts`] };
    const projects = [
      { test: { ...common, name: 'clusters', exclude: ['simulated-*'] } },
      { test: { ...common, name: 'simulated', include: ['simulated-*'] } },
    ];
    const config = { test: { reporters: [`${HERE}/reporter.ts`], projects } };
    await writeFile(`${root}/vitest.config.mjs`, `export default ${JSON.stringify(config)};`);
    const vitest = join(HERE, '../../node_modules/vitest/vitest.mjs');
    output = (await run([process.execPath, vitest, 'run'], { cwd: root, timeout: 150_000 })).stdout;
    await rm(root, { recursive: true });
  }, 180_000);

  test('is rerun only if it missed deadlines and nothing else is wrong', () => {
    const rerun = readAgain(output).map(({ file }) => file.replace('.test.js', ''));
    expect(rerun.toSorted()).toEqual(Object.keys(RERUN).toSorted());
    expect(readAgain(output)).toContainEqual({ file: 'deadline.test.js', passed: 1, failed: 1, skipped: 1 });
  });

  test('is reported with the finding that prevents its rerun, before the final count', () => {
    expect(output).toContain('finding.test.js is not rerun: web ran twice\n');
    expect(output).toMatch(/\n2 passed, 19 failed, 3 skipped\n$/);
  });
});

describe('the audit of a cluster', () => {
  const log = (...events: readonly (readonly [string, string])[]): string =>
    events.map(([event, node]) => JSON.stringify({ event, node, service: 'web' })).join('\n');
  const lost = [
    ['service.started', 'n2'],
    ['node.lost', 'n2'],
  ] as const;

  test('finds a start before the fence', () => {
    expect(auditLog('n1', log(...lost, ['node.fenced', 'n2'], ['service.starting', 'n1']))).toEqual([]);
    expect(auditLog('n1', log(...lost, ['service.starting', 'n1'], ['node.fenced', 'n2']))).toEqual([
      'web was started on n1 before n2 was fenced',
    ]);
  });

  test('forgets the lost nodes when the host reboots, but not when only its daemon restarts', () => {
    const start = (boot: string): string => JSON.stringify({ node: 'n1', incarnation: { boot } });
    const audit = (boot: string): readonly string[] =>
      auditLog('n1', [start('a'), log(...lost), start(boot), log(['service.starting', 'n1'])].join('\n'));
    expect(audit('b')).toEqual([]);
    expect(audit('a')).toHaveLength(1);
  });

  test('finds a crashed daemon', () => {
    expect(auditLog('n1', '{"level":"error","stack":"TypeError"}')).toHaveLength(1);
    expect(auditLog('n1', 'supervisor: picketd ended with 139')).toHaveLength(1);
    expect(auditLog('n1', 'supervisor: picketd ended with 137\n{"level":"error"}')).toEqual([]);
    expect(auditJournal('Started\nMain process exited, code=exited, status=70/SOFTWARE')).toHaveLength(1);
  });

  test('finds that both hosts were off', () => {
    const offBetween = (from: number, to: number) => [
      { at: from, what: 'off' },
      { at: to, what: 'boot' },
    ];
    expect(auditPower([offBetween(1, 3), offBetween(2, 4)])).toHaveLength(1);
    expect(auditPower([offBetween(1, 2), offBetween(3, 4)])).toEqual([]);
  });
});

test('a property test without a seed of its own draws the same inputs in every run', async () => {
  expect(await fc.sample(fc.nat(), { numRuns: 20 })).toEqual(await fc.sample(fc.nat(), { numRuns: 20 }));
});
