/** Two lab hosts with libvirt, its hook and real daemons, but without guests. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import type { StatusDocument } from '#src/api/types/status.ts';
import { getStatus } from './control.ts';
import { PICKET_HOME } from './install.ts';
import { createLab, type Lab } from './lab.ts';
import { installLibvirt, type LibvirtHosts } from './libvirt.ts';
import { DEADTIME, picketd, ROOT, SOCKET, supervised, writeCluster, writeKey } from './picket.ts';
import type { RunResult } from './run.ts';
import { until } from './until.ts';

const TIMING = { keepalive: '200ms', warntime: '1s', initdead: '20s' };

export interface BareHosts {
  readonly lab: Lab;
  readonly libvirt: LibvirtHosts;
  /** Runs `picket` on the node. */
  picket(node: string, ...args: readonly string[]): Promise<RunResult>;
  /** Runs virsh on the node and resolves with its trimmed output. Rejects if it fails. */
  virsh(node: string, ...args: readonly string[]): Promise<string>;
  status(node: string): Promise<StatusDocument>;
  /** Resolves when all nodes are in one view. */
  together(): Promise<void>;
  /** Resolves when any node reports the service as started there. */
  startedOn(service: string, node: string): Promise<void>;
  boot(): Promise<void>;
}

interface BareHostsOptions {
  /** Whether to install libvirt's hook. */
  readonly hook?: boolean;
  /** A script for every boot. */
  readonly before?: string;
  readonly deadtime?: string;
}

/** Installs Picket's libvirt hook on a node that has not booted yet. */
export async function installHook(lab: Lab, node: string, home = PICKET_HOME): Promise<void> {
  const script = await readFile(`${ROOT}/packaging/libvirt/picket`, 'utf8');
  const directory = `${lab.directory}/nodes/${node}/libvirt/etc/hooks/qemu.d`;
  await mkdir(directory, { recursive: true });
  const placed = script
    .replace('/var/lib/picket', lab.disk(node))
    .replace('/usr/bin/picket', `${home}/bin/picket`);
  await writeFile(`${directory}/picket`, placed, { mode: 0o755 });
}

/** Boots nothing. `rm` is the <rm> element. */
export async function createBareHosts(
  rm: string,
  { hook = true, before = '', deadtime = DEADTIME }: BareHostsOptions = {},
): Promise<BareHosts> {
  const lab = await createLab();
  const libvirt = await installLibvirt(lab);
  await writeKey(lab);
  await writeCluster(lab, { name: 'guests', timing: { ...TIMING, deadtime }, rm });
  for (const node of lab.nodes) {
    await lab.install(node, `${before}${supervised(picketd(lab, node))}`);
    if (hook) await installHook(lab, node);
  }
  const status = async (node: string): Promise<StatusDocument> => getStatus(await lab.inside(node, SOCKET));
  const hosts: BareHosts = {
    lab,
    libvirt,
    picket: (node, ...args) =>
      lab.exec(node, [`${PICKET_HOME}/bin/picket`, '--socket', SOCKET, ...args], { timeout: 60_000 }),
    async virsh(node, ...args) {
      const { code, stdout, stderr } = await libvirt.virsh(node, ...args);
      if (code !== 0) throw new Error(`${node}: virsh ${args.join(' ')}: ${stderr}`);
      return stdout.trim();
    },
    status,
    async together() {
      for (const node of lab.nodes)
        await until(`${node} in a view of all`, async () => {
          const found = await status(node).catch(() => undefined);
          return found?.view?.members.length === lab.nodes.length ? true : undefined;
        });
    },
    async startedOn(service, node) {
      await until(
        `${service} started on ${node}`,
        async () => {
          const found = (await status(node)).services.find(({ id }) => id === service);
          return found?.state === 'started' && found.owner === node ? true : undefined;
        },
        60_000,
        async () => JSON.stringify((await status(node)).services),
      );
    },
    async boot() {
      await Promise.all(lab.nodes.map((node) => lab.boot(node)));
      await Promise.all(lab.nodes.map((node) => libvirt.ready(node)));
      await hosts.together();
    },
  };
  return hosts;
}
