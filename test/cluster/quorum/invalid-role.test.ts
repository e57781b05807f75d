/** A node without a vote has an invalid record of the witness's role, which the voters have replaced in its absence. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { entryOn, tamper } from '#test/sim/support.ts';
import { readScenarioConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';

const PATH = 'test/scenarios/clusters/pair-and-third-self.xml';
/** With the shorter lease, the watchdog resets node 2 just before it can use the record. */
const XML = readFileSync(PATH, 'utf8').replace('lease="8s"', 'lease="12s"');

test('a voter that has lost its ledger takes no independence from the invalid record', async () => {
  const world = createWorldFrom(readScenarioConfig(XML, PATH).config, 1);
  onTestFinished(() => world.end());
  world.powerOnAll();
  await world.run(20_000);
  world.apply({ kind: 'operator', node: 1, verb: 'relocate', service: 'service:web', target: 2 });
  await world.run(5_000);
  world.apply({ kind: 'power-off', node: 1 });
  await world.run(35_000);
  expect(entryOn(world.host(3), 'witness-role')).toHaveProperty('independent');

  world.apply({ kind: 'leave', node: 3 });
  world.apply({ kind: 'power-on', node: 1 });
  await world.run(30_000);
  tamper(world.host(3), 'witness-role', (role) => ({ ...role, lastVote: 'x' }));
  world.apply({ kind: 'isolate', node: 3 });
  world.apply({ kind: 'start-daemon', node: 3 });
  await world.run(30_000);
  expect(world.where('service:web')).toEqual([2]);

  world.apply({ kind: 'heal' });
  world.apply({ kind: 'witness', up: false, node: 2 });
  world.apply({ kind: 'split', groups: [[1], [2, 3]] });
  world.apply({ kind: 'corrupt', node: 2 });
  world.apply({ kind: 'kill-daemon', node: 2, restart: true });
  await world.run(40_000);
  expect(world.where('service:web')).toEqual([1]);
});
