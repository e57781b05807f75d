/** Lab BMCs with Redfish switch the real power of their hosts, as Debian's fence_redfish and ipmitool see it. */
import { expect, onTestFinished, test } from 'vitest';
import { selfSigned } from '#test/fencing/support/management.ts';
import { BMC_USER } from './bmc.ts';
import { createLab, labMissing } from './lab.ts';
import { PASSWORD } from './picket.ts';

const missing = await labMissing();

test.skipIf(missing).each(['redfish', 'both'] as const)('a BMC with protocols: %s', async (protocols) => {
  const lab = await createLab({ protocols });
  onTestFinished(() => lab.destroy());
  for (const node of lab.nodes) {
    await lab.install(node, 'exec sleep infinity\n');
    await lab.boot(node);
  }
  const address = lab.bmcAddress('n2');
  const fence = async (action: string): Promise<number> => {
    const input = `action=${action}\nip=${address}\nusername=${BMC_USER}\npassword=${PASSWORD}\nssl_insecure=1\n`;
    return (await lab.exec('n1', ['fence_redfish'], { input })).code;
  };
  const presented = async (): Promise<string> => {
    const script = `openssl s_client -connect ${address}:443 </dev/null | openssl x509 -noout -fingerprint -sha256`;
    return (await lab.exec('n1', ['sh', '-c', script])).stdout.trim().split('=')[1] ?? '';
  };

  expect(await fence('off')).toBe(0);
  expect([await lab.alive('n2'), await lab.power('n2')]).toEqual([false, 'off']);
  expect(await fence('on')).toBe(0);
  expect([await lab.alive('n2'), await lab.power('n2')]).toEqual([true, 'on']);
  expect((await lab.orders('n2')).map(({ order }) => order)).toEqual(['set power 0', 'set power 1']);

  const ipmitool = `ipmitool -I lanplus -C 3 -N 1 -R 1 -H ${address} -U ${BMC_USER} -E power status`;
  const ipmi = await lab.exec('n1', ipmitool.split(' '), { env: { IPMI_PASSWORD: PASSWORD } });
  expect(ipmi.code === 0).toBe(protocols === 'both');

  const before = lab.fingerprint('n2');
  await lab.setReach('n2', 'refusing');
  expect(await fence('status')).toBe(1);
  await lab.setReach('n2', 'well');
  expect(await presented()).toBe(before);
  await lab.setRedfish('n2', { tls: await selfSigned() });
  expect(await presented()).toBe(lab.fingerprint('n2'));
  expect(lab.fingerprint('n2')).not.toBe(before);
});
