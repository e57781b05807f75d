/** Runs Debian's Pacemaker and Corosync on two lab hosts with systemd. Each node is fenced through its BMC. */
import { BMC_USER } from './bmc.ts';
import type { Lab } from './lab.ts';
import { PASSWORD } from './picket.ts';
import type { SystemdHosts } from './systemd-hosts.ts';

export type Values = Readonly<Record<string, string>>;

export function corosyncConf(lab: Lab, totem: Values = {}): string {
  const timeouts = Object.entries(totem).map(([name, value]) => `  ${name}: ${value}`);
  const nodes = lab.nodes.map(
    (node, index) => `  node {
    ring0_addr: ${lab.address(node, 'lan0')}
    ring1_addr: ${lab.address(node, 'lan1')}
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
${timeouts.join('\n')}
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

export function pairs(id: string, values: Values): string {
  return Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join('');
}

export function monitor(id: string): string {
  return `<operations><op id="${id}-m" name="monitor" interval="60s"/></operations>`;
}

/** The parameters that each agent requires for the lab's BMCs. */
const AGENTS = { fence_ipmilan: { lanplus: '1', cipher: '3' }, fence_redfish: { ssl_insecure: '1' } };

export interface CibParts {
  readonly resources: string;
  readonly constraints: string;
  /** The default is fence_ipmilan. */
  readonly agent?: keyof typeof AGENTS;
  /** Settings that differ from the defaults. */
  readonly device?: Values;
  readonly properties?: Values;
  readonly operations?: Values;
}

/** The initial configuration on both nodes, with one fence device per node. */
export function cibOf(lab: Lab, setup: CibParts): string {
  const { agent = 'fence_ipmilan' } = setup;
  const devices = lab.nodes.map((node) => {
    const values = {
      ip: lab.bmcAddress(node),
      username: BMC_USER,
      password: PASSWORD,
      ...AGENTS[agent],
      pcmk_host_list: node,
      ...setup.device,
    };
    return `<primitive id="f-${node}" class="stonith" type="${agent}"><instance_attributes id="f-${node}-a">${pairs(`f-${node}`, values)}</instance_attributes>${monitor(`f-${node}`)}</primitive>`;
  });
  const bans = lab.nodes.map(
    (node) => `<rsc_location id="l-${node}" rsc="f-${node}" node="${node}" score="-INFINITY"/>`,
  );
  const nodes = lab.nodes.map((node, index) => `<node id="${index + 1}" uname="${node}"/>`);
  const properties = {
    // All lab hosts share one load average, for which Pacemaker would throttle its actions.
    'load-threshold': '10000%',
    // Only the first boot waits for this.
    'dc-deadtime': '3s',
    ...setup.properties,
  };
  return `<cib validate-with="pacemaker-3.9" admin_epoch="1" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="o">${pairs('o', properties)}</cluster_property_set></crm_config>
<nodes>${nodes.join('')}</nodes>
<resources>${devices.join('')}${setup.resources}</resources>
<constraints>${bans.join('')}${setup.constraints}</constraints>
<op_defaults><meta_attributes id="od">${pairs('od', setup.operations ?? {})}</meta_attributes></op_defaults>
</configuration><status/></cib>`;
}

/** Resolves when the daemons have started, which is before the resources have. */
export async function startPacemaker(
  hosts: SystemdHosts,
  resources: string,
  constraints: string,
): Promise<void> {
  const { lab } = hosts;
  const cib = cibOf(lab, { resources, constraints, device: { power_wait: '0' } });
  await Promise.all(
    lab.nodes.map(async (node) => {
      await hosts.shell(
        node,
        'install -d -o hacluster -g haclient -m 750 /var/lib/pacemaker/{,cib,pengine} /var/log/pacemaker; mkdir -p /etc/corosync /var/log/corosync',
      );
      await hosts.write(node, '/etc/corosync/corosync.conf', `${corosyncConf(lab)}\n`);
      await hosts.write(node, '/etc/corosync/authkey', 'k'.repeat(256), 0o400);
      await hosts.write(node, '/var/lib/pacemaker/cib/cib.xml', cib, 0o600);
      await hosts.shell(
        node,
        'chown hacluster:haclient /var/lib/pacemaker/cib/cib.xml; systemctl start pacemaker',
      );
    }),
  );
}
