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
  const unit =
    '[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c "while [ -e /root/hold ]; do sleep 0.2; done"\n';
  for (const node of lab.nodes) await hosts.write(node, '/etc/systemd/system/work.service', unit);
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

/** Presses Ctrl-C as soon as the command has restarted the first daemon. */
const interrupted = (command: string): Promise<string> =>
  run(
    'n1',
    `rm -f /root/out; env --default-signal=INT ${command} >/root/out 2>&1 & pid=$!
    until grep -qs 'restarting picketd' /root/out || ! kill -0 $pid; do sleep 0.05; done
    kill -INT $pid; wait $pid || echo "exit $?"; cat /root/out`,
  );

/** Waits until the restarted daemon has rejoined with this number of nodes. */
const warning = (count: number, command: string): Promise<unknown> =>
  hosts.statusWhen(
    'n1',
    `the advice to run ${command}`,
    ({ view, nodes, warnings }) =>
      view !== null && nodes.length === count && warnings.some((text) => text.includes(command)),
  );

test.skipIf(missing)(
  'an interrupted command is reverted, or adds a third host, without affecting running services',
  async () => {
    const { lab } = hosts;
    const before = await work();
    const add = `picket node add ${lab.address('n3', 'lan0')}`;
    const output = await interrupted(`${add} --bmc ${lab.bmcAddress('n3')} ${LOGIN}`);
    expect(output).toMatch(/^\+ +<clusternode name="n3" nodeid="3" votes="0">$/m);
    expect(output).toMatch(/exit 130.*run the same command again/s);
    await warning(3, 'picket node add');
    await run(
      'n1',
      'picket config show >/root/active.xml && picket config apply /root/active.xml --force --yes',
    );
    await hosts.statusWhen(
      'n1',
      'the previous node list',
      ({ nodes, warnings }) => nodes.length === 2 && !warnings.some((text) => text.includes('node add')),
    );
    await interrupted(`${add} --bmc ${lab.bmcAddress('n3')} ${LOGIN}`);
    await warning(3, 'picket node add');
    expect(await run('n1', `${add} --yes`)).toContain('n3 joined the cluster');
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
  },
);

test.skipIf(missing)('a node is not removed during a rolling reboot', async () => {
  await run('n1', 'picket move work n2');
  await hosts.write('n2', '/root/hold', '');
  await run('n1', 'picket reboot --all --yes --no-wait');
  await hosts.statusWhen('n1', 'the drain of n2', ({ services }) => services[0]?.state === 'stopping');
  for (const command of ['node remove n3 --dry-run', 'node remove n3 --yes', 'disk remove data0 --dry-run'])
    await expect(run('n1', `picket ${command}`)).rejects.toThrow(
      /rolling reboot is in progress.*picket reboot --cancel/,
    );
  expect(await hosts.unit('n3', 'picket', 'ActiveState')).toEqual({ ActiveState: 'active' });
  await run('n1', 'picket reboot --cancel && picket online n2');
  await run('n2', 'rm /root/hold');
  await work();
});

test.skipIf(missing)('a node is removed, and the other nodes continue without it', async () => {
  const { lab } = hosts;
  await expect(run('n1', 'picket node remove n9 --yes')).rejects.toThrow(
    'The cluster nodes are n1, n2 and n3',
  );
  expect(await interrupted('picket node remove n2 --yes')).toContain('n2 left the cluster');
  await warning(2, 'picket node remove n2');
  await run('n1', 'picket node remove n2 --yes');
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
