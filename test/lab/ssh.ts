/** Sets up SSH access for root between the hosts, with a key for root and known host keys. */
import { mkdir } from 'node:fs/promises';
import { must } from './run.ts';
import type { SystemdHosts } from './systemd-hosts.ts';

/**
 * The hosts must be running. Requires openssh-server and openssh-client. The default key exchange would cost 0.1 s of CPU time
 * per connection.
 */
export async function openSsh({ lab, shell }: SystemdHosts): Promise<void> {
  const directory = `${lab.directory}/keys`;
  await mkdir(directory);
  for (const key of ['host', 'root'])
    await must(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', `${directory}/${key}`]);
  const known = lab.nodes.map(
    (node) => `${node},${lab.address(node, 'lan0')} $(cut -d' ' -f1,2 ${directory}/host.pub)`,
  );
  await Promise.all(
    lab.nodes.map((node) =>
      shell(
        node,
        `rm -rf /root/.ssh /etc/ssh/ssh_host_*; install -d -m 700 /root/.ssh
         install -m 600 ${directory}/host /etc/ssh/ssh_host_ed25519_key
         install -m 600 ${directory}/root /root/.ssh/id_ed25519
         cp ${directory}/root.pub /root/.ssh/id_ed25519.pub
         cp ${directory}/root.pub /root/.ssh/authorized_keys
         printf '%s\\n' ${known.map((line) => `"${line}"`).join(' ')} >/root/.ssh/known_hosts
         printf 'UsePAM no\\nUseDNS no\\nKexAlgorithms curve25519-sha256\\n' >/etc/ssh/sshd_config.d/lab.conf; systemctl start ssh`,
      ),
    ),
  );
}
