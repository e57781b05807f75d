/** Direct BMC queries log in like the fence agent, with the same defaults and the same parsing of values. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { directAttributes } from '#src/fencing/drivers/ipmi/inspect.ts';
import { readSettings } from '#src/fencing/drivers/ipmi/settings.ts';
import { type AgentDirectory, agentDirectory } from '#test/fencing/support/agents.ts';
import { device, realPorts } from '#test/fencing/support/world.ts';

let directory: AgentDirectory;
beforeAll(async () => {
  directory = await agentDirectory();
});
afterAll(() => directory.remove());

test.each([
  ['fence_ipmilan', 'lan'],
  ['fence_idrac', 'lan'],
  ['fence_imm', 'lan'],
  ['fence_ipmilanplus', 'lanplus'],
  ['fence_ilo3', 'lanplus'],
  ['fence_ilo4', 'lanplus'],
  ['fence_ilo5', 'lanplus'],
])('%s uses %s by default, and so do direct queries', async (agent, protocol) => {
  const program = await directory.script(
    `noting-${agent}`,
    `echo "$2" >'${directory.path}/protocol'; exit 1`,
  );
  const bmc = { ip: '127.0.0.1', username: 'u', password: 'p' };
  await callAgent(
    realPorts(),
    device({ agent, attributes: { ...bmc, ipmitool_path: program } }),
    'status',
    'n',
  );
  expect(await directory.read('protocol')).toBe(protocol);
  expect(readSettings(directAttributes(device({ agent, attributes: bmc })))).toMatchObject({ protocol });
});

test.each([
  ['"a b"', 'a b'],
  ['""a b""', '"a b"'],
  ['a b ', 'a b'],
  ['"a b "', 'a b '],
  [' a"b', ' a"b'],
])('the agent reads the password %j as %j, and so do direct queries', async (password, read) => {
  const program = await directory.script(
    'noting-password',
    `while [ "$1" != -P ]; do shift; done; printf '<%s>' "$2" >'${directory.path}/password'; exit 1`,
  );
  const bmc = { ip: '127.0.0.1', username: 'u', password };
  await callAgent(
    realPorts(),
    device({ agent: 'fence_ipmilan', attributes: { ...bmc, ipmitool_path: program } }),
    'status',
    'n',
  );
  expect(await directory.read('password')).toBe(`<${read}>`);
  const direct = directAttributes(device({ agent: 'fence_ipmilan', attributes: bmc }));
  expect(readSettings(direct)).toMatchObject({ password: read });
});
