/**
 * Installs Debian's libvirt packages on the hosts from systemd-hosts.ts, including the units that handle guests when a host
 * shuts down.
 */
import { cp } from 'node:fs/promises';
import { cached } from '#test/vm/image/cache.ts';
import { must } from './run.ts';
import type { SystemdHosts } from './systemd-hosts.ts';

/** The units, and machined, which keeps each guest in a scope. This machine has only libvirt's programs. */
const PACKAGES = ['libvirt-daemon-system', 'systemd-container'];

/** Resolves with a directory that contains the packages. Rejects if apt-get cannot download them. */
export function obtainLibvirtUnits(): Promise<string> {
  return cached('libvirt-units', PACKAGES, async (directory) => {
    await must(['apt-get', 'download', ...PACKAGES], { cwd: directory, timeout: 120_000 });
  });
}

/**
 * libvirt puts guests into scopes only if cgroup2 has a controller. On a machine that uses cgroup v1, a file that names a
 * controller is sufficient.
 */
const CONTROLLERS = '/sys/fs/cgroup/cgroup.controllers';
const DROP_IN = `[Service]
ExecStartPre=/bin/sh -c 'grep -q . ${CONTROLLERS} || { echo cpu >/run/controllers; mount --bind /run/controllers ${CONTROLLERS}; }'
`;

/** Installs the units and Picket's hook on all hosts, with the settings that `installLibvirt` wrote before the boot. */
export async function installLibvirtUnits(
  { lab, shell, write }: SystemdHosts,
  packages: string,
): Promise<void> {
  await cp(packages, `${lab.shared}/packages`, { recursive: true });
  await Promise.all(
    lab.nodes.map(async (node) => {
      await shell(
        node,
        `for package in ${lab.shared}/packages/*.deb; do dpkg-deb --fsys-tarfile $package | tar -x --keep-directory-symlink -C /; done
         getent passwd libvirt-qemu || useradd --system --user-group libvirt-qemu
         cp -r ${lab.directory}/nodes/${node}/libvirt/etc/. /etc/libvirt
         install -D -m 0755 /usr/lib/picket/packaging/libvirt/picket /etc/libvirt/hooks/qemu.d/picket
         mkdir /etc/systemd/system/libvirtd.service.d`,
      );
      await write(node, '/etc/systemd/system/libvirtd.service.d/lab.conf', DROP_IN);
      // These are the units that Debian enables, plus the socket for migrations.
      await shell(
        node,
        `systemctl enable libvirtd libvirt-guests libvirtd-tcp.socket
         systemctl start libvirtd-tcp.socket libvirtd`,
        { timeout: 60_000 },
      );
    }),
  );
}
