/** The long operations in a half-upgraded cluster, whose coordinator does not know the record of the operation. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { createSystemdHosts, type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';
import { installReleased } from '#test/released/install.ts';

const missing = await systemdMissing();

let hosts: SystemdHosts;
const LOGIN = `--bmc-user ${BMC_USER} --bmc-password-file /root/bmc --yes`;

const run = (node: string, line: string): Promise<string> =>
  hosts.shell(node, `(${line}) 2>&1`, { timeout: 170_000 });

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createSystemdHosts(undefined, ['n1', 'n2', 'n3']);
  const { lab } = hosts;
  await openSsh(hosts);
  installReleased(`${lab.shared}/released`, 'd5b010b7');
  await run('n1', `cd ${lab.shared}/released && rm bin/node && cp -r . /usr/lib/picket`);
  for (const node of ['n1', 'n2']) await hosts.write(node, '/root/bmc', `${PASSWORD}\n`, 0o600);
  const bmcs = ['n1', 'n2'].map((node) => `${node}=${lab.bmcAddress(node)}`).join(' ');
  await run('n1', `picket init --node ${lab.address('n2', 'lan0')} --bmc ${bmcs} ${LOGIN} --start`);
  expect(JSON.parse(await run('n1', 'picket status --json'))).not.toHaveProperty('operations');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.lastOutput());
});
afterAll(async () => hosts?.lab.destroy());

async function expectMembers(...members: readonly string[]): Promise<void> {
  const { nodes } = await hosts.statusWhen(
    'n2',
    'the end of the operation',
    ({ view, operations }) => view?.members.length === members.length && operations?.length === 0,
  );
  expect(nodes.map(({ name }) => name)).toEqual(members);
  for (const node of hosts.lab.nodes) expect(await hosts.lab.orders(node)).toEqual([]);
}

test.skipIf(missing)('the key and the timing are changed', async () => {
  await run('n2', 'picket key rotate --yes');
  const edit = `EDITOR="sed -i 's/<heartbeat /&restart_hold=\\"77s\\" /'" picket config edit --yes`;
  expect(await run('n2', edit)).toContain('restarting picketd on n1');
  await expectMembers('n1', 'n2');
});

test.skipIf(missing)('a node is added and removed', async () => {
  const { lab } = hosts;
  await run('n2', `picket node add ${lab.address('n3', 'lan0')} --bmc ${lab.bmcAddress('n3')} ${LOGIN}`);
  await expectMembers('n1', 'n2', 'n3');
  await run('n2', 'picket node remove n3 --yes');
  await expectMembers('n1', 'n2');
});

test.skipIf(missing)('the cluster shrinks to one node, and grows again at the second attempt', async () => {
  const { lab } = hosts;
  await run('n2', 'picket node remove n1 --yes');
  await expectMembers('n2');
  await run('n3', 'rm -r /etc/picket/*');
  const add = `picket node add ${lab.address('n3', 'lan0')} --bmc ${lab.bmcAddress('n3')} ${LOGIN}`;
  await run('n3', 'systemctl mask --runtime picket');
  await expect(run('n2', add)).rejects.toThrow('systemctl enable --now picket failed');
  await run('n3', 'systemctl unmask --runtime picket');
  await hosts.statusWhen('n2', 'the wait for n3', ({ view, nodes }) => view === null && nodes.length === 2);
  await run('n2', add);
  await expectMembers('n2', 'n3');
});
