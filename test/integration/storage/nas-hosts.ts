/** The hosts of the reference pair, with a shared directory in place of their disks. */

import { readFile, writeFile } from 'node:fs/promises';
import { assembleGuest, domainXml, guestDisk } from '#test/lab/guest/guest.ts';
import { addDisk } from '#test/lab/libvirt.ts';
import { installLibvirtAndSsh, wireHosts } from '#test/lab/pair/namespace-hosts.ts';
import { createSystemdHosts, type SystemdHosts } from '#test/lab/systemd-hosts.ts';

export const NAS = '/srv/nas';
export const WITH_LOCKS = '--multithreaded --enable-lock-forwarding';

/** Each host has its own FUSE mount, whose type Picket treats as shared. */
export function mountLines({ lab }: SystemdHosts, options = WITH_LOCKS, source = 'nas', path = NAS): string {
  return `mkdir -p ${lab.shared}/${source} ${path}; [ -e /dev/fuse ] || mknod /dev/fuse c 10 229
    systemd-run --quiet bindfs -f ${options} -o subtype=glusterfs,attr_timeout=0,entry_timeout=0 ${lab.shared}/${source} ${path}
    until mountpoint -q ${path}; do sleep 0.1; done`;
}

/** The counting guest's image is tick.raw in the lab's shared directory. */
export async function createNasHosts(): Promise<SystemdHosts> {
  const hosts = await createSystemdHosts(async (lab) => {
    await wireHosts(lab);
    // The hosts' boot script requires a disk.
    await addDisk(lab, 'unused', Buffer.alloc(0), 1 << 20);
    await writeFile(
      `${lab.shared}/tick.raw`,
      guestDisk(await readFile(await assembleGuest(lab.directory)), {}),
    );
  });
  await installLibvirtAndSsh(hosts);
  for (const node of hosts.lab.nodes) await hosts.shell(node, `mkdir -p /var/lib/libvirt/images ${NAS}`);
  return hosts;
}

/** bindfs forwards locks without their owners, so a guest could not migrate on a mount with locks. */
export async function mountAtBoot({ lab, shell, write }: SystemdHosts): Promise<void> {
  const unit = `[Unit]
Before=picket.service libvirtd.service
[Service]
ExecStartPre=-mknod /dev/fuse c 10 229
ExecStart=bindfs -f --multithreaded -o subtype=glusterfs,attr_timeout=0,entry_timeout=0 ${lab.shared}/nas ${NAS}
ExecStartPost=sh -c 'until mountpoint -q ${NAS}; do sleep 0.1; done'
[Install]
WantedBy=multi-user.target
`;
  for (const node of lab.nodes) {
    await write(node, '/etc/systemd/system/nas.service', unit);
    await shell(node, `mkdir -p ${lab.shared}/nas; systemctl enable --now nas`);
  }
}

/** Imports a guest whose console is NAME.console in the lab's shared directory. */
export async function importGuest(
  { lab: { shared }, shell }: SystemdHosts,
  name: string,
  image = `${shared}/tick.raw`,
): Promise<void> {
  const files = { disk: `${shared}/${name}.raw`, console: `${shared}/${name}.console`, isFile: true };
  await writeFile(files.console, '');
  await writeFile(`${shared}/${name}.xml`, domainXml(name, files, {}));
  await shell(
    'n1',
    `cp ${image} ${files.disk}; virsh define ${shared}/${name}.xml; picket guest import ${name} --yes; rm ${files.disk}`,
    { timeout: 600_000 },
  );
}
