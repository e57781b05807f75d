/** Configures Picket on the virtual hosts, and queries their daemons. */

import type { StatusDocument } from '#src/api/types/status.ts';
import { clusterXml } from '#src/apps/cli/demo/cluster-xml.ts';
import { generateKey } from '#src/config/new-key.ts';
import { createRandom } from '#src/host/random.ts';
import { BMC_USER } from '#test/lab/bmc.ts';
import { getStatus } from '#test/lab/control.ts';
import { bmcAddress, nodeAddress } from '#test/lab/network.ts';
import { until } from '#test/lab/until.ts';
import { createVmLab, type VmLab } from './lab.ts';
import type { Hardware } from './machine.ts';

/** The BMC password. */
export const PASSWORD = 's3cret';
/** The emulated CPUs share two real ones, so an operation that normally takes a second can take a minute. */
export const WAIT_MS = 900_000;
/** Each query costs an emulated host up to half a second of CPU time. */
export const POLL_MS = 2_000;
const NODES = ['n1', 'n2'];
/** Timeouts for the fence agents, which are just as slow. */
const OWN_SETTINGS = {
  fence_ipmilan: { power_wait: '0', power_timeout: '120', shell_timeout: '60', login_timeout: '60' },
  fence_ipmi: { ipmitool_timeout: '10' },
};
const LATER = 'picket.conf/cluster.later';

export interface VmCluster extends Hardware {
  /** The <rm> element. A host that must win a fence race needs the higher fencing priority. */
  readonly rm: string;
  /** An emulated host may stall for seconds, and must not be fenced for that. Default 20 s. */
  readonly deadtime?: string;
  /** How long a host waits for a peer whose daemon restarts. Picket's default is too short here. */
  readonly restartHold?: string;
  /** Whether evidence from the BMC may shorten the deadtime. */
  readonly fastFailover?: boolean;
  /** How long a host waits for its peer after a power outage. Default 1200 s. */
  readonly initdead?: string;
  /** Additional elements, such as <watchdog>. */
  readonly more?: string;
  /** Files of each host besides the configuration, by path below /disk. */
  readonly files?: Readonly<Record<string, string>>;
  /** fence_ipmilan (the default) takes a minute to power off a host here, and the built-in fence_ipmi takes seconds. */
  readonly agent?: 'fence_ipmilan' | 'fence_ipmi';
  /** Picket starts only after `startPicket`, so that a test can prepare the storage first. */
  readonly later?: boolean;
  /** Adds a third host, which stays off and is not in cluster.xml. */
  readonly witness?: boolean;
  /** Changes the generated cluster.xml. */
  readonly edit?: (xml: string) => string;
}

/** Creates two powered-off hosts that start Picket with this configuration at every boot. */
export async function createVmCluster({
  rm,
  deadtime = '20s',
  initdead = '1200s',
  restartHold,
  fastFailover = false,
  more = '',
  files = {},
  agent = 'fence_ipmilan',
  later = false,
  edit = (xml) => xml,
  ...hardware
}: VmCluster): Promise<VmLab> {
  const xml = clusterXml({
    name: 'vm',
    version: 1,
    keyFile: '/etc/picket/authkey',
    port: 694,
    timing: {
      keepalive: '2s',
      warntime: '8s',
      deadtime,
      initdead,
      ...(restartHold !== undefined && { restart_hold: restartHold }),
      ...(fastFailover && { fast_failover: 'yes' }),
    },
    // The delay must be longer than a fence takes here. The host with the higher fencing priority fences immediately,
    // while its peer reads the power state.
    fenceDaemon: `<fence_daemon fence_delay="${agent === 'fence_ipmi' ? 30 : 600}s"/>\n  ${more}`,
    rm,
    nodes: NODES.map((name, index) => ({
      name,
      ips: [nodeAddress('lan0', index), nodeAddress('lan1', index)],
      fence: {
        agent,
        ip: bmcAddress(index),
        username: BMC_USER,
        password: PASSWORD,
        lanplus: '1',
        cipher: '3',
        timeout: '180s',
        ...OWN_SETTINGS[agent],
      },
    })),
  });
  const key = generateKey(createRandom());
  return createVmLab({
    ...hardware,
    password: PASSWORD,
    files: () => ({
      [later ? LATER : 'picket.conf/cluster.xml']: edit(xml),
      'picket.conf/authkey': key,
      ...files,
    }),
  });
}

/** Starts Picket on a reachable host that was created with `later`. It then starts at every boot. */
export async function startPicket(lab: VmLab, node: string): Promise<void> {
  await lab.must(node, ['mv', `/disk/${LATER}`, '/etc/picket/cluster.xml']);
  await lab.must(node, ['systemctl', 'start', 'picket'], { timeout: WAIT_MS });
}

/** The status of a reachable host, or undefined if its daemon does not respond. */
export function statusOf(lab: VmLab, node: string): Promise<StatusDocument | undefined> {
  return getStatus(lab.socket(node)).catch(() => undefined);
}

/** Resolves as soon as the host's status matches. Rejects with the last status and the end of each console. */
export async function statusWhen(
  lab: VmLab,
  node: string,
  what: string,
  fits: (status: StatusDocument) => boolean,
  deadline = WAIT_MS,
): Promise<StatusDocument> {
  let last: StatusDocument | undefined;
  return until(
    `${what}, by ${node}`,
    async () => {
      last = await statusOf(lab, node);
      return last !== undefined && fits(last) ? last : undefined;
    },
    deadline,
    async () => `\n${JSON.stringify(last, null, 1)}\n${await lastConsoles(lab)}`,
    POLL_MS,
  );
}

/** The kernel logs this hundreds of times while a member of its lockspaces boots. */
export const DLM_RETRIES = /dlm: (connecting to|node [0-9]+: socket error)/;

/** The end of each console, for failure messages. It follows the last kernel panic, which a reboot would otherwise hide. */
export async function lastConsoles(lab: VmLab, each = 6_000): Promise<string> {
  const outputs = lab.nodes.map(async (node) => {
    const lines = (await lab.console(node)).split('\n').filter((line) => !DLM_RETRIES.test(line));
    const text = lines.join('\n');
    const beforePanic = text.slice(0, -each).match(/^.*Kernel panic/s)?.[0];
    const panic = beforePanic === undefined ? '' : `${beforePanic.slice(-each)}\n[...]\n`;
    return `--- ${node}\n${panic}${text.slice(-each)}`;
  });
  return (await Promise.all(outputs)).join('\n');
}

/** The owner of the service, if it is started. */
export function ownerOf(status: StatusDocument, service: string): string | undefined {
  const found = status.services.find(({ id }) => id === `service:${service}`);
  return found?.state === 'started' ? (found.owner ?? undefined) : undefined;
}

/** Powers both on and resolves with their boot ids when both can be reached. */
export async function boot(lab: VmLab): Promise<Readonly<Record<string, string>>> {
  await Promise.all(lab.nodes.map((node) => lab.powerOn(node)));
  const ids = await Promise.all(lab.nodes.map(async (node) => [node, await lab.reach(node)] as const));
  return Object.fromEntries(ids);
}

/** Resolves when each host has both in its view. */
export async function together(lab: VmLab): Promise<void> {
  for (const node of lab.nodes) {
    await statusWhen(lab, node, 'a view of both', ({ view }) => view?.members.length === lab.nodes.length);
  }
}

/**
 * Resolves with the host's new boot id once it has rejoined. A host that was reset may be fenced while it boots, and then
 * boots again.
 */
export async function rejoined(lab: VmLab, node: string, before: string | undefined): Promise<string> {
  let bootId = await lab.reach(node, before);
  await until(
    `a view on ${node}`,
    async () => {
      if ((await statusOf(lab, node))?.view?.members.length === lab.nodes.length) return true;
      const { stdout } = await lab.exec(node, ['cat', '/proc/sys/kernel/random/boot_id']);
      if (stdout.trim() !== bootId) bootId = await lab.reach(node);
      return undefined;
    },
    WAIT_MS,
    () => lastConsoles(lab),
    3_000,
  );
  await together(lab);
  return bootId;
}

/** Powers both on and resolves with their boot ids when both are members of one view. */
export async function bootTogether(lab: VmLab): Promise<Readonly<Record<string, string>>> {
  const ids = await boot(lab);
  await together(lab);
  return ids;
}
