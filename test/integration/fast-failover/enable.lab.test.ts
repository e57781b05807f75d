/** The steps that doctor suggests enable fast failover in a running cluster, without a fence or a service restart. */
import { afterAll, expect, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { createSystemdHosts, type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';

const missing = await systemdMissing();
const FILE = '/etc/picket/cluster.xml';
const SETTINGS = 'fast_failover="yes" keepalive="500ms"';

let hosts: SystemdHosts;
afterAll(async () => hosts?.lab.destroy());

const run = (node: string, line: string): Promise<string> =>
  hosts.shell(node, `${line} 2>&1`, { timeout: 300_000 });

test.skipIf(missing)('an older file gets a note, and its steps remove it', { timeout: 900_000 }, async () => {
  hosts = await createSystemdHosts(undefined, ['n1', 'n2']);
  const { lab } = hosts;
  await openSsh(hosts);
  await hosts.write('n1', '/root/bmc', `${PASSWORD}\n`, 0o600);
  const bmcs = lab.nodes.map((node) => `${node}=${lab.bmcAddress(node)}`).join(' ');
  const login = `--bmc-user ${BMC_USER} --bmc-password-file /root/bmc`;
  await run('n1', `picket init --node ${lab.address('n2', 'lan0')} --bmc ${bmcs} ${login} --yes --no-start`);
  await Promise.all(
    lab.nodes.map(async (node) => {
      await hosts.write(
        node,
        '/etc/systemd/system/work.service',
        '[Service]\nExecStart=/bin/sleep infinity\n',
      );
      await run(node, `sed -i 's/ ${SETTINGS}//' ${FILE} && systemctl start picket`);
    }),
  );
  await hosts.statusWhen('n1', 'a view of both', ({ view }) => view?.members.length === 2);
  await run('n1', 'picket service add web work --unit work --yes');
  await hosts.statusWhen('n1', 'the service', ({ services }) => services[0]?.state === 'started');
  const pids = () => Promise.all(lab.nodes.map((node) => hosts.unit(node, 'work', 'MainPID')));
  const before = await pids();
  const old = await run('n1', 'picket status --timing; picket doctor || :');
  expect(old).toMatch(/^ +n1 +11\.0 s .* manual$/m);
  expect(old).toMatch(/note +Fast failover is off.*note +The keepalive is long.*config edit/s);

  const edit = `s/<heartbeat>/<heartbeat ${SETTINGS}>/; s/config_version="2"/config_version="3"/`;
  for (const node of lab.nodes) await run(node, `sed -i '${edit}' ${FILE}`);
  for (const node of lab.nodes) await run(node, 'picket restart-daemon');
  await run('n1', `picket config push ${FILE}`);

  for (const node of lab.nodes) {
    const { timing } = await hosts.statusWhen(
      node,
      'the new version',
      (status) => status.configVersion === 3,
    );
    expect(timing?.speedups?.map(({ change }) => change)).toEqual(['bmc-watchdog']);
    expect(await lab.orders(node)).toEqual([]);
  }
  expect(await pids()).toEqual(before);
});
