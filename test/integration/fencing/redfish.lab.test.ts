/** A host whose BMC has only Redfish dies, and the built-in driver fences it. redfish-faults.lab.test.ts has the longer cases. */
import { expect, test } from 'vitest';
import { powerOrders, takenOver } from '../support/fence-fixture.ts';
import { bootBoth, freshHosts } from '../support/hosts.ts';

const fixture = freshHosts({ protocols: 'redfish' });

test('a dead node is powered off through Redfish before its service starts on its peer', async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  await hosts.configure(1, { fence: { agent: 'fence_redfish_builtin' } });
  const { n1 } = await bootBoth(hosts);
  await lab.setBootDelay('n2', 'never');
  const killed = await lab.kill('n2');

  await takenOver(hosts, n1, killed);
  const off = (await lab.powerLog('n2')).find(({ what }) => what === 'off');
  expect(off?.at).toBeLessThan((await hosts.firstOn('n1', 'web', killed)) ?? 0);
  await expect.poll(() => powerOrders(lab, 'n2')).toEqual(['set power 0', 'set power 1']);
  expect(await powerOrders(lab, 'n1')).toEqual([]);
});
