/** Follows the runbook "Replace a host" (docs/runbooks.md) on hosts with systemd. The DRBD and BMC steps do not apply. */
import { mkdir, readdir, rm } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { BMC_USER } from '#test/lab/bmc.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { createSystemdHosts, type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';

const missing = await systemdMissing();

const UNIT = ['/etc/systemd/system/work.service', '[Service]\nExecStart=/bin/sleep infinity\n'] as const;

let hosts: SystemdHosts;

const run = (line: string): Promise<string> => hosts.shell('n1', `${line} 2>&1`, { timeout: 170_000 });

const runsOn = (node: string): Promise<unknown> =>
  hosts.statusWhen('n1', `the service on ${node}`, ({ services }) =>
    services.some(({ state, owner }) => state === 'started' && owner === node),
  );

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createSystemdHosts();
  const { lab } = hosts;
  await openSsh(hosts);
  for (const node of lab.nodes) await hosts.write(node, ...UNIT);
  await hosts.write('n1', '/root/bmc', `${PASSWORD}\n`, 0o600);
  const bmcs = lab.nodes.map((node) => `${node}=${lab.bmcAddress(node)}`).join(' ');
  const login = `--bmc-user ${BMC_USER} --bmc-password-file /root/bmc`;
  await run(`picket init --node ${lab.address('n2', 'lan0')} --bmc ${bmcs} ${login} --start --yes`);
  await run('picket service add web work --unit work --yes');
  await run('picket move work n2');
  await runsOn('n2');
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.lastOutput());
});
afterAll(async () => hosts?.lab.destroy());

/** Boots the host from an empty disk, and installs Picket. */
async function reinstall(node: string): Promise<void> {
  const { lab } = hosts;
  await rm(`${lab.directory}/nodes/${node}/system`, { recursive: true });
  await mkdir(`${lab.directory}/nodes/${node}/system`);
  await lab.boot(node);
  await hosts.booted(node);
  const file = (await readdir(lab.shared)).find((name) => name.endsWith('.deb'));
  await hosts.dpkg(node, `--install ${lab.shared}/${file}`);
}

/** Gives the new host its own keys, and lets root log in in both directions. n1 still knows the old host key. */
async function restoreSsh(): Promise<void> {
  const own = await hosts.shell(
    'n2',
    `rm -rf /root/.ssh /etc/ssh/ssh_host_*; install -d -m 700 /root/.ssh
     for key in /etc/ssh/ssh_host_ed25519_key /root/.ssh/id_ed25519; do ssh-keygen -q -t ed25519 -N '' -f $key; done
     echo '${await run('ssh-keygen -y -f /root/.ssh/id_ed25519')}' >/root/.ssh/authorized_keys
     printf 'UsePAM no\\nUseDNS no\\n' >/etc/ssh/sshd_config.d/lab.conf; systemctl start ssh
     cat /root/.ssh/id_ed25519.pub`,
  );
  await run(`echo '${own}' >>/root/.ssh/authorized_keys`);
}

/** Resolves with the number of a view of both nodes that is later than `after`. */
async function together(after = 0): Promise<number> {
  const { view } = await hosts.statusWhen(
    'n1',
    'a view of both',
    ({ view }) => view?.members.length === 2 && view.epoch > after,
  );
  return view?.epoch ?? 0;
}

test.skipIf(missing)(
  'a host that died with its BMC is replaced under its old name, while its service keeps running',
  async () => {
    const { lab } = hosts;
    await lab.setReach('n2', 'refusing');
    await lab.powerOff('n2');
    await hosts.statusWhen('n1', 'the loss of n2', ({ nodes }) => nodes[1]?.standing === 'lost');
    await run('picket confirm-down n2 --yes');
    await runsOn('n1');
    const before = await hosts.unit('n1', 'work', 'MainPID');

    await run('picket standby n2');
    await lab.setReach('n2', 'well');
    await reinstall('n2');
    await hosts.write('n2', ...UNIT);
    await restoreSsh();
    const address = lab.address('n2', 'lan0');
    await run(`ssh-keygen -R ${address}; ssh -o StrictHostKeyChecking=accept-new ${address} true`);
    expect(await run('picket init --start')).toContain('Picket is running on n1 and n2');
    const epoch = await together();
    await run('picket fence n2 --test');
    await run('picket fence n2 --reboot --yes');
    await together(epoch);
    expect(await run('picket status')).toContain('n2 in standby');
    await run('picket online n2');

    await run('picket doctor');
    expect(await hosts.unit('n1', 'work', 'MainPID')).toEqual(before);
    await run('picket move work n2');
    await runsOn('n2');
  },
  300_000,
);
