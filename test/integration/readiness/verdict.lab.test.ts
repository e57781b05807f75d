/** The failover readiness predicts the outcome of a failover. Runs on two hosts with a real systemd. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { failoverDomain } from '#test/lab/picket.ts';
import {
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';

const missing = await systemdMissing();
const TIMING = { keepalive: '500ms', warntime: '3s', deadtime: '10s', initdead: '40s' };
const UNIT = '/etc/systemd/system/shop.service';

let hosts: SystemdHosts;

async function expectOnBoth(command: string, text: string, timeout = 60_000): Promise<void> {
  const output = async (node: string): Promise<string> =>
    (await hosts.shell(node, `${command} 2>&1 || true`, { timeout: 90_000 })).replaceAll(/\s+/g, ' ');
  for (const node of hosts.lab.nodes)
    await expect.poll(() => output(node), { timeout, interval: 10_000 }).toContain(text);
}

describe.skipIf(missing)('the failover readiness', () => {
  beforeAll(async () => {
    hosts = await createSystemdHosts();
    for (const node of hosts.lab.nodes) {
      await hosts.write(node, UNIT, '[Service]\nExecStart=/bin/sleep infinity\n');
      await hosts.shell(node, 'systemctl daemon-reload');
    }
    const rm = `<rm><failoverdomains>${failoverDomain('n1', ['n1', 'n2'])}</failoverdomains>
      <service name="shop" domain="n1"><systemd name="shop"/></service></rm>`;
    await startPicket(hosts, { name: 'verdict', timing: TIMING, rm });
    await hosts.statusWhen('n1', 'the service to start', ({ services }) =>
      services.every(({ state, owner }) => state === 'started' && owner === 'n1'),
    );
  });
  afterAll(() => hosts?.lab.destroy());

  test('is lost while the other host lacks a unit, and returns after the repair', async () => {
    await hosts.shell('n2', `mv ${UNIT} /root/; systemctl daemon-reload`);
    await expectOnBoth('picket status', 'If n1 fails, service:shop stays down');
    await expectOnBoth('picket status --check', 'PICKET WARNING');
    await expectOnBoth('picket explain shop', 'If n1 fails, service:shop stays down');
    await expectOnBoth('picket events', 'readiness.lost');
    expect(await hosts.shell('n1', 'picket simulate "n1 crashes"')).toContain('as in the running cluster');
    await hosts.shell('n2', `mv /root/shop.service ${UNIT}; systemctl daemon-reload`);
    await expectOnBoth('picket status', 'Failover ready: either node can fail', 120_000);
    await expectOnBoth('picket status --check', 'PICKET OK');
  }, 360_000);
});
