/** Ping as evidence that the host of an unresponsive node has power. */
import { expect, test } from 'vitest';
import type { Commands } from '#src/base/ports.ts';
import { createHostWatch, exclusiveAddresses } from '#src/cluster/fencing/host-watch.ts';
import { createClock } from '#src/sim/clock.ts';
import { testDisk } from '#test/membership/support/disk.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

test('a ping reply applies only to the outage in which it arrived', async () => {
  const { timeline, life } = testDisk();
  let [isHeard, code] = [false, 0];
  const commands = {
    run: async () => ({ kind: 'exited', code, stdout: '', stderr: '' }),
  } as unknown as Commands;
  const config = clusterConfig({ nodes: 2, services: [] });
  const clock = createClock(timeline, 0, life);
  const hosts = createHostWatch({
    self: 1,
    config: () => config,
    isMissed: () => !isHeard,
    areAllUp: () => isHeard,
    commands,
    clock,
  });
  hosts.start?.();
  await timeline.run(1_000, () => {});
  expect([...hosts.answering().keys()]).toEqual([2]);
  isHeard = true;
  await timeline.run(10_000, () => {});
  [isHeard, code] = [false, 1];
  expect(hosts.answering().size).toBe(0);
  hosts.stop?.();
});

test('an address that the fence device shares with its host is not pinged', () => {
  const config = clusterConfig({ nodes: 2, services: [] });
  const [ip = '', ...others] = exclusiveAddresses(2, config, 1);
  const amt = { name: 'amt', agent: 'fence_amt', action: '', attributes: { ip }, timeout: 60_000 };
  const nodes = config.nodes.map((node) => ({ ...node, fence: [{ name: 'amt', devices: [amt] }] }));
  expect(ip).not.toBe('');
  expect(exclusiveAddresses(2, { ...config, nodes }, 1)).toEqual(others);
});

test('no address is exclusive to a host whose AMT is configured by name', () => {
  const config = clusterConfig({ nodes: 2, services: [] });
  const amt = { name: 'amt', agent: 'fence_amt_ws', action: '', attributes: { ip: 'n2' }, timeout: 60_000 };
  const nodes = config.nodes.map((node) => ({ ...node, fence: [{ name: 'amt', devices: [amt] }] }));
  expect(exclusiveAddresses(2, { ...config, nodes }, 1)).toEqual([]);
});
