/**
 * The first steps of an administrator: a few commands turn two fresh hosts into a cluster whose guest and web server survive
 * a host failure.
 */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { BMC_USER } from '#test/lab/bmc.ts';
import { type Guest, installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { PASSWORD } from '#test/lab/picket.ts';
import { mailbox, obtainPostfix, startPostfix } from '#test/lab/postfix.ts';
import { openSsh } from '#test/lab/ssh.ts';
import { createSystemdHosts, type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';

const missing = (await systemdMissing()) ?? (await libvirtMissing());
const packages = missing === undefined ? await obtainLibvirtUnits().catch(() => undefined) : undefined;

/** The only address on which the web server listens. */
const ADDRESS = '10.77.0.80';
const SERVER = `[Service]\nExecStart=/usr/bin/python3 -m http.server --bind ${ADDRESS} 80\nWorkingDirectory=/etc\n[Install]\nWantedBy=multi-user.target\n`;

let hosts: SystemdHosts;
let guest: Guest;
/** The commands that the administrator has typed, each with its host. */
const typed: string[] = [];

const run = (node: string, line: string): Promise<string> =>
  hosts.shell(node, `${line} 2>&1`, { timeout: 150_000 });

async function type(node: string, line: string): Promise<string> {
  typed.push(`${node}# ${line}`);
  return run(node, line);
}

beforeAll(async () => {
  if (packages === undefined) return;
  hosts = await createSystemdHosts(async (lab) => {
    guest = await (await installLibvirt(lab)).addGuest('web0');
  });
  await installLibvirtUnits(hosts, packages);
  await openSsh(hosts);
  const postfix = await obtainPostfix();
  await Promise.all(hosts.lab.nodes.map((node) => startPostfix(hosts, node, postfix)));
  // A web server package leaves its unit enabled.
  for (const node of hosts.lab.nodes) {
    await hosts.write(node, '/etc/systemd/system/nginx.service', SERVER);
    await hosts.shell(
      node,
      'systemctl daemon-reload; systemctl enable nginx; systemctl disable libvirt-guests',
    );
  }
  // Otherwise the definition is copied to the peer, which takes up to half a minute.
  for (const node of hosts.lab.nodes) await guest.define(node);
  await hosts.shell('n1', 'virsh start web0');
  // The trailing newline imitates a password manager.
  await hosts.write('n1', '/root/bmc', `${PASSWORD}\n`, 0o600);
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(typed.join('\n'), await hosts?.lastOutput());
});
afterAll(async () => hosts?.lab.destroy());

test.skipIf(packages === undefined)(
  'picket init creates a cluster and tests the fence device of each host',
  async () => {
    const { lab } = hosts;
    const bmcs = lab.nodes.map((node) => `${node}=${lab.bmcAddress(node)}`).join(' ');
    const output = await type(
      'n1',
      `picket init --node ${lab.address('n2', 'lan0')} --bmc ${bmcs} --bmc-user ${BMC_USER} --bmc-password-file /root/bmc --alert-mail admin@lab.test --yes`,
    );
    expect(output).toMatch(/^n2: wrote .*cluster\.xml; picket check found no problems$/m);
    expect(output).toMatch(/^bmc\/bmc-n1 +n2 +ok .*reports on; power control allowed/m);
    expect(output).toMatch(/^bmc\/bmc-n2 +n1 +ok .*reports on; power control allowed/m);
    expect(output).toMatch(/^ +picket guest add web0 /m);
    expect(output).toMatch(/^ +picket notify test /m);
    expect(output).not.toContain(PASSWORD);
    const listing = 'cd /etc/picket; stat -c "%a %U %n" *; sha256sum *';
    const files = await hosts.shell('n1', listing);
    expect(files).toMatch(/^600 root authkey\n600 root cluster\.xml\n/);
    expect(await hosts.shell('n2', listing)).toBe(files);
  },
);

test.skipIf(packages === undefined)(
  'a second run changes nothing, and restores files that a host has lost',
  async () => {
    await hosts.shell('n2', 'rm /etc/picket/cluster.xml');
    const listing = 'cd /etc/picket; stat -c "%Y %i" authkey cluster.xml';
    const before = await hosts.shell('n1', listing);
    const output = await run('n1', 'picket init');
    expect(output).toContain('n1: all files are already present');
    expect(output).toContain('n2: wrote /etc/picket/cluster.xml');
    expect(await hosts.shell('n1', listing)).toBe(before);
    // The second host can also join on its own initiative.
    await hosts.shell('n2', 'rm -r /etc/picket');
    expect(await run('n2', `picket init --node ${hosts.lab.address('n1', 'lan0')} --start`)).toContain(
      'n1 already has /etc/picket/cluster.xml, which will be copied to this host',
    );
    // The new cluster has a record of the fence test.
    await expect
      .poll(async () => (await hosts.status('n2')).nodes.map(({ fencing }) => fencing?.proven?.by))
      .toEqual(['test', 'test']);
  },
);

/** systemd reports the web server as started before it listens. */
const servedHostname = (): Promise<string> =>
  run('n2', `wget -qO- --retry-connrefused --waitretry=1 --tries=60 http://${ADDRESS}/hostname`);

const bothOn =
  (node: string) =>
  ({ services }: StatusDocument): boolean =>
    ['service:shop', 'vm:web0'].every((wanted) =>
      services.some(({ id, owner, state }) => id === wanted && owner === node && state === 'started'),
    );

test.skipIf(packages === undefined)(
  'a guest and a web server survive a host failure after at most ten commands',
  async () => {
    const { lab } = hosts;
    for (const node of lab.nodes) await type(node, 'systemctl enable --now picket');
    await hosts.statusWhen('n1', 'a view of both', ({ view }) => view?.members.length === 2);
    await type('n1', 'picket notify test');
    for (const node of lab.nodes)
      await expect
        .poll(async () => (await mailbox(hosts, node)).join(), { timeout: 60_000 })
        .toMatch(new RegExp(`Delivered-To: admin@lab.test.*TEST: alerts from ${node} reach you`, 's'));
    // Both hosts are idle, so the service starts on the first one.
    await type('n1', `picket service add web shop --address ${ADDRESS}/24 --yes`);
    // The hosts have accepted each other's SSH keys only for the first link, which is not the replication link.
    await type('n1', 'picket guest add web0 --yes');
    await hosts.statusWhen('n2', 'both on n1', bothOn('n1'));
    expect(await servedHostname()).toBe('n1');
    await lab.kill('n1');
    await hosts.statusWhen('n2', 'both on n2', bothOn('n2'), 120_000);
    expect((await lab.orders('n1')).map(({ order }) => order)).toContain('set power 0');
    expect(await servedHostname()).toBe('n2');
    await guest.ticks();
    expect(typed.length).toBeLessThanOrEqual(10);
  },
  300_000,
);
