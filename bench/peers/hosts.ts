/** The hosts on which every cluster manager is measured: the same lab, the same resource agent, the same stamps. */
import { chmod, cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Lab } from '#test/lab/lab.ts';

/** Shell: a tmpfs over the folder, with what the package keeps there, so that two nodes don't share it. */
export function privateFolder(folder: string, owner = 'root:root', mode = '755'): string {
  return `mkdir -p /run/seed ${folder} && cp -a ${folder}/. /run/seed/ && mount -t tmpfs -o mode=755 tmpfs ${folder} && cp -a /run/seed/. ${folder}/
rm -rf /run/seed; chown ${owner} ${folder}; chmod ${mode} ${folder}`;
}

/** Shell: the file with this text. */
export function file(path: string, text: string, mode = '644'): string {
  return `mkdir -p $(dirname ${path}); cat >${path} <<'PICKET_EOF'\n${text}\nPICKET_EOF\nchmod ${mode} ${path}`;
}

/** At each boot the hosts get ocf:picket:Stamp, and run the shell commands of `boot`. */
export async function equipHosts(lab: Lab, boot: (node: string) => string): Promise<void> {
  for (const name of ['stamp-ocf.sh', 'stamp-haresource.sh']) {
    await cp(join(import.meta.dirname, name), `${lab.shared}/${name}`);
    await chmod(`${lab.shared}/${name}`, 0o755);
  }
  const common = `mount -t tmpfs -o mode=1777 tmpfs /dev/shm
echo ${lab.shared} >/run/lab-shared
mount -t tmpfs -o mode=755 tmpfs /usr/lib/ocf/resource.d
install -D ${lab.shared}/stamp-ocf.sh /usr/lib/ocf/resource.d/picket/Stamp`;
  for (const node of lab.nodes) await lab.install(node, `${common}\n${boot(node)}\n`);
}

/** Boots the nodes that are down. */
export async function bootAll(lab: Lab): Promise<void> {
  for (const node of lab.nodes) await lab.setBootDelay(node, 0);
  await Promise.all(lab.nodes.map((node) => lab.boot(node)));
}

export function otherThan(lab: Lab, node: string): string {
  return lab.nodes.find((one) => one !== node) ?? '';
}

export interface Start {
  /** ms since 1970. */
  readonly at: number;
  readonly node: string;
  readonly resource: string;
}

/** The starts that the resource agent has carried out so far. */
export async function startsOf(lab: Lab): Promise<readonly Start[]> {
  const text = await readFile(`${lab.shared}/starts`, 'utf8').catch(() => '');
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => line.split(' '))
    .map(([nanos, node = '', resource = '']) => ({ at: Number(nanos) / 1e6, node, resource }));
}
