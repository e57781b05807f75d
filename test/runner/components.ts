/** The real programs that the integration tests and the lab run against. */
import { errorMessage } from '#src/base/ports.ts';
import { obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { obtainPostfix } from '#test/lab/postfix.ts';
import { obtainPrometheus } from '#test/monitoring/prometheus.ts';
import { installPackages } from './packages.ts';

/** Real BMCs, fence agents and resource agents, and the network tools that the laboratory is built with. */
const PACKAGES = [
  ...['openipmi', 'ipmitool', 'python3-pyghmi', 'fence-agents', 'resource-agents'],
  // Programs that other agents call (gnutls-cli, snmpget, ssh), and the matching servers.
  ...['gnutls-bin', 'openssl', 'snmp', 'snmpd', 'openssh-client', 'openssh-server'],
  ...[
    'iproute2',
    'iputils-ping',
    'iputils-arping',
    'ndisc6',
    'nftables',
    'procps',
    'bindfs',
    'libxml2-utils',
    'systemd',
  ],
  // A UPS monitor for the lab's hosts. It stays inactive on this machine, where nut.conf has MODE=none.
  ...['nut-server', 'nut-client'],
  // Hosts with guests. libvirt-daemon-system is omitted because it would start services on this machine.
  ...['libvirt-daemon', 'libvirt-daemon-driver-qemu', 'libvirt-clients', 'qemu-system-x86', 'binutils'],
  // Guests with snapshots, a TPM and UEFI, and `picket guest create`.
  ...['qemu-utils', 'fdisk', 'swtpm', 'swtpm-tools', 'ovmf', 'virtinst'],
  // Backups.
  ...['restic', 'libnbd-bin'],
  // Programs that the real resource agents call.
  ...['e2fsprogs', 'kmod', 'udev', 'psmisc', 'apache2-bin', 'wget', 'nfs-kernel-server'],
  // The cluster that Picket takes over from.
  ...['pacemaker', 'pacemaker-cli-utils', 'corosync'],
  // Tools for building packages, and for testing man pages and completion.
  ...['git', 'rpm', 'groff-base', 'bash-completion', 'fish', 'zsh'],
];

/** Installs or downloads whatever is missing. Does nothing without root, and throws if a download fails. */
export async function obtainComponents(): Promise<void> {
  if (!installPackages(PACKAGES) || process.getuid?.() !== 0) return;
  await obtainPrometheus();
  await obtainLibvirtUnits();
  await obtainPostfix();
}

if (import.meta.main) {
  await obtainComponents().catch((error: unknown) => {
    console.log(errorMessage(error));
    process.exitCode = 1;
  });
}
