/** Runs Debian's Postfix inside a host from systemd-hosts.ts. It listens on no port, and delivers only to a directory. */
import { cp, readdir, readFile } from 'node:fs/promises';
import { cached } from '#test/vm/image/cache.ts';
import { must } from './run.ts';
import type { SystemdHosts } from './systemd-hosts.ts';

const MAILBOX = '/var/mail/lab';

/** Resolves with a directory that contains the package. Installing it on this machine would start a mail server. */
export function obtainPostfix(): Promise<string> {
  return cached('postfix', ['postfix'], async (directory) => {
    await must(['apt-get', 'download', 'postfix'], { cwd: directory, timeout: 120_000 });
  });
}

/** Every address of the domain lab.test has the same mailbox. */
export async function startPostfix(
  { lab, shell }: SystemdHosts,
  node: string,
  packages: string,
): Promise<void> {
  const directory = `${lab.shared}/postfix-${node}`;
  await cp(packages, directory, { recursive: true });
  await shell(
    node,
    `dpkg-deb --fsys-tarfile ${directory}/*.deb | tar -x --keep-directory-symlink -C /
     getent passwd postfix || useradd --system --user-group postfix
     groupadd --system --force postdrop
     chgrp postdrop /usr/sbin/postdrop /usr/sbin/postqueue; chmod 2555 /usr/sbin/postdrop /usr/sbin/postqueue
     install -d -o postfix /var/lib/postfix; install -d -o nobody ${MAILBOX}
     cp /usr/share/postfix/master.cf.dist /etc/postfix/master.cf
     printf '%s\\n' compatibility_level=3.6 myhostname=${node}.lab.test mydestination= alias_maps= \\
       master_service_disable=inet inet_protocols=ipv4 default_transport=error relay_transport=error \\
       virtual_mailbox_domains=lab.test virtual_mailbox_base=${MAILBOX} virtual_mailbox_maps=static:inbox/ \\
       virtual_uid_maps=static:65534 virtual_gid_maps=static:65534 >/etc/postfix/main.cf
     postconf -F '*/*/chroot=n'
     # Postfix waits until a new main.cf is two seconds old.
     touch -d '1 minute ago' /etc/postfix/main.cf /etc/postfix/master.cf
     systemd-run --unit lab-postfix -p Type=forking /usr/sbin/postfix start`,
    { timeout: 60_000 },
  );
}

/** The messages that Postfix has delivered on the host. */
export async function mailbox({ lab }: SystemdHosts, node: string): Promise<readonly string[]> {
  const directory = await lab.inside(node, `${MAILBOX}/inbox/new`);
  const names = await readdir(directory).catch(() => []);
  return Promise.all(names.toSorted().map((name) => readFile(`${directory}/${name}`, 'utf8')));
}
