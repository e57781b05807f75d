/**
 * Hosts of the lab with a real systemd as process 1, up in two seconds, on which Picket's .deb is installed. What they do with their power (systemctl reboot, poweroff) happens to them. Needs, besides the lab's, Debian's systemd.
 */

import { mkdir, readFile, writeFile } from 'node:fs/promises';
import type { StatusDocument } from '#src/api/types/status.ts';
import { auditJournal } from './audit.ts';
import { getStatus } from './control.ts';
import { cgroupMount, createLab, type Lab, labMissing } from './lab.ts';
import { buildPackages } from './package.ts';
import { clusterFile, type LabCluster, ROOT, SOCKET, writeCluster, writeKey } from './picket.ts';
import { type RunOptions, run } from './run.ts';
import { until } from './until.ts';

export interface SystemdHosts {
  readonly lab: Lab;
  /** Runs shell lines on that host; rejects with all output unless the exit code is 0. Standard output, trimmed. */
  shell(node: string, lines: string, options?: RunOptions): Promise<string>;
  /** Runs dpkg on that host. All output, trimmed. */
  dpkg(node: string, words: string): Promise<string>;
  /** Writes a file on that host's disk. */
  write(node: string, path: string, text: string, mode?: number): Promise<void>;
  /** Properties of a unit, as systemd has them. */
  unit(
    node: string,
    name: string,
    ...properties: readonly string[]
  ): Promise<Readonly<Record<string, string>>>;
  status(node: string): Promise<StatusDocument>;
  /** Resolves with the first status of that node that fits. */
  statusWhen(
    node: string,
    what: string,
    fits: (status: StatusDocument) => boolean,
    deadline?: number,
  ): Promise<StatusDocument>;
  /** Resolves when systemd has started everything that a boot starts. */
  booted(node: string): Promise<void>;
  /** What the consoles and journals said last, for a failure's message. */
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

/** The shell lines of the first block below a heading of a page of docs. */
export async function commandsOf(page: string, heading: string): Promise<string> {
  const text = await readFile(`${ROOT}/docs/${page}`, 'utf8');
  const [, block] = text.split(`\n## ${heading}\n`)[1]?.split('```') ?? [];
  if (block === undefined) throw new Error(`docs/${page} has no commands below "${heading}"`);
  return block;
}

/** Hosts that have booted, without Picket. `prepare` has the lab before. */
export async function bootSystemd(
  nodes: readonly string[],
  prepare?: (lab: Lab) => Promise<void>,
): Promise<SystemdHosts> {
  const lab = await createLab({ nodes });
  const hosts = hostsOf(lab);
  for (const node of nodes)
    lab.audit(async () =>
      auditJournal((await lab.exec(node, ['journalctl', '-o', 'cat', '-u', 'picket'])).stdout),
    );
  try {
    await prepare?.(lab);
    const names = nodes.map((node) => `${lab.address(node, 'lan0')} ${node}\n`);
    await writeFile(`${lab.folder}/hosts`, `127.0.0.1 localhost\n${names.join('')}`);
    await Promise.all(
      nodes.map(async (node) => {
        await mkdir(`${lab.folder}/nodes/${node}/system`);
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

/** Two hosts that run and have Picket, which is not started yet. `prepare` has the lab before they boot. */
export async function createSystemdHosts(
  prepare?: (lab: Lab) => Promise<void>,
  nodes: readonly string[] = ['n1', 'n2'],
): Promise<SystemdHosts> {
  const hosts = await bootSystemd(nodes, prepare);
  try {
    const [file = ''] = await buildPackages(hosts.lab.shared, { '.deb': ['0.1.0'] });
    await Promise.all(hosts.lab.nodes.map((node) => hosts.dpkg(node, `--install ${file}`)));
    return hosts;
  } catch (error) {
    await hosts.lab.destroy();
    throw error;
  }
}

/** Gives all hosts this cluster.xml and one key, and starts Picket as docs/install.md says. Resolves when all are members. */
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
    dpkg: (node, words) =>
      // Over this machine a host has its own list of packages, as that below changes whenever somebody installs something here.
      // Nothing has to reach the disk, which is thrown away.
      hosts.shell(
        node,
        `own=
         if [ ! -d ${lab.folder}/base ]; then
           own='--admindir=${DPKG} --force-depends'
           mkdir -p ${DPKG}/info ${DPKG}/updates ${DPKG}/triggers; touch ${DPKG}/status
         fi
         dpkg $own --force-unsafe-io ${words} 2>&1`,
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
          const said = await lab.exec(node, ['systemctl', 'is-system-running']).catch(() => undefined);
          return /running|degraded/.test(said?.stdout ?? '') ? true : undefined;
        },
        60_000,
        () => hosts.lastOutput(),
      );
    },
    async lastOutput() {
      const said = lab.nodes.map(async (node) => {
        const console = await readFile(`${lab.folder}/nodes/${node}/init.log`, 'utf8').catch(() => '');
        const words = ['journalctl', '--no-pager', '-o', 'short-precise', '-n', '80'];
        const journal = await lab.exec(node, words).catch(() => undefined);
        return `--- ${node}\n${console.slice(-4_000)}\n${journal?.stdout ?? 'it is down'}`;
      });
      return (await Promise.all(said)).join('\n');
    },
  };
  return hosts;
}
