/** `picket node add` and `remove` on hosts with systemd. Services keep running while the cluster grows and shrinks. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { createSystemdHosts, type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';

const missing = await systemdMissing();

let hosts: SystemdHosts;
const LOGIN = `--bmc-user ${BMC_USER} --bmc-password-file /root/bmc --yes`;

const run = (node: string, line: string): Promise<string> =>
  hosts.shell(node, `${line} 2>&1`, { timeout: 170_000 });

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createSystemdHosts(undefined, ['n1', 'n2', 'n3']);
  const { lab } = hosts;
  await openSsh(hosts);
  for (const node of lab.nodes)
    await hosts.write(node, '/etc/systemd/system/work.service', '[Service]\nExecStart=/bin/sleep infinity\n');
  await hosts.write('n1', '/root/bmc', `${PASSWORD}\n`, 0o600);
  const bmcs = ['n1', 'n2'].map((node) => `${node}=${lab.bmcAddress(node)}`).join(' ');
  await run('n1', `picket init --node ${lab.address('n2', 'lan0')} --bmc ${bmcs} ${LOGIN} --start`);
  await run('n1', 'picket service add web work --unit work --yes');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.lastOutput());
});
afterAll(async () => hosts?.lab.destroy());

/** Where the service runs, and in which process. */
async function work(): Promise<readonly [owner: string, pid: string | undefined]> {
  const { services } = await hosts.statusWhen('n1', 'the service', (status) =>
    status.services.some(({ state }) => state === 'started'),
  );
  const owner = services[0]?.owner ?? '';
  return [owner, (await hosts.unit(owner, 'work', 'MainPID'))['MainPID']];
}

test.skipIf(missing)('one command adds a third host without affecting running services', async () => {
  const { lab } = hosts;
  const before = await work();
  const output = await run(
    'n1',
    `picket node add ${lab.address('n3', 'lan0')} --bmc ${lab.bmcAddress('n3')} ${LOGIN}`,
  );
  expect(output).toMatch(/^\+ +<clusternode name="n3" nodeid="3">$/m);
  expect(output).toContain('n3 joined the cluster');
  for (const node of lab.nodes) {
    const { view, configVersion } = await hosts.statusWhen(
      node,
      'a view of three',
      (status) => status.view?.members.length === 3,
    );
    expect([view?.members, configVersion]).toEqual([['n1', 'n2', 'n3'], 3]);
  }
  expect(await work()).toEqual(before);
  for (const node of lab.nodes) expect(await lab.orders(node)).toEqual([]);
});

test.skipIf(missing)('a node is removed, and the other nodes continue without it', async () => {
  const { lab } = hosts;
  await expect(run('n1', 'picket node remove n9 --yes')).rejects.toThrow(
    'The cluster nodes are n1, n2 and n3',
  );
  expect(await run('n1', 'picket node remove n2 --yes')).toContain('n2 left the cluster');
  const { nodes, services } = await hosts.statusWhen(
    'n3',
    'two nodes',
    (status) => status.nodes.length === 2 && status.view?.members.length === 2,
  );
  expect(nodes.map(({ name }) => name)).toEqual(['n1', 'n3']);
  expect(services).toMatchObject([{ id: 'service:work', state: 'started' }]);
  expect(await hosts.unit('n2', 'picket', 'ActiveState', 'UnitFileState')).toEqual({
    ActiveState: 'inactive',
    UnitFileState: 'disabled',
  });
  for (const node of lab.nodes) expect(await lab.orders(node)).toEqual([]);
});
