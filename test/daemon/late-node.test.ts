/** When a node is late, its peer logs in to the node's BMC, and logs out again when heartbeats resume. */
import { expect, test } from 'vitest';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';
import { createCluster } from './harness.ts';
import { SOON_LATE } from './settings.ts';

test.each([
  ['a member', 'n2'],
  ['the coordinator', 'n1'],
])('holds BMC sessions only while %s is late', async (_, name) => {
  const bmc = await smallBmc();
  const login = Object.entries(bmc.ipmi().attributes).map(([key, value]) => `${key}="${value}"`);
  const device = [
    new RegExp(`agent="[^"]*" plug="${name}"`),
    `agent="fence_ipmi" ${login.join(' ')}`,
  ] as const;
  const cluster = await createCluster({ heartbeat: SOON_LATE, spoil: [device] });
  const late = (await cluster.startPair()).find(({ node }) => node === name);
  late?.signal('SIGSTOP');
  await expect.poll(() => bmc.sessions()).toBe(2);
  late?.signal('SIGCONT');
  await expect.poll(() => bmc.sessions()).toBe(0);
  expect(bmc.chassis.orders).toEqual([]);
});
