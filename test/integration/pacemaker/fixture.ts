/** Runs the commands of docs/migration-pacemaker.md on two hosts. */
import { readFile } from 'node:fs/promises';
import { ROOT } from '#test/lab/picket.ts';
import { run } from '#test/lab/run.ts';
import { type SystemdHosts, systemdMissing } from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';

export const SLOW = { timeout: 90_000 };

export async function pacemakerMissing(): Promise<string | undefined> {
  const { code } = await run(['test', '-x', '/usr/sbin/pacemakerd']);
  return code === 0 ? systemdMissing() : 'needs Pacemaker';
}

/** Returns all code blocks of a section. */
export async function commandsIn(heading: string): Promise<readonly string[]> {
  const page = await readFile(`${ROOT}/docs/migration-pacemaker.md`, 'utf8');
  const [section = ''] = page.split(`\n## ${heading}\n`)[1]?.split('\n## ') ?? [];
  return section.split('```').filter((_, index) => index % 2 === 1);
}

export function everywhere(hosts: SystemdHosts, lines: string): Promise<string[]> {
  return Promise.all(hosts.lab.nodes.map((node) => hosts.shell(node, lines, SLOW)));
}

/** Resolves with the output of the import. */
export async function importEverywhere(hosts: SystemdHosts): Promise<string> {
  const [command] = await commandsIn('Import the configuration');
  const output = await hosts.shell('n1', `exec 2>&1; ${command}`, SLOW);
  await hosts.shell('n1', `tar -C /etc -cf ${hosts.lab.shared}/picket.tar picket`);
  await hosts.shell('n2', `tar -C /etc -xpf ${hosts.lab.shared}/picket.tar`);
  await everywhere(hosts, 'picket check /etc/picket/imported.xml');
  return output;
}

/** Resolves with the distinct states that `picket adopt` reported on each node. */
export async function switchToPicket(hosts: SystemdHosts): Promise<string[]> {
  const [maintenance = '', stop = '', adopt = '', start = ''] = await commandsIn('Switch without downtime');
  await hosts.shell('n1', maintenance, SLOW);
  await everywhere(hosts, stop);
  const lists = await everywhere(hosts, adopt);
  await everywhere(hosts, start);
  return lists.map((text) =>
    [...new Set([...text.matchAll(/^\w+:\w+ +(\w+)/gm)].map(([, state]) => state))].join(),
  );
}

/** Resolves when Pacemaker manages the resources again. It must first report `resource` as stopped. */
export async function switchBack(hosts: SystemdHosts, resource: string): Promise<void> {
  const [disable = '', unprotect = '', start = '', manage] = await commandsIn('Switch back');
  await hosts.shell('n1', 'picket shutdown --yes', SLOW);
  for (const step of [disable, unprotect, start]) await everywhere(hosts, step);
  const isKnown = async () => {
    const { stdout } = await hosts.lab.exec('n1', ['crm_mon', '-1r']);
    return (
      (/Online: \[ n1 n2 \]/.test(stdout) && new RegExp(`${resource}.*Stopped`).test(stdout)) || undefined
    );
  };
  await until(`Pacemaker to probe ${resource}`, isKnown, 90_000, () => hosts.lastOutput());
  await hosts.shell('n1', `${manage}\ncrm_resource --wait`, SLOW);
}

export function runsOn(hosts: SystemdHosts, node: string): Promise<unknown> {
  return hosts.statusWhen(
    'n2',
    `the services on ${node}`,
    ({ services }) =>
      services.length > 0 && services.every(({ state, owner }) => state === 'started' && owner === node),
  );
}
