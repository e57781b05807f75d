/** Who asks a BMC beside its fence agent logs in as that does: with the agent's own defaults, and what it reads of a value. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { ipmiAccess } from '#src/fencing/drivers/ipmi/inspect.ts';
import { type AgentFolder, agentFolder } from '#test/fencing/support/agents.ts';
import { device, realPorts } from '#test/fencing/support/world.ts';

// Real processes: a busy machine may take its time.
vi.setConfig({ testTimeout: 30_000 });

let folder: AgentFolder;
beforeAll(async () => {
  folder = await agentFolder();
});
afterAll(() => folder.remove());

test.each([
  ['fence_ipmilan', 'lan'],
  ['fence_idrac', 'lan'],
  ['fence_imm', 'lan'],
  ['fence_ipmilanplus', 'lanplus'],
  ['fence_ilo3', 'lanplus'],
  ['fence_ilo4', 'lanplus'],
  ['fence_ilo5', 'lanplus'],
])(
  '%s speaks %s unless the file says otherwise, and so does who looks beside it',
  async (agent, protocol) => {
    const program = await folder.script(`noting-${agent}`, `echo "$2" >'${folder.path}/protocol'; exit 1`);
    const bmc = { ip: '127.0.0.1', username: 'u', password: 'p' };
    await callAgent(
      realPorts(),
      device({ agent, attributes: { ...bmc, ipmitool_path: program } }),
      'status',
      'n',
    );
    expect(await folder.read('protocol')).toBe(protocol);
    const access = await ipmiAccess(realPorts(), device({ agent, attributes: bmc }));
    expect(access?.settings.protocol).toBe(protocol);
  },
);

test.each([
  ['"a b"', 'a b'],
  ['""a b""', '"a b"'],
  ['a b ', 'a b'],
  ['"a b "', 'a b '],
  [' a"b', ' a"b'],
])('of the password %j the agent reads %j, and so does who looks beside it', async (password, read) => {
  const program = await folder.script(
    'noting-password',
    `while [ "$1" != -P ]; do shift; done; printf '<%s>' "$2" >'${folder.path}/password'; exit 1`,
  );
  const bmc = { ip: '127.0.0.1', username: 'u', password };
  await callAgent(
    realPorts(),
    device({ agent: 'fence_ipmilan', attributes: { ...bmc, ipmitool_path: program } }),
    'status',
    'n',
  );
  expect(await folder.read('password')).toBe(`<${read}>`);
  const access = await ipmiAccess(realPorts(), device({ agent: 'fence_ipmilan', attributes: bmc }));
  expect(access?.password).toBe(read);
});
