/**
 * Lab hosts that boot a real systemd in two seconds and have Picket's .deb installed. `systemctl reboot` and `poweroff` work as
 * on a real host. Additionally requires Debian's systemd.
 */

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import type { StatusDocument } from '#src/api/types/status.ts';
import { auditJournal } from './audit.ts';
import { getStatus } from './control.ts';
import { cgroupMount, createLab, type Lab, type LabOptions, labMissing } from './lab.ts';
import { buildPackages } from './package.ts';
import { clusterFile, type LabCluster, ROOT, SOCKET, writeCluster, writeKey } from './picket.ts';
import { type RunOptions, run } from './run.ts';
import { until } from './until.ts';

export interface SystemdHosts {
  readonly lab: Lab;
  /** Runs shell lines on that host; rejects with all output unless the exit code is 0. Standard output, trimmed. */
  shell(node: string, lines: string, options?: RunOptions): Promise<string>;
  /** Runs dpkg on that host. All output, trimmed. */
  dpkg(node: string, args: string): Promise<string>;
  /** Writes a file on that host's disk. */
  write(node: string, path: string, text: string, mode?: number): Promise<void>;
  /** Properties of a unit, as systemd reports them. */
  unit(
    node: string,
    name: string,
    ...properties: readonly string[]
  ): Promise<Readonly<Record<string, string>>>;
  status(node: string): Promise<StatusDocument>;
  /** Resolves with the node's first matching status. */
  statusWhen(
    node: string,
    what: string,
    fits: (status: StatusDocument) => boolean,
    deadline?: number,
  ): Promise<StatusDocument>;
  /** Resolves when systemd has finished booting. */
  booted(node: string): Promise<void>;
  /** Requests a shutdown. The exit code is ignored, because the shutdown may kill systemctl. */
  shutDown(node: string, verb: 'reboot' | 'poweroff'): Promise<void>;
  /** Reboots the host, and keeps it down until `whileDown` has resolved. Resolves when its boot has begun. */
  reboot<T>(node: string, whileDown: () => Promise<T>): Promise<T>;
  /** The end of each console and journal, for failure messages. */
  lastOutput(): Promise<string>;
}

const DPKG = '/var/lib/dpkg-lab';

/** Whether this machine can run such hosts; a reason if not. */
export async function systemdMissing(): Promise<string | undefined> {
  const missing = await labMissing();
  if (missing !== undefined) return missing;
  if ((await run(['test', '-x', '/lib/systemd/systemd'])).code !== 0) return 'needs systemd';
  return (await cgroupMount()) === undefined ? 'needs cgroup2' : undefined;
}

/** The shell lines of the first code block below a heading in the documentation. */
export async function commandsOf(page: string, heading: string): Promise<string> {
  const text = await readFile(`${ROOT}/docs/${page}`, 'utf8');
  const [, block] = text.split(`\n## ${heading}\n`)[1]?.split('```') ?? [];
  if (block === undefined) throw new Error(`docs/${page} has no commands below "${heading}"`);
  return block;
}

/** Boots hosts without Picket. `prepare` runs before the boot. */
export async function bootSystemd(
  nodes: readonly string[],
  prepare?: (lab: Lab) => Promise<void>,
  bmcs: Pick<LabOptions, 'protocols'> = {},
): Promise<SystemdHosts> {
  const lab = await createLab({ nodes, ...bmcs });
  const hosts = hostsOf(lab);
  for (const node of nodes)
    lab.audit(async () =>
      auditJournal((await lab.exec(node, ['journalctl', '-o', 'cat', '-u', 'picket'])).stdout),
    );
  try {
    await prepare?.(lab);
    const names = nodes.map((node) => `${lab.address(node, 'lan0')} ${node}\n`);
    await writeFile(`${lab.directory}/hosts`, `127.0.0.1 localhost\n${names.join('')}`);
    await Promise.all(
      nodes.map(async (node) => {
        await mkdir(`${lab.directory}/nodes/${node}/system`);
        await lab.boot(node);
        await hosts.booted(node);
      }),
    );
    return hosts;
  } catch (error) {
    await lab.destroy();
    throw error;
  }
}

/** Boots two hosts with Picket installed but not started. `prepare` runs before the boot. */
export async function createSystemdHosts(
  prepare?: (lab: Lab) => Promise<void>,
  nodes: readonly string[] = ['n1', 'n2'],
  bmcs: Pick<LabOptions, 'protocols'> = {},
): Promise<SystemdHosts> {
  const hosts = await bootSystemd(nodes, prepare, bmcs);
  try {
    const [file = ''] = await buildPackages(hosts.lab.shared, { '.deb': ['0.1.0'] });
    await Promise.all(hosts.lab.nodes.map((node) => hosts.dpkg(node, `--install ${file}`)));
    return hosts;
  } catch (error) {
    await hosts.lab.destroy();
    throw error;
  }
}

/** Writes cluster.xml and a key on all hosts, and starts Picket as in docs/install.md. Resolves when all are members. */
export async function startPicket(hosts: SystemdHosts, cluster: LabCluster): Promise<void> {
  const { lab } = hosts;
  await writeKey(lab);
  await writeCluster(lab, cluster);
  await Promise.all(
    lab.nodes.map((node) =>
      hosts.shell(
        node,
        `install -D -m 600 ${clusterFile(lab)} /etc/picket/cluster.xml; picket check; systemctl enable --now picket`,
        { timeout: 60_000 },
      ),
    ),
  );
  for (const node of lab.nodes)
    await hosts.statusWhen(node, 'a view of all', ({ view }) => view?.members.length === lab.nodes.length);
}

function hostsOf(lab: Lab): SystemdHosts {
  const hosts: SystemdHosts = {
    lab,
    async shell(node, lines, options) {
      const { code, stdout, stderr } = await lab.exec(node, ['bash', '-e', '-c', lines], options);
      if (code !== 0) throw new Error(`${node}: ${lines}: exit code ${code}\n${stdout}${stderr}`);
      return stdout.trim();
    },
    dpkg: (node, args) =>
      // A host has its own package database, because this machine's database changes with every installation.
      // Syncing is unnecessary because the disk is discarded.
      hosts.shell(
        node,
        `own=
         if [ ! -d ${lab.directory}/base ]; then
           own='--admindir=${DPKG} --force-depends'
           mkdir -p ${DPKG}/info ${DPKG}/updates ${DPKG}/triggers; touch ${DPKG}/status
         fi
         dpkg $own --force-unsafe-io ${args} 2>&1`,
        { timeout: 120_000 },
      ),
    async write(node, path, text, mode = 0o644) {
      await writeFile(await lab.inside(node, path), text, { mode });
    },
    async unit(node, name, ...properties) {
      const text = await hosts.shell(node, `systemctl show ${name} --property=${properties.join(',')}`);
      const lines = text.split('\n');
      return Object.fromEntries(
        lines.map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
      );
    },
    status: async (node) => getStatus(await lab.inside(node, SOCKET)),
    async statusWhen(node, what, fits, deadline = 60_000) {
      return await until(
        `${what}, as ${node} sees it`,
        async () => {
          const found = await hosts.status(node).catch(() => undefined);
          return found !== undefined && fits(found) ? found : undefined;
        },
        deadline,
        async () => `${JSON.stringify(await hosts.status(node).catch(String))}\n${await hosts.lastOutput()}`,
      );
    },
    async booted(node) {
      await until(
        `boot of ${node} to its end`,
        async () => {
          const result = await lab.exec(node, ['systemctl', 'is-system-running']).catch(() => undefined);
          return /running|degraded/.test(result?.stdout ?? '') ? true : undefined;
        },
        60_000,
        () => hosts.lastOutput(),
      );
    },
    shutDown: async (node, verb) => void (await lab.exec(node, ['systemctl', verb])),
    async reboot(node, whileDown) {
      const { length } = await lab.powerLog(node);
      await lab.setBootDelay(node, 'never');
      await hosts.shutDown(node, 'reboot');
      const isOff = async () => (await lab.powerLog(node))[length];
      await until(`the shutdown of ${node}`, isOff, 90_000, () => hosts.lastOutput());
      // A reboot powers the host on again, which distinguishes it from a poweroff.
      await until(`the reset of ${node}`, async () => (await lab.power(node)) === 'on' || undefined);
      const result = await whileDown();
      await lab.setBootDelay(node, 0);
      await lab.boot(node);
      return result;
    },
    async lastOutput() {
      const result = lab.nodes.map(async (node) => {
        const console = await readFile(`${lab.directory}/nodes/${node}/init.log`, 'utf8').catch(() => '');
        const args = ['journalctl', '--no-pager', '-o', 'short-precise', '-n', '80'];
        const journal = await lab.exec(node, args).catch(() => undefined);
        return `--- ${node}\n${console.slice(-4_000)}\n${journal?.stdout ?? 'it is down'}`;
      });
      return (await Promise.all(result)).join('\n');
    },
  };
  return hosts;
}
