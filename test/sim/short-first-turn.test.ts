/** With fast_failover, the first turn of the fence race has no time for the isolation check, which must run earlier. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { runScenario } from '#test/simulator/scenario/run.ts';
import { parseScenario } from '#test/simulator/scenario/text.ts';

const XML = readFileSync(new URL('../scenarios/clusters/two-node-ping.xml', import.meta.url), 'utf8').replace(
  'keepalive="1s"',
  'keepalive="500ms" fast_failover="yes"',
);

const CUTS = ['node1 - node2', 'node1 -> node2', 'node2 -> node1'];
const PHASES = [0, 100, 200, 300, 400];

async function simulate(seed: number, timeline: string): Promise<readonly string[]> {
  const text = `cluster fast.xml\nseed ${seed}\n${timeline}`;
  const { violation, refuted, log } = await runScenario(parseScenario(text, 'test.scenario', () => XML));
  expect({ violation, refuted }, log.join('\n')).toEqual({ violation: undefined, refuted: [] });
  return log;
}

test.each(CUTS.flatMap((cut) => PHASES.map((phase) => [cut, phase] as const)))(
  'the first node survives with slow BMCs and a dead ping target: cut %s after %i ms',
  async (cut, phase) => {
    await simulate(
      phase + 1,
      `  0s ping-target down
  0s boot all
  20s device node1 late after 4900ms
  20s device node2 late after 4900ms
  ${30_000 + phase}ms cut ${cut}
  55s check fences of node1 0
  55s check fences of node2 1
  55s check service db runs on node1
  55s end`,
    );
  },
);

test('the second node fences a crashed peer 7 s after the deadtime', async () => {
  await simulate(
    1,
    `  0s boot all
  30s pause node1 for 60s
  46s check fences of node1 0
  47800ms check fences of node1 1
  55s check service web runs on node2
  55s end`,
  );
});

test('a first node that reaches neither a ping target nor a BMC sends no command', async () => {
  const log = await simulate(
    1,
    `  0s ping-target down
  0s boot all
  30s device-path node2 from node1 down
  30s cut node1 - node2
  60s check service web runs on node2
  60s end`,
  );
  expect(log.filter((line) => /node1 +fence\.shot/.test(line))).toEqual([]);
});
