/** The hosts and the measurements of bench:backup. */
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { MIB } from '#src/admin/storage/values.ts';
import { PICKET_WITH_POOL } from '#test/lab/cloud/hosts.ts';
import { domainXml } from '#test/lab/guest/guest.ts';
import { addDisk, installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { failoverDomain, LONG_DEADTIME } from '#test/lab/picket.ts';
import { must } from '#test/lab/run.ts';
import { openSsh } from '#test/lab/ssh.ts';
import {
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';
import { type BackupAfter, measureBackups } from '../patch-day/backup.ts';
import { memoryMiB, processTree } from './usage.ts';

export const GUESTS = ['small', 'large'] as const;

export interface Comparison {
  readonly picketMs: number;
  readonly plainMs: number;
  readonly peakMiB: number;
}

export interface Round {
  readonly backup: Comparison;
  readonly restore: Comparison;
}

export interface Increment {
  readonly fullMs: number;
  readonly incrementalMs: number;
  readonly speedup: number;
  readonly readPercent: number;
}

export interface BackupHosts extends AsyncDisposable {
  round(guest: string, run: number): Promise<Round>;
  /** This changes the large guest's disk, so no `round` may follow. */
  increment(run: number): Promise<Increment>;
  /** This formats the large guest's disk and crashes a host, so it must be last. */
  patchDay(): Promise<readonly BackupAfter[]>;
}

const SLOW = { timeout: 3_600_000 };
const PID_FILE = '/run/bench.pid';
const CLUSTER = 1 << 16;
const CHANGED_ONE_IN = 50;
const SAMPLE_MS = 100;
/** The sha256sum of Debian 12 does not use the CPU's SHA instructions, and would flatter Picket. */
const CHECKSUM = 'openssl dgst -sha256';
const DIRECT = 'bs=16M iflag=fullblock oflag=direct conv=notrunc,fsync';

/** The constant key produces no boot signature, so the guest idles in its BIOS. */
const noise = (size: number): string =>
  `head -c ${size} /dev/zero | openssl enc -aes-128-ctr -K ${'1'.repeat(32)} -iv ${'0'.repeat(32)}`;

export async function createBackupHosts(smallMiB: number, runs: number): Promise<BackupHosts> {
  const missing = (await systemdMissing()) ?? (await libvirtMissing());
  if (missing !== undefined) throw new Error(`bench:backup ${missing}`);
  const sizeOf = (guest: string): number => smallMiB * MIB * (guest === 'small' ? 1 : 10);
  const hosts = await createSystemdHosts(async (lab) => {
    await installLibvirt(lab);
    for (const guest of GUESTS) {
      const size = sizeOf(guest);
      const clones = Array.from({ length: runs }, (_, run) => `${guest}${run}`);
      for (const name of [guest, `${guest}-plain`, ...clones])
        await addDisk(lab, name, Buffer.alloc(0), size);
      await must(['sh', '-c', `${noise(size)} | dd of=${lab.shared}/${guest}.raw ${DIRECT}`], SLOW);
      const definition = domainXml(guest, { disk: `/dev/luns/${guest}`, console: '' }, {});
      await writeFile(`${lab.shared}/${guest}.xml`, definition.replace(/<serial.*/, ''));
    }
  });
  try {
    await startGuests(hosts);
  } catch (error) {
    await hosts.lab.destroy();
    throw error;
  }
  return {
    round: (guest, run) => round(hosts, guest, sizeOf(guest), run),
    increment: (run) => increment(hosts, sizeOf('large'), run),
    patchDay: () => patchDay(hosts),
    [Symbol.asyncDispose]: () => hosts.lab.destroy(),
  };
}

async function startGuests(hosts: SystemdHosts): Promise<void> {
  const { lab, shell } = hosts;
  await installLibvirtUnits(hosts, await obtainLibvirtUnits());
  await openSsh(hosts);
  for (const node of lab.nodes)
    await shell(node, 'ln -s /run/luns /dev/luns; mkdir -p /var/lib/libvirt/images');
  for (const guest of GUESTS) await shell('n1', `virsh define ${lab.shared}/${guest}.xml`);
  const vms = GUESTS.map(
    (guest) => `<vm name="${guest}" domain="first" migrate_transport="tcp" shutdown_timeout="1s"/>`,
  );
  await startPicket(hosts, {
    name: 'bench',
    timing: { deadtime: LONG_DEADTIME },
    fence: { agent: 'fence_ipmi' },
    rm: `<rm auto_failback="off"><failoverdomains>${failoverDomain('first', lab.nodes)}</failoverdomains>${vms.join('')}</rm>`,
  });
  await hosts.statusWhen('n1', 'the guests on n1', ({ services }) =>
    services.every(({ owner, state }) => owner === 'n1' && state === 'started'),
  );
}

async function round(hosts: SystemdHosts, guest: string, size: number, run: number): Promise<Round> {
  const { shared } = hosts.lab;
  const [to, clone] = [`${shared}/backups`, `${guest}${run}`];
  const shell = (lines: string): Promise<string> => hosts.shell('n1', lines, SLOW);
  // A real backup is not in the page cache when it is restored.
  const evict = `find ${to} -name '*.qcow2' -exec dd if={} iflag=nocache count=0 status=none ';'; sync -f ${to}`;

  async function timed(lines: string): Promise<number> {
    await shell(evict);
    const begin = performance.now();
    await shell(lines);
    return Math.round(performance.now() - begin);
  }

  async function compare(plain: string, cleanup: string, picket: string): Promise<Comparison> {
    const plainMs = await timed(plain);
    await shell(cleanup);
    const proc = await hosts.lab.inside('n1', '/proc');
    const pidFile = await hosts.lab.inside('n1', PID_FILE);
    let peakMiB = 0;
    const sampler = setInterval(() => {
      peakMiB = Math.max(peakMiB, treeMiB(pidFile, proc));
    }, SAMPLE_MS);
    const picketMs = await timed(`echo $$ >${PID_FILE}; exec ${picket}`).finally(() =>
      clearInterval(sampler),
    );
    return { picketMs, plainMs, peakMiB: Math.round(peakMiB) };
  }

  await shell(`mkdir ${to}`);
  const [image, device] = [`${to}/plain.qcow2`, `/dev/luns/${guest}-plain`];
  const backup = await compare(
    `qemu-img convert -U -T none -t none -f raw -O qcow2 /dev/luns/${guest} ${image}; sync ${image}; ${CHECKSUM} ${image}`,
    `rm ${image}`,
    `picket guest backup ${guest} --to ${to}`,
  );
  const stored = `${to}/${guest}/*/*.qcow2`;
  // The hosts have no LVM, so the restore runs from the sources with a pool of prepared disks.
  const restore = await compare(
    `${CHECKSUM} ${stored}; qemu-img convert -n -W --target-is-zero -t none -f qcow2 -O raw ${stored} ${device}; sync ${device}`,
    `blkdiscard --force ${device}`,
    `${PICKET_WITH_POOL} guest restore ${to}/${guest} --as ${clone} --yes`,
  );
  await shell(
    `rm -r ${to}; ${noise(size)} | cmp - ${shared}/${clone}.raw; blkdiscard --force /dev/luns/${clone}`,
  );
  return { backup, restore };
}

async function increment(hosts: SystemdHosts, size: number, run: number): Promise<Increment> {
  const { shared } = hosts.lab;
  const to = `${shared}/chain`;
  const shell = (lines: string): Promise<string> => hosts.shell('n1', lines, SLOW);
  const sectorsRead = async (): Promise<number> =>
    Number(await shell(`awk '{print $3}' /sys/class/block/$(basename $(readlink -f /dev/luns/large))/stat`));

  async function backUp(): Promise<{ readonly ms: number; readonly bytes: number; readonly source: string }> {
    await shell(`mkdir -p ${to}; sync -f ${to}`);
    const [before, begin] = [await sectorsRead(), performance.now()];
    const { guests } = JSON.parse(await shell(`picket guest backup large --to ${to} --incremental 6 --json`));
    const ms = Math.round(performance.now() - begin);
    return { ms, bytes: 512 * ((await sectorsRead()) - before), source: guests[0].source };
  }

  const full = await backUp();
  const writes = Array.from({ length: Math.ceil(size / CLUSTER / CHANGED_ONE_IN) }, (_, index) => {
    const write = `write -q -P ${1 + ((run + index) % 255)} ${index * CHANGED_ONE_IN * CLUSTER} ${CLUSTER}`;
    return `qemu-monitor-command large --hmp 'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "${write}"'\n`;
  });
  await writeFile(`${shared}/writes`, writes.join(''));
  await shell(`virsh <${shared}/writes >/dev/null`);
  const second = await backUp();
  await shell(`qemu-img compare -U -F raw ${second.source}/vda.qcow2 ${shared}/large.raw; rm -r ${to}`);
  return {
    fullMs: full.ms,
    incrementalMs: second.ms,
    speedup: full.ms / second.ms,
    readPercent: (100 * second.bytes) / size,
  };
}

function patchDay(hosts: SystemdHosts): Promise<readonly BackupAfter[]> {
  const endingOn = (node: string, cause: () => Promise<unknown>) => async () => {
    await cause();
    await hosts.statusWhen(node, `the large guest on ${node}`, ({ services }) =>
      services.some(({ id, owner, state }) => id === 'vm:large' && owner === node && state === 'started'),
    );
    return node;
  };
  return measureBackups(hosts, 'large', `${hosts.lab.shared}/large.raw`, {
    restart: endingOn('n1', () => hosts.shell('n1', 'picket restart --force vm:large', SLOW)),
    migration: endingOn('n2', () => hosts.shell('n1', 'picket migrate vm:large n2', SLOW)),
    failover: endingOn('n1', () => hosts.lab.kill('n2')),
  });
}

/** Returns 0 if the command is not running, or if one of its processes exits during the sample. */
function treeMiB(pidFile: string, proc: string): number {
  try {
    const pids = processTree(Number(readFileSync(pidFile, 'utf8')), proc);
    return pids.reduce((sum, pid) => sum + memoryMiB(pid, proc, 'RssAnon'), 0);
  } catch {
    return 0;
  }
}
