/** Pacemaker on Corosync, tuned with a 1000 ms token, no waits in the fence agent, and no action throttling. */
import { readFile } from 'node:fs/promises';
import { BMC_USER } from '#test/lab/bmc.ts';
import type { Lab } from '#test/lab/lab.ts';
import { file, privateDirectory } from './hosts.ts';
import type { Peer } from './peer.ts';

const TOKEN_MS = 1_000;
const ACTIONS_AT_A_TIME = 8;

interface Tuning {
  /** How long Corosync waits for consensus after losing the token. */
  readonly consensusMs: number;
  readonly action: 'reboot' | 'off';
}

function corosyncConf(lab: Lab, { consensusMs }: Tuning): string {
  const nodes = lab.nodes.map(
    (node, index) => `  node {
    ring0_addr: ${lab.address(node, 'lan0')}
    name: ${node}
    nodeid: ${index + 1}
  }`,
  );
  return `totem {
  version: 2
  cluster_name: peer
  transport: knet
  crypto_cipher: aes256
  crypto_hash: sha256
  token: ${TOKEN_MS}
  consensus: ${consensusMs}
}
nodelist {
${nodes.join('\n')}
}
quorum {
  provider: corosync_votequorum
  two_node: 1
}
logging {
  to_logfile: yes
  logfile: /var/log/corosync/corosync.log
  to_syslog: no
}`;
}

/** The initial configuration on both nodes, with one fence device per node and the resources. */
function cib(lab: Lab, { action }: Tuning, services: number): string {
  const devices = lab.nodes.map((node) => {
    const values = {
      ip: lab.bmcAddress(node),
      username: BMC_USER,
      password: 's3cret',
      lanplus: '1',
      cipher: '3',
      power_wait: '0',
      pcmk_host_list: node,
    };
    return `<primitive id="f-${node}" class="stonith" type="fence_ipmilan"><instance_attributes id="f-${node}-a">${pairs(`f-${node}`, values)}</instance_attributes></primitive>`;
  });
  const bans = lab.nodes.map(
    (node) => `<rsc_location id="l-${node}" rsc="f-${node}" node="${node}" score="-INFINITY"/>`,
  );
  const nodes = lab.nodes.map((node, index) => `<node id="${index + 1}" uname="${node}"/>`);
  const names = Array.from({ length: services }, (_, index) => `r${index}`);
  const resources = names.map(
    (name) =>
      `<primitive id="${name}" class="ocf" provider="picket" type="Stamp"><operations><op id="${name}-m" name="monitor" interval="60s"/></operations></primitive>`,
  );
  // This score starts all resources on one node, but is too low to move them back.
  const together = '<rsc_location id="l-all" rsc-pattern="^r" node="n2" score="1"/>';
  const properties = {
    'stonith-enabled': 'true',
    'stonith-action': action,
    // The same limit as Picket's. Pacemaker's default is two actions per CPU, and fewer on a loaded host.
    'node-action-limit': String(ACTIONS_AT_A_TIME),
    'load-threshold': '10000%',
    // Only the first boot waits for this.
    'dc-deadtime': '3s',
  };
  return `<cib validate-with="pacemaker-3.9" admin_epoch="1" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="o">${pairs('o', properties)}</cluster_property_set></crm_config>
<nodes>${nodes.join('')}</nodes>
<resources>${[...devices, ...resources].join('')}</resources>
<constraints>${bans.join('')}${together}</constraints>
<rsc_defaults><meta_attributes id="rd">${pairs('rd', { 'resource-stickiness': '100' })}</meta_attributes></rsc_defaults>
<op_defaults><meta_attributes id="od">${pairs('od', { 'record-pending': 'false' })}</meta_attributes></op_defaults>
</configuration><status/></cib>`;
}

function pairs(id: string, values: Readonly<Record<string, string>>): string {
  return Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join('');
}

function tuned(name: string, tuning: Tuning): Peer {
  return {
    name,
    settings: `token ${TOKEN_MS} ms, consensus ${tuning.consensusMs} ms, fence_ipmilan with power_wait=0, stonith-action=${tuning.action}, ${ACTIONS_AT_A_TIME} actions at a time`,
    needs: ['/usr/sbin/corosync', '/usr/sbin/pacemakerd', '/usr/sbin/crm_mon', '/usr/sbin/fence_ipmilan'],
    boot: (lab, _node, services) =>
      [
        privateDirectory('/etc/corosync'),
        privateDirectory('/var/lib/corosync'),
        privateDirectory('/var/lib/pacemaker', 'hacluster:haclient', '750'),
        privateDirectory('/var/log/corosync'),
        privateDirectory('/var/log/pacemaker', 'hacluster:haclient', '770'),
        file('/etc/corosync/corosync.conf', corosyncConf(lab, tuning)),
        file('/etc/corosync/authkey', 'k'.repeat(256), '400'),
        'mkdir -p /var/lib/pacemaker/cib && chown hacluster:haclient /var/lib/pacemaker/cib && chmod 750 /var/lib/pacemaker/cib',
        file('/var/lib/pacemaker/cib/cib.xml', cib(lab, tuning, services), '600'),
        'chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml',
        'corosync -f &',
        'for _ in $(seq 1000); do corosync-cfgtool -s >/dev/null 2>&1 && break; sleep 0.02; done',
        'exec pacemakerd',
      ].join('\n'),
    steady,
    confirmed,
  };
}

/** Uses the consensus timeout that Corosync derives from the token. */
export const pacemaker: Peer = tuned('pacemaker', { consensusMs: 1.2 * TOKEN_MS, action: 'reboot' });
/** Per corosync.conf(5), any consensus above `join` (50 ms) is safe for two nodes. `off` does not wait for power-on. */
export const quickPacemaker: Peer = tuned('pacemaker-quick', { consensusMs: 100, action: 'off' });

async function steady(lab: Lab, node: string): Promise<boolean> {
  const script = `crm_mon -1 --exclude=all --include=nodes | grep -q 'Online: . n1 n2 ' && crmadmin -S $(crmadmin -q -D | sed 's/.* //')`;
  const { stdout } = await lab.exec(node, ['sh', '-c', script], { timeout: 15_000 });
  return stdout.includes('S_IDLE');
}

/** Uses the controller's log line, which comes after the fencer's, so the choice favors Pacemaker. */
async function confirmed(lab: Lab, node: string): Promise<number> {
  const log = await readFile(await lab.inside(node, '/var/log/pacemaker/pacemaker.log'), 'utf8');
  const line = log.split('\n').findLast((one) => /Peer \S+ was terminated/.test(one));
  const [, day, time] = /^(\w+ +\d+) ([\d:]+\.\d+)/.exec(line ?? '') ?? [];
  if (time === undefined)
    throw new Error(`the log of ${node} has no fence with a millisecond timestamp: ${line}`);
  return Date.parse(`${day} ${new Date().getFullYear()} ${time}`);
}
