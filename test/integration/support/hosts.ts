/** Two lab hosts with real daemons, a shared cluster.xml, and witnesses that log where each service runs. */
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { afterEach, beforeEach } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Events, followEvents, getStatus } from '#test/lab/control.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { createLab, type Lab, type LabOptions, labMissing } from '#test/lab/lab.ts';
import {
  DEADTIME,
  failoverDomain,
  type LabCluster,
  lastOutput,
  PASSWORD,
  picketd,
  SOCKET,
  writeCluster,
  writeKey,
} from '#test/lab/picket.ts';
import type { RunResult } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';

/** See LabCluster for the fencing options. */
export interface Configured
  extends Partial<Pick<LabCluster, 'passwords' | 'fence' | 'methods' | 'fenceDaemon' | 'timing'>> {
  /** A `<health>` that service web needs. */
  readonly health?: { readonly name: string; readonly xml: string };
  /** More services, after web and base. */
  readonly services?: string;
}

export interface Hosts {
  readonly lab: Lab;
  /** Writes the cluster.xml of both nodes. Omitted options have their initial values. */
  configure(version: number, how?: Configured): Promise<void>;
  /** Powers the node on and follows the events of this boot. */
  boot(node: string): Promise<Events>;
  status(node: string): Promise<StatusDocument>;
  /** The `picket` command line, for a shell on a node. */
  command(...args: readonly string[]): string;
  /** Runs `picket` on the node. */
  picket(node: string, ...args: readonly string[]): Promise<RunResult>;
  /** Resolves with the output of `picket status` on the node as soon as it matches. */
  statusShows(node: string, pattern: RegExp, within?: number): Promise<string>;
  /** The nodes that ran the service, one entry per change. `['n2', 'n1']` means first n2, then n1, and never both. */
  witnessed(service: string): Promise<readonly string[]>;
  /** Resolves when the service's witness has run on that node. */
  witnessedOn(node: string, service: string): Promise<void>;
  /** When the service first ran on the node at or after `since`, in ms since 1970. Undefined if it never did. */
  firstOn(node: string, service: string, since: number): Promise<number | undefined>;
  /** Resolves when the node's view contains both nodes. */
  together(node: string): Promise<void>;
  /** The daemons' logs, for failure messages. */
  logs(): Promise<string>;
  destroy(): Promise<void>;
}

/** The bundled CLI starts much faster than the sources, which matters when status must show a transient state. */
const PICKET = `${PICKET_HOME}/bin/picket`;

/** Logs the time and its host name twenty times a second. It uses only shell builtins, to keep the load low. */
const WITNESS = `#!/bin/bash
exec {nobody}<> <(:)
while :; do echo "$EPOCHREALTIME $HOSTNAME" >>"$1"; read -rt 0.05 -u $nobody; done
`;

/** web has a witness and a real OCF agent, and prefers n2. base has only a witness and a lower priority, and prefers n1. */
function rm(witness: string, shared: string, { health, services = '' }: Configured): string {
  return `  <rm auto_failback="off">
    <failoverdomains>
      ${failoverDomain('prefer-n2', ['n2', 'n1'])}
      ${failoverDomain('prefer-n1', ['n1', 'n2'])}
    </failoverdomains>${health === undefined ? '' : `\n    ${health.xml}`}
    <service name="web" domain="prefer-n2" priority="10"${health === undefined ? '' : ` needs="${health.name}"`}>
      <ocf name="dummy" provider="heartbeat" agent="Dummy">
        <process name="web" command="${witness} ${shared}/web.log"/>
      </ocf>
    </service>
    <service name="base" domain="prefer-n1" priority="1">
      <process name="base" command="${witness} ${shared}/base.log"/>
    </service>${services}
  </rm>`;
}

/** Call this once per test file. Each test gets its own hosts, whose logs are printed if it fails. */
export function freshHosts(bmcs: Pick<LabOptions, 'protocols'> = {}): { readonly hosts: Hosts } {
  let hosts: Hosts | undefined;
  beforeEach(async ({ skip }) => {
    const missing = await labMissing();
    skip(missing !== undefined, missing);
    hosts = await createHosts(bmcs);
  });
  afterEach(async ({ task }) => {
    // onTestFailed would be too late, because the logs are deleted with the lab.
    if (task.result?.state === 'fail') console.error(await hosts?.logs());
    await hosts?.destroy();
    hosts = undefined;
  });
  return {
    get hosts() {
      if (hosts === undefined) throw new Error('the hosts exist only within a test');
      return hosts;
    },
  };
}

/**
 * Builds the lab and writes a configuration with the correct passwords, without booting any node. `nodes` may add hosts
 * after n1 and n2, which are not members.
 */
export async function createHosts(options: LabOptions = {}): Promise<Hosts> {
  const lab = await createLab({ password: PASSWORD, ...options });
  const members = { ...lab, nodes: ['n1', 'n2'] };
  const witness = `${lab.shared}/witness`;
  const followed: Events[] = [];
  await writeKey(lab);
  await writeFile(witness, WITNESS);
  await chmod(witness, 0o755);
  for (const node of members.nodes)
    await lab.install(node, `echo $$ >/run/picketd.pid\nexec ${picketd(lab, node)}\n`);
  const entries = async (service: string): Promise<readonly { at: number; node: string }[]> => {
    const text = await readFile(`${lab.shared}/${service}.log`, 'utf8').catch(() => '');
    const lines = text.split('\n').slice(0, -1);
    return lines
      .map((line) => line.split(' '))
      .map(([at, node = '']) => ({ at: Number(at) * 1_000, node }))
      .toSorted((a, b) => a.at - b.at);
  };
  for (const service of ['web', 'base'])
    lab.audit(async () => (alternates(await entries(service)) ? [`${service} ran twice`] : []));
  const hosts: Hosts = {
    lab,
    configure: (version, how = {}) =>
      writeCluster(members, {
        name: 'hosts',
        version,
        timing: { keepalive: '200ms', warntime: '1s', deadtime: DEADTIME, initdead: '20s' },
        rm: rm(witness, lab.shared, how),
        ...how,
      }),
    async boot(node) {
      await lab.boot(node);
      const events = followEvents(await lab.inside(node, SOCKET), lab.disk(node));
      followed.push(events);
      return events;
    },
    status: async (node) => getStatus(await lab.inside(node, SOCKET)),
    command: (...args) => [PICKET, '--socket', SOCKET, ...args].join(' '),
    picket: (node, ...args) =>
      lab.exec(node, [PICKET, '--socket', SOCKET, ...args], {
        timeout: 60_000,
      }),
    async statusShows(node, pattern, within) {
      let last = '';
      const check = async (): Promise<string | undefined> => {
        last = (await hosts.picket(node, 'status')).stdout;
        return pattern.test(last) ? last : undefined;
      };
      return await until(`status of ${node} with ${pattern}`, check, within, () => last);
    },
    async witnessed(service) {
      const nodes = (await entries(service)).map(({ node }) => node);
      return nodes.filter((node, index) => node !== nodes[index - 1]);
    },
    async firstOn(node, service, since) {
      return (await entries(service)).find((check) => check.node === node && check.at >= since)?.at;
    },
    async witnessedOn(node, service) {
      await until(`the witness on ${node}`, async () =>
        (await hosts.witnessed(service)).includes(node) ? true : undefined,
      );
    },
    async together(node) {
      await until(
        'both as members',
        async () => {
          // A daemon that has just started may not have its socket yet.
          const status = await hosts.status(node).catch(() => undefined);
          return status?.view?.members.length === 2 || undefined;
        },
        60_000,
      );
    },
    logs: () => lastOutput(lab),
    async destroy() {
      for (const events of followed) events.close();
      await lab.destroy();
    },
  };
  await hosts.configure(1);
  return hosts;
}

/** Whether the witness wrote from one node, from the other, and from the first again within a second. */
function alternates(lines: readonly { at: number; node: string }[]): boolean {
  const last = new Map<string, number>();
  return lines.some(({ at, node }, index) => {
    const before = last.get(node) ?? -Infinity;
    last.set(node, at);
    return lines[index - 1]?.node !== node && at - before < 1_000;
  });
}

/** Boots both nodes, waits until both services run on their preferred nodes, and returns each node's events. */
export async function bootBoth(hosts: Hosts): Promise<{ readonly n1: Events; readonly n2: Events }> {
  const [n1, n2] = await Promise.all([hosts.boot('n1'), hosts.boot('n2')]);
  await Promise.all([startedOn(n1, 'n2', 'web'), startedOn(n1, 'n1', 'base')]);
  // A process is reported as started before it has written its first line.
  await Promise.all([hosts.witnessedOn('n2', 'web'), hosts.witnessedOn('n1', 'base')]);
  return { n1, n2 };
}

/** Resolves when these events show that the service has started on the node. */
export async function startedOn(
  events: Events,
  node: string,
  service: string,
  within?: number,
): Promise<void> {
  await events.wait(
    `${service} on ${node}`,
    (event) =>
      event.name === 'service.started' && event.service === `service:${service}` && event.node === node,
    within,
  );
}
