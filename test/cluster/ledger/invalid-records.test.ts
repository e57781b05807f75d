/** Both daemons of the reference pair restart with invalid records, while their guests are running. */
import { expect, onTestFinished, test } from 'vitest';
import { configText } from '#src/sim/daemon-run.ts';
import { tamper } from '#test/sim/support.ts';
import { NODES, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { createPair } from '#test/simulator/pair/pair.ts';

async function restartWithInvalid(keysOf: (service: string) => readonly string[]) {
  const pair = createPair(RECOMMENDED, 1);
  const { world } = pair;
  onTestFinished(() => world.end());
  const client = await pair.start();
  for (const node of NODES) world.apply({ kind: 'kill-daemon', node, restart: true });
  for (const host of world.hosts)
    for (const key of keysOf(world.config.services[0]?.id ?? '')) tamper(host, key, () => 'x');
  await pair.run(30_000);
  return {
    pair,
    warnings: () =>
      world
        .host(1)
        .daemon?.status()
        .conditions?.filter(({ code }) => code === 'ledger.record-invalid'),
    expectUnharmed() {
      expect(world.hosts.map(({ losses, daemon }) => [losses, daemon?.activeView?.members.length])).toEqual([
        [0, 2],
        [0, 2],
      ]);
      for (const guest of client.guests()) expect(guest).toMatchObject({ boots: 0, servedBy: guest.home });
    },
  };
}

test.each([
  ['node:1', 'node:2'],
  ['witness-role'],
  ['drbd:1', 'drbd:2'],
  ['watchdog:1', 'ready:1', 'ready:2'],
])('%s is replaced automatically', async (...keys) => {
  const { pair, warnings, expectUnharmed } = await restartWithInvalid(() => keys);
  await pair.until('"Failover ready"', pair.isReady, 60_000);
  expect(warnings()).toEqual([]);
  expectUnharmed();
});

test('a guest with an invalid record keeps running', async () => {
  const { warnings, expectUnharmed } = await restartWithInvalid((service) => [service]);
  expect(warnings()).toHaveLength(1);
  expectUnharmed();
});

test('an invalid configuration record remains until an operator pushes cluster.xml', async () => {
  const { pair, warnings, expectUnharmed } = await restartWithInvalid(() => ['config']);
  expect(warnings()).toHaveLength(1);
  const pushed = pair.world
    .host(1)
    .daemon?.config.push({ text: configText(pair.world.config), who: 'root', why: '' });
  await pair.run(10_000);
  expect(await pushed).toMatchObject({ code: 'SUCCESS' });
  expect(warnings()).toEqual([]);
  expectUnharmed();
});
