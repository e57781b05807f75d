/** The line of `picket status` about the last failover. */
import { expect, test } from 'vitest';
import type { FailoverStatus } from '#src/api/types/fencing-status.ts';
import { failoverLine, isAway } from '#src/views/derived/failover.ts';
import { healthy, NOW } from '#test/api/sample-status.ts';
import { serve } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

const WHOLE: FailoverStatus = {
  id: '2-2',
  node: 'n2',
  asked: false,
  at: NOW - 60_000,
  notice: 5_040,
  delay: 3_440,
  fence: 340,
  start: 440,
  services: [
    { service: 'service:web', node: 'n1' },
    { service: 'vm:db', node: 'n1' },
  ],
};

const line = (changes: Partial<FailoverStatus>): string | undefined =>
  failoverLine({ at: NOW, lastFailover: { ...WHOLE, ...changes } });

test('shows the node, the time, the duration of each phase, and where the services moved', () => {
  // 9.26 s in all: the parts are rounded so that they add up to 9.3 s.
  expect(line({})).toBe(
    'n2 stopped responding at 02:12:20. 5.0 s detection, 3.5 s delay, 0.3 s fence, 0.5 s start. web, vm:db -> n1',
  );
});

test('omits phases that are unknown or took no time', () => {
  const nothing = { notice: null, delay: null, fence: null, start: null, services: [] };
  expect(line(nothing)).toBe('n2 was lost at 02:12:20');
  expect(line({ ...nothing, notice: 5_000 })).toBe('n2 stopped responding at 02:12:20. 5.0 s detection');
  expect(line({ ...nothing, asked: true, fence: 300 })).toBe(
    'n2 was fenced by an operator at 02:12:20. 0.3 s fence',
  );
  expect(line({ delay: 0, fence: 723_400 })).toContain('5.0 s detection, 12 min 3.4 s fence, ');
});

test('lists at most five guests for each node', () => {
  const services = Array.from({ length: 30 }, (_, index) => {
    return { service: `vm:g${index}`, node: index < 28 ? 'n1' : 'n3' };
  });
  expect(line({ services })).toMatch(
    /\. vm:g0, vm:g1, vm:g2, vm:g3, vm:g4 and 23 more -> n1; vm:g28, vm:g29 -> n3$/,
  );
});

test('status shows it under its header for a day', async () => {
  const { socketPath, cluster } = await serve();
  const shown = async (at: number): Promise<readonly string[]> => {
    cluster.document = healthy({ lastFailover: { ...WHOLE, at } });
    return (await runCli('picket', ['status'], { socket: socketPath })).stdout.split('\n');
  };
  expect((await shown(NOW - 60_000))[3]).toMatch(/^n2 stopped responding at 02:12:20\. 5\.0 s detection/);
  expect((await shown(NOW - 86_400_000)).join('\n')).not.toContain('n2 stopped responding');
});

test.each([
  ['fenced', true],
  ['left', false],
] as const)('it is shown prominently while its node is %s: %s', (standing, expected) => {
  const status = healthy({ lastFailover: WHOLE });
  const nodes = status.nodes.map((node) => ({ ...node, name: 'n2', standing }));
  expect(isAway({ ...status, nodes })).toBe(expected);
});
