/** Sets up two namespace hosts with systemd like the reference pair, except for its storage and guests. */
import { readFile, writeFile } from 'node:fs/promises';
import { BMC_USER } from '../bmc.ts';
import { type Lab, WITNESS } from '../lab.ts';
import { installLibvirt } from '../libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '../libvirt-units.ts';
import { PASSWORD } from '../picket.ts';
import { openSsh } from '../ssh.ts';
import type { SystemdHosts } from '../systemd-hosts.ts';
import { HOSTS } from './pair.ts';
import { hostLines, ipBatch, wireSwitch } from './wiring.ts';

export const prefixOf = (lab: Lab): Promise<string> => readFile(`${lab.directory}/prefix`, 'utf8');

/** Call this before the first boot. */
export async function wireHosts(lab: Lab): Promise<void> {
  const prefix = await prefixOf(lab);
  await wireSwitch(prefix, HOSTS);
  await installLibvirt(lab);
  for (const [index, host] of HOSTS.entries()) {
    // The network namespace outlives a power cut, so the interfaces need to be configured only once.
    await writeFile(`${lab.directory}/nodes/${host}/interfaces`, '');
    const cleared = ['eth0', 'eth1', 'eth2'].map((name) => `addr flush dev ${name} scope global`);
    await ipBatch(prefix + host, [...cleared, 'link set eth2 down', ...hostLines(index)]);
  }
}

export async function installLibvirtAndSsh(hosts: SystemdHosts): Promise<void> {
  for (const host of HOSTS)
    await hosts.shell(
      host,
      `sed -i /^migration_/d ${hosts.lab.directory}/nodes/${host}/libvirt/etc/qemu.conf`,
    );
  await installLibvirtUnits(hosts, await obtainLibvirtUnits());
  await openSsh(hosts);
  // `picket disk init` would exchange the host keys for the direct cable.
  const cable = HOSTS.map((host) => hosts.lab.address(host, 'lan1')).join(' ');
  for (const host of HOSTS) {
    await hosts.shell(
      host,
      `ssh-keyscan -t ed25519 ${cable} >>/root/.ssh/known_hosts; systemctl enable ssh; systemctl disable libvirt-guests`,
    );
  }
}

export async function initCluster({ lab, shell, write }: SystemdHosts): Promise<void> {
  const bmcs = HOSTS.map((host) => `${host}=${lab.bmcAddress(host)}`).join(' ');
  const witness = lab.nodes.includes(WITNESS) ? `--witness ${lab.address(WITNESS, 'lan0')}` : '';
  await write('n1', '/root/bmc', PASSWORD, 0o600);
  await shell(
    'n1',
    `picket init --node n2 --bmc ${bmcs} --bmc-user ${BMC_USER} --bmc-password-file /root/bmc ${witness} --start --yes`,
    { timeout: 150_000 },
  );
}
