/** The device tests of `picket init`, with the real drivers and agents against servers on loopback. */
import { expect, onTestFinished, test } from 'vitest';
import { gatherPdus } from '#src/apps/cli/setup/gather-pdus.ts';
import { createProbe, createSetupPorts } from '#src/apps/cli/setup/ports.ts';
import { workingMethods } from '#src/apps/cli/setup/test-bmc.ts';
import { BMC_PASSWORD } from '#test/fencing/support/bmc.ts';
import { selfSigned } from '#test/fencing/support/management.ts';
import { startPdu } from '#test/fencing/support/pdu.ts';
import { startRedfish } from '#test/fencing/support/redfish.ts';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';

test('the default agent reads an outlet with the community from a file, and switches nothing', async () => {
  const pdu = await startPdu();
  onTestFinished(() => pdu.stop());
  const ipport = pdu.fence(1).attributes['udpport'];
  const notes: string[] = [];
  const outlets = await gatherPdus(new Map([['n1', [{ ip: '127.0.0.1', plug: '3' }]]]), {
    ...createSetupPorts(false),
    readSecret: async () => 'private',
    report: (text) => void notes.push(text),
    options: { pduPasswordFile: '/root/pdu', pduOption: [`ipport=${ipport}`] },
    existing: undefined,
  });
  expect(outlets.get('n1')?.[0]?.pdu.attributes).toEqual({ ip: '127.0.0.1', ipport, community: 'private' });
  expect(notes).toContain('Outlet 3 of pdu-127.0.0.1 works for n1.');
  expect(await pdu.outlet(3)).toBe('on');
});

test('a wrong password causes one failed login per protocol, and the correct one then works on both', async () => {
  const ipmi = await smallBmc();
  const account = { user: 'admin', password: BMC_PASSWORD };
  const redfish = await startRedfish(await selfSigned(), { account, quirks: { lockoutAfter: 2 } });
  onTestFinished(() => redfish.stop());
  const methods = [
    { agent: 'fence_ipmi', attributes: { ipport: String(ipmi.port) } },
    {
      agent: 'fence_redfish_builtin',
      attributes: { ipport: String(redfish.port), ssl_fingerprint: redfish.fingerprint() },
    },
  ];
  const bmc = { ip: '127.0.0.1', ...account, methods };
  const probe = createProbe();
  expect(await workingMethods('n1', { ...bmc, password: 'wrong' }, probe, () => {})).toEqual([]);
  expect(redfish.locked()).toBe(false);
  expect(await workingMethods('n1', bmc, probe, () => {})).toEqual(methods);
});
