/** The example playbook, with Debian's ansible-core, on hosts that have only the package. */
import { readdir } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { ROOT } from '#test/lab/install.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { installPackages } from '#test/runner/packages.ts';
import { createNasHosts, mountLines, NAS, WITH_LOCKS } from './nas-hosts.ts';

test('the playbook sets up guests, alerts and backups, and its second run changes nothing', {
  timeout: 900_000,
}, async () => {
  installPackages(['ansible-core', 'virtinst']);
  const hosts = await createNasHosts();
  const { lab } = hosts;
  onTestFinished(() => lab.destroy());
  for (const node of lab.nodes)
    await hosts.shell(
      node,
      `${mountLines(hosts)}\n${mountLines(hosts, WITH_LOCKS, 'backup', '/mnt/backup')}`,
    );
  const guest =
    `--memory 32M --vcpus 1 --disk 16M --image ${lab.shared}/tick.raw --set shutdown_timeout=1s`.split(' ');
  const inventory = {
    picket: {
      hosts: Object.fromEntries(
        lab.nodes.map((node) => [
          node,
          { ansible_host: lab.address(node, 'lan0'), bmc: lab.bmcAddress(node) },
        ]),
      ),
      vars: {
        ansible_python_interpreter: '/usr/bin/python3',
        bmc_user: BMC_USER,
        bmc_password: PASSWORD,
        init_options: [],
        storage: NAS,
        guests: { web0: guest, db0: [...guest, 'priority=10'] },
        alerts: [['program', '/bin/true']],
        backups: ['--to', '/mnt/backup', '--keep', '3'],
      },
    },
  };
  await hosts.write('n1', '/root/inventory.json', JSON.stringify(inventory), 0o600);
  const runPlaybook = () =>
    hosts.shell(
      'n1',
      `HOME=/root LC_ALL=C.UTF-8 ansible-playbook -v -i /root/inventory.json ${ROOT}/examples/ansible/picket.yml 2>&1 </dev/null | cat`,
      { timeout: 400_000 },
    );
  const first = await runPlaybook();
  expect(first).toMatch(/n1 +: ok=5 +changed=5 +unreachable=0 +failed=0/);
  expect(first).not.toContain(PASSWORD);
  const { configVersion } = await hosts.status('n1');
  expect(await runPlaybook()).toMatch(/n1 +: ok=5 +changed=0 +unreachable=0 +failed=0/);
  expect(await hosts.status('n1')).toMatchObject({
    configVersion,
    services: [{ state: 'started' }, { state: 'started' }],
  });
  await expect.poll(() => readdir(`${lab.shared}/backup`)).toEqual(['db0', 'web0']);
});
