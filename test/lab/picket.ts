/** Sets up Picket on lab hosts: the cluster key, a cluster.xml with the lab's addresses and BMCs, and the daemon. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { clusterXml, type GeneratedMethod, type Timing } from '#src/apps/cli/demo/cluster-xml.ts';
import { generateKey } from '#src/config/new-key.ts';
import { createRandom } from '#src/host/random.ts';
import { AS_UNIT } from './as-unit.ts';
import { BMC_USER } from './bmc.ts';
import { PICKET_HOME } from './install.ts';
import type { Lab } from './lab.ts';

export const ROOT = join(import.meta.dirname, '../..');
/** The path on the node, for `Lab.inside`. */
export const SOCKET = '/run/picket/control.sock';
/** The BMC password. */
export const PASSWORD = 's3cret';

/** On a loaded machine any process can stall for 4 s, which must not cause a fence. */
export const DEADTIME = '5s';
/** For tests in which no host dies, where a long deadtime costs no time. */
export const LONG_DEADTIME = '15s';

export interface LabCluster {
  readonly name: string;
  readonly version?: number;
  readonly timing: Partial<Timing> & { readonly fast_failover?: 'yes' | 'no' };
  /** The element <rm>. */
  readonly rm: string;
  /** Wrong passwords to write instead of the correct one, by node. */
  readonly passwords?: Readonly<Record<string, string>>;
  /** Attributes of every fence device besides those that reach the BMC. */
  readonly fence?: Readonly<Record<string, string>>;
  /** Replaces the default of one method that uses the node's BMC. */
  readonly methods?: (node: string) => readonly GeneratedMethod[];
  /** The element <fence_daemon>. */
  readonly fenceDaemon?: string;
  /** The address of a ping target. */
  readonly ping?: string;
  /** The path on the nodes. The default is the key that `writeKey` wrote. */
  readonly keyFile?: string;
}

/** Attributes of a fence device that reaches the BMC of that node. */
export function bmcFence(
  lab: Lab,
  node: string,
  more: Readonly<Record<string, string>> = {},
): Readonly<Record<string, string>> {
  const { agent = 'fence_ipmilan' } = more;
  const login = { agent, ip: lab.bmcAddress(node), username: BMC_USER, password: PASSWORD };
  if (agent === 'fence_redfish_builtin') return { ...login, ssl_fingerprint: lab.fingerprint(node), ...more };
  return {
    ...login,
    lanplus: '1',
    cipher: '3',
    // This matches the default of the built-in agent.
    ...(agent === 'fence_ipmi' ? {} : { power_wait: '0' }),
    ...more,
  };
}

/** Call this once per lab, before writing the first cluster.xml. */
export async function writeKey(lab: Lab): Promise<void> {
  await writeFile(keyFile(lab), generateKey(createRandom()), { mode: 0o600 });
}

/** One file for all nodes; a daemon reads it at its next start or reload. */
export async function writeCluster(lab: Lab, cluster: LabCluster): Promise<void> {
  await writeFile(clusterFile(lab), clusterText(lab, cluster));
}

/** The cluster.xml that `writeCluster` writes. */
export function clusterText(lab: Lab, cluster: LabCluster): string {
  const { name, version = 1, timing, rm, passwords = {}, fence = {}, methods } = cluster;
  const ping = cluster.ping === undefined ? '' : `<ping address="${cluster.ping}"/>`;
  return clusterXml({
    name,
    version,
    keyFile: cluster.keyFile ?? keyFile(lab),
    port: 694,
    timing: { fast_failover: 'no', ...timing },
    fenceDaemon: cluster.fenceDaemon ?? '<fence_daemon fence_loop_limit="0"/>',
    rm,
    nodes: lab.nodes.map((node) => ({
      name: node,
      ips: [lab.address(node, 'lan0'), lab.address(node, 'lan1')],
      fence: methods?.(node) ?? bmcFence(lab, node, { password: passwords[node] ?? PASSWORD, ...fence }),
    })),
  }).replace('</heartbeat>', `${ping}$&`);
}

/** The element of a failover domain that prefers the nodes in this order. */
export function failoverDomain(name: string, nodes: readonly string[]): string {
  const members = nodes.map((node, index) => `<failoverdomainnode name="${node}" priority="${index + 1}"/>`);
  return `<failoverdomain name="${name}" ordered="1">${members.join('')}</failoverdomain>`;
}

/** The command that runs the daemon of that node, for the shell. `home`: the installation; `config`: a cluster.xml of its own. */
export function picketd(lab: Lab, node: string, home = PICKET_HOME, config = clusterFile(lab)): string {
  return `${AS_UNIT.join(' ')} ${home}/bin/picketd --config ${config} --node ${node} --state ${lab.disk(node)} --run /run/picket --boot-id-file ${lab.bootIdFile(node)} --dmi ${dmiDirectory(lab, node)}`;
}

/**
 * Restarts the command whenever it exits, like Restart=always in systemd, unless /run/held exists. Its PID is in
 * /run/picketd.pid.
 */
export function supervised(command: string): string {
  return `while :; do
  while [ -e /run/held ]; do sleep 0.05; done
  ${command} &
  echo $! >/run/picketd.pid
  wait $!
  echo "supervisor: picketd ended with $?"
  sleep 0.1
done
`;
}

/** The end of each node's output, for failure messages. */
export async function lastOutput(lab: Lab, each = 8_000): Promise<string> {
  const output = lab.nodes.map(async (node) => `--- ${node}\n${(await lab.output(node)).slice(-each)}`);
  return (await Promise.all(output)).join('\n');
}

/** The node's DMI data, which is empty unless a test writes it. */
export const dmiDirectory = (lab: Lab, node: string): string => `${lab.disk(node)}/dmi`;

const keyFile = (lab: Lab): string => `${lab.shared}/authkey`;
/** The file that all nodes share. */
export const clusterFile = (lab: Lab): string => `${lab.shared}/cluster.xml`;
