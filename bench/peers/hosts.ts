/** Every cluster manager is measured on the same lab hosts, with the same resource agent and timestamps. */
import { chmod, cp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Lab } from '#test/lab/lab.ts';

export const PRIVATE_SHM = 'mount -t tmpfs -o mode=1777 tmpfs /dev/shm';

/** Returns shell commands that replace a directory with a copy on tmpfs, so that the nodes do not share it. */
export function privateDirectory(directory: string, owner = 'root:root', mode = '755'): string {
  return `mkdir -p /run/seed ${directory} && cp -a ${directory}/. /run/seed/ && mount -t tmpfs -o mode=755 tmpfs ${directory} && cp -a /run/seed/. ${directory}/
rm -rf /run/seed; chown ${owner} ${directory}; chmod ${mode} ${directory}`;
}

/** Returns shell commands that write a file. */
export function file(path: string, text: string, mode = '644'): string {
  return `mkdir -p $(dirname ${path}); cat >${path} <<'PICKET_EOF'\n${text}\nPICKET_EOF\nchmod ${mode} ${path}`;
}

/** Makes the hosts install ocf:picket:Stamp and run the shell commands from `boot` at each boot. */
export async function equipHosts(lab: Lab, boot: (node: string) => string): Promise<void> {
  for (const name of ['stamp-ocf.sh', 'stamp-haresource.sh']) {
    await cp(join(import.meta.dirname, name), `${lab.shared}/${name}`);
    await chmod(`${lab.shared}/${name}`, 0o755);
  }
  const common = `${PRIVATE_SHM}
echo ${lab.shared} >/run/lab-shared
mount -t tmpfs -o mode=755 tmpfs /usr/lib/ocf/resource.d
install -D ${lab.shared}/stamp-ocf.sh /usr/lib/ocf/resource.d/picket/Stamp`;
  for (const node of lab.nodes) await lab.install(node, `${common}\n${boot(node)}\n`);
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

/** Returns the starts that the resource agent has executed so far. */
export async function startsOf(lab: Lab): Promise<readonly Start[]> {
  const text = await readFile(`${lab.shared}/starts`, 'utf8').catch(() => '');
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => line.split(' '))
    .map(([nanos, node = '', resource = '']) => ({ at: Number(nanos) / 1e6, node, resource }));
}
