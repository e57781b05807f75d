/** Two hosts with systemd, SSH and libvirt, and a guest `db` with two disks, for the tests of `picket guest backup`. */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { runFile } from '#src/admin/backup/source/protocol.ts';
import { type ConsoleLine, domainXml, readConsole } from '#test/lab/guest/guest.ts';
import type { Lab } from '#test/lab/lab.ts';
import { installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { DEADTIME, failoverDomain } from '#test/lab/picket.ts';
import { must } from '#test/lab/run.ts';
import { openSsh } from '#test/lab/ssh.ts';
import {
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';

export const missing: string | undefined = (await systemdMissing()) ?? (await libvirtMissing());
export const SCRATCH = '/var/lib/libvirt/images';

export interface GuestPlan {
  /** Creates the lab's disks `db` and `data`, and returns the completed definition. */
  prepare(lab: Lab, definition: string): Promise<string>;
  readonly attributes: string;
  readonly elements?: string;
  /** Returns the elements of further guests. */
  readonly others?: (shared: string) => string;
}

export interface Result {
  readonly ok: boolean;
  readonly source: string;
  readonly consistency: string;
  readonly error: string;
}

/** The real program runs only when the file /run/hold-ARGUMENT no longer exists. /run/held-ARGUMENT shows that it waits. */
export const holding = (program: string, argument: string): string => `#!/bin/sh
case " $* " in *" ${argument} "*)
  while [ -e /run/hold-${argument} ]; do : >/run/held-${argument}; sleep 0.05; done ;;
esac
exec /usr/bin/${program} "$@"
`;
type Step = 'convert' | 'backup-begin';

let hosts: SystemdHosts;

/** Call this once per test file. The guest prefers n1. */
export function useHosts({ prepare, attributes, elements = '', others }: GuestPlan): void {
  beforeAll(async () => {
    if (missing !== undefined) return;
    hosts = await createSystemdHosts(async (lab) => {
      await installLibvirt(lab);
      const second = `<disk type='block' device='disk'><driver name='qemu' type='raw' cache='none'/>
        <source dev='/run/luns/data'/><target dev='vdb' bus='virtio'/><boot order='2'/></disk>`;
      // The BIOS provides only the disks that have a boot order.
      const definition = domainXml('db', { disk: '/run/luns/db', console: `${lab.shared}/console` }, {})
        .replace("<boot dev='hd'/>", '')
        .replace('</disk>', `<boot order='1'/></disk>${second}`);
      await writeFile(`${lab.shared}/console`, '');
      await writeFile(`${lab.shared}/db.xml`, await prepare(lab, definition));
    });
    await installLibvirtUnits(hosts, await obtainLibvirtUnits());
    await openSsh(hosts);
    for (const node of hosts.lab.nodes) {
      await hosts.write(node, '/usr/local/bin/qemu-img', holding('qemu-img', 'convert'), 0o755);
      await hosts.write(node, '/usr/local/bin/virsh', holding('virsh', 'backup-begin'), 0o755);
      await shell(node, `mkdir -p ${target()} ${SCRATCH}; systemctl enable ssh`);
    }
    await shell('n1', `virsh define ${hosts.lab.shared}/db.xml`);
    await startPicket(hosts, {
      name: 'guests',
      timing: { keepalive: '200ms', warntime: '1s', deadtime: DEADTIME, initdead: '20s' },
      fenceDaemon: '<fence_daemon fence_delay="0" fence_loop_limit="0"/>',
      fence: { agent: 'fence_ipmi' },
      rm: `<rm auto_failback="off"><failoverdomains>${failoverDomain('first', ['n1', 'n2'])}</failoverdomains>${others?.(hosts.lab.shared) ?? ''}
        <vm name="db" domain="first" migrate_transport="tcp" ${attributes}>${elements}</vm></rm>`,
    });
    await startedOn('n1');
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
    for (const node of hosts.lab.nodes)
      if (await hosts.lab.alive(node)) await shell(node, 'rm -f /run/hold-* /run/held-*');
  });
  afterAll(() => hosts?.lab.destroy());
}

export const lab = (): Lab => hosts.lab;
export const target = (): string => `${hosts.lab.shared}/backups`;
export const shell = (node: string, lines: string): Promise<string> => hosts.shell(node, lines);

export async function startedOn(node: string): Promise<void> {
  await hosts.statusWhen(node, `db on ${node}`, ({ services }) =>
    services.some(({ id, owner, state }) => id === 'vm:db' && owner === node && state === 'started'),
  );
  await ticks();
}

export async function hasRejoined(node: string): Promise<void> {
  await hosts.booted(node);
  await hosts.statusWhen(node, `${node} as a member`, ({ nodes }) =>
    nodes.every(({ standing }) => standing === 'member'),
  );
}

export async function guestConsole(): Promise<readonly ConsoleLine[]> {
  return readConsole(await readFile(`${hosts.lab.shared}/console`, 'utf8'));
}

/** Waits for further writes of the guest, and returns the count of the last one. */
export async function ticks(count = 2): Promise<number> {
  const { length } = await guestConsole();
  const next = async () =>
    (await guestConsole()).slice(length).filter(({ word }) => word === 'TICK')[count - 1]?.count;
  return until('writes of the guest', next, 90_000, async () =>
    (await readFile(`${hosts.lab.shared}/console`, 'utf8')).slice(-2_000),
  );
}

/** The command runs as the unit `backup`, as it would from a timer. A killed command has no result. */
export async function backUp(node: string, ...options: readonly string[]): Promise<Result | undefined> {
  const output = '/run/backup.json';
  const command = `picket guest backup db --json --to ${target()} ${options.join(' ')}`;
  await shell(
    node,
    `rm -f ${output}; systemd-run --quiet --collect --unit backup -p StandardOutput=file:${output} -p StandardError=journal ${command}`,
  );
  const hasEnded = async () =>
    (await hosts.unit(node, 'backup', 'LoadState'))['LoadState'] === 'not-found' || undefined;
  await until('the end of the backup', hasEnded, 120_000, undefined, 100);
  const text = await shell(node, `cat ${output}`);
  return text === '' ? undefined : JSON.parse(text).guests[0];
}

/** Runs `action` while a step of the backup is held on that node. The step continues afterward. */
export async function holdingStep(
  node: string,
  step: Step,
  backup: () => Promise<Result | undefined>,
  action: () => Promise<unknown>,
): Promise<Result | undefined> {
  await shell(node, `rm -f /run/held-${step}; touch /run/hold-${step}`);
  const result = backup();
  const isHeld = async () =>
    (await hosts.lab.exec(node, ['test', '-e', `/run/held-${step}`])).code === 0 || undefined;
  await until(`the step ${step}`, isHeld, 40_000, undefined, 50);
  await action();
  await shell(node, `rm /run/hold-${step}`);
  return result;
}

/** The IDs of Picket's processes that have the guest's lock file open. */
async function lockHolders(node: string): Promise<readonly string[]> {
  const script = `for pid in $(find /proc/[0-9]*/fd -lname ${runFile('db', 'lock')} 2>/dev/null | cut -d/ -f3); do
    if [ /proc/$pid/exe -ef /usr/lib/picket/bin/node ]; then echo $pid; fi; done`;
  return (await shell(node, script)).match(/\d+/g) ?? [];
}

/** The process IDs of the helper and its guard. */
export function helperPids(node: string): Promise<string> {
  return until('the helper and its guard', async () => {
    const pids = await lockHolders(node);
    return pids.length === 2 ? pids.join(' ') : undefined;
  });
}

/** Waits until the node has no job, scratch file or helper, and the guest writes. */
export async function expectReleased(node: string): Promise<void> {
  const leftovers = async (): Promise<string> =>
    (await shell(
      node,
      `virsh domjobinfo db | grep Backup || true; find ${SCRATCH} /proc/$(cat /run/libvirt/qemu/db.pid)/fd -name '*.scratch' -o -lname '*.scratch*'`,
    )) + (await lockHolders(node)).join();
  await expect.poll(leftovers, { timeout: 60_000, interval: 200 }).toBe('');
  await ticks();
  expect((await guestConsole()).filter(({ word }) => word === 'IO-ERROR')).toEqual([]);
}

/** Verifies the checksums of all complete backups, and returns their names. */
export async function intactBackups(): Promise<readonly string[]> {
  const names = (await readdir(`${target()}/db`)).filter((name) => /^\d/.test(name));
  for (const name of names)
    await must(['sha256sum', '--check', 'SHA256SUMS'], { cwd: `${target()}/db/${name}` });
  return names;
}

export async function diskOf(result: Result | undefined, disk: string): Promise<Buffer> {
  expect(result).toMatchObject({ ok: true });
  const copy = `${hosts.lab.shared}/copy.raw`;
  await must(['qemu-img', 'convert', '-f', 'qcow2', `${result?.source}/${disk}.qcow2`, copy]);
  return readFile(copy);
}
