/**
 * Sets up SSH with keys for root, and TLS certificates, so that the lab's libvirts connect as on real hosts. The machine's own
 * /root is not touched. Additionally requires openssh-server, openssh-client and openssl.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import type { Lab } from './lab.ts';
import type { LibvirtHosts } from './libvirt.ts';
import { must } from './run.ts';

/** For `migration_uri`: where each node has its certificates. */
export const TLS_URI = 'qemu+tls://%s/system?pkipath=/run/pki';

/** Root's SSH setup: nothing, known host keys, also an authorized key on the other hosts, or outdated host keys. */
export type Trust = 'none' | 'hosts' | 'all' | 'changed';

export interface Transports {
  trust(trust: Trust): Promise<void>;
}

/** Starts an sshd on each node, and its libvirtd again with TLS. Before any guest runs. */
export async function openTransports(lab: Lab, hosts: LibvirtHosts): Promise<Transports> {
  const directory = `${lab.directory}/keys`;
  await mkdir(directory);
  for (const key of ['host', 'root'])
    await must(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', `${directory}/${key}`]);
  await writeFile(`${directory}/sshd_config`, SSHD);
  await certify(lab, directory);
  const onNode = async (node: string, script: string): Promise<void> => {
    const { code, stderr } = await lab.exec(node, ['bash', '-ec', script]);
    if (code !== 0) throw new Error(`${node}: ${stderr}`);
  };
  for (const node of lab.nodes) {
    await onNode(
      node,
      `mount -t tmpfs -o mode=700 tmpfs /root; mkdir -m 700 /root/.ssh; mkdir -p /run/sshd /run/pki /run/ssh
       install -m 600 ${directory}/{host,sshd_config} /run/ssh; install -m 600 ${directory}/root /root/.ssh/id_ed25519
       cp ${directory}/${node}.crt /run/pki/clientcert.pem; cp ${directory}/node.key /run/pki/clientkey.pem
       cp ${directory}/ca.crt /run/pki/cacert.pem; /usr/sbin/sshd -f /run/ssh/sshd_config
       sed -i 's/^listen_tls = 0/listen_tls = 1/' /etc/libvirt/libvirtd.conf
       printf '%s\\n' 'ca_file = "/run/pki/cacert.pem"' 'cert_file = "/run/pki/clientcert.pem"' \\
         'key_file = "/run/pki/clientkey.pem"' >>/etc/libvirt/libvirtd.conf`,
    );
    await hosts.signalLibvirtd(node, 'KILL');
    await hosts.startLibvirtd(node);
    await hosts.ready(node);
  }
  return {
    async trust(trust) {
      const known = lab.nodes.map(
        (node) =>
          `${lab.address(node, 'lan0')},${node} $(cut -d' ' -f1,2 ${directory}/${trust === 'changed' ? 'root' : 'host'}.pub)`,
      );
      for (const node of lab.nodes)
        await onNode(
          node,
          `${trust === 'none' ? 'rm -f /root/.ssh/known_hosts' : `printf '%s\\n' ${known.map((line) => `"${line}"`).join(' ')} >/root/.ssh/known_hosts`}
           ${trust === 'all' || trust === 'changed' ? `cp ${directory}/root.pub` : 'rm -f'} /run/ssh/authorized`,
        );
    },
  };
}

const SSHD = `HostKey /run/ssh/host
AuthorizedKeysFile /run/ssh/authorized
PasswordAuthentication no
KbdInteractiveAuthentication no
PermitRootLogin prohibit-password
StrictModes no
UsePAM no
UseDNS no
KexAlgorithms curve25519-sha256
PidFile none
`;

/** One key for all nodes; a certificate for each, with its name and address. */
async function certify(lab: Lab, directory: string): Promise<void> {
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
  const ca = [
    '-keyout',
    `${directory}/ca.key`,
    '-out',
    `${directory}/ca.crt`,
    '-subj',
    '/CN=lab',
    '-days',
    '2',
  ];
  await must(['openssl', 'req', '-x509', ...key, ...ca]);
  await must([
    'openssl',
    'genpkey',
    '-algorithm',
    'EC',
    '-pkeyopt',
    'ec_paramgen_curve:prime256v1',
    '-out',
    `${directory}/node.key`,
  ]);
  for (const node of lab.nodes) {
    const names = `subjectAltName=DNS:${node},IP:${lab.address(node, 'lan0')}`;
    const signed = [
      '-CA',
      `${directory}/ca.crt`,
      '-CAkey',
      `${directory}/ca.key`,
      '-days',
      '2',
      '-addext',
      names,
    ];
    const out = ['-key', `${directory}/node.key`, '-subj', `/CN=${node}`, '-out', `${directory}/${node}.crt`];
    await must([
      'openssl',
      'req',
      '-x509',
      ...signed,
      ...out,
      '-addext',
      'basicConstraints=critical,CA:FALSE',
    ]);
  }
}
