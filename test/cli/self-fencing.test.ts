/** What `picket witness add` reports about the watchdogs after its change. */
import { expect, test } from 'vitest';
import { unarmedWatchdogs } from '#src/admin/setup/self-fencing.ts';
import { pairXml, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { readSimulationConfig } from '#test/simulator/scenario/config.ts';

test('a failed drill is reported as the cause of a watchdog that is not used', async () => {
  const { config } = readSimulationConfig(pairXml(RECOMMENDED), 'cluster.xml');
  const nodes = [
    { name: 'node1', watchdog: { armed: true, tested: 'never' } },
    { name: 'node2', watchdog: { armed: false, tested: 'failed' } },
  ];
  expect(await unarmedWatchdogs(config, async () => ({ nodes }) as never)).toEqual([
    expect.stringMatching(/^the watchdog of node2 has failed its drill.*picket drill node2 --watchdog$/),
  ]);
});
