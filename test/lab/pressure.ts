/**
 * CPU, memory and disk pressure for the hosts from systemd-hosts.ts. Each host has its own cgroups and system disk, which
 * limit what it takes from this machine. The load runs in the host's PID namespace, so it ends when the lab's guard powers
 * the host off. Additionally requires the cgroup v1 controllers, e2fsprogs and perl.
 */
import { existsSync } from 'node:fs';
import { mkdir, readFile, truncate, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Lab } from './lab.ts';
import { must } from './run.ts';
import type { SystemdHosts } from './systemd-hosts.ts';

const MIB = 1024 * 1024;
const CONTROLLERS = ['cpu', 'memory', 'blkio'] as const;
/** The limits of each host. */
const CPU_SHARE = 0.5;
const MEMORY = 512 * MIB;
const DISK = 768 * MIB;
const WRITE_RATE = 2 * MIB;
const READ_RATE = 40 * MIB;
/** The memory that remains for the page cache, which includes the code of all programs on the host. */
const CACHE = 32 * MIB;
const BUSY_LOOPS = 10;
const WRITERS = 4;

/** Allocates or frees memory until only CACHE is left. If the host runs out of memory, the kernel kills this process. */
const MEMORY_HOG = `
my ($group, $wanted) = @ARGV;
sub slurp { open my $file, '<', "$group/$_[0]" or exit; local $/; <$file> }
my @held;
while (1) {
  my %stat = split ' ', slurp('memory.stat');
  my $spare = ${MEMORY} - slurp('memory.usage_in_bytes') + $stat{cache} - $stat{shmem} - $wanted;
  if ($spare > ${2 * MIB}) { push @held, ''; vec($held[-1], ${MIB} - 1, 8) = 1; next }
  undef $held[-1], pop @held if $spare < 0 && @held;
  select undef, undef, undef, 0.02;
}`;

/** How much pressure a host has had since `applyPressure`. */
export interface Pressure {
  /** The fraction of the time in which a process was waiting for a CPU. */
  readonly cpuWait: number;
  /** The number of times that the host reached its memory limit and had to reclaim pages. */
  readonly reclaims: number;
  /** The number of times that picketd had to read one of its pages from the disk. */
  readonly daemonPageIns: number;
  /** The fraction of the disk's write bandwidth that was used. */
  readonly diskUse: number;
}

/** Whether this machine can confine the pressure; a reason if not. */
export function pressureMissing(): string | undefined {
  const missing = CONTROLLERS.find((name) => !existsSync(`/sys/fs/cgroup/${name}/cgroup.procs`));
  if (missing !== undefined) return `needs the ${missing} controller of cgroup v1`;
  return existsSync('/proc/pressure/cpu') ? undefined : 'needs pressure stall information';
}

/** The host's cgroup is a child of this process's cgroup, so that all limits of this process still apply. */
async function groupOf(lab: Lab, node: string, controller: (typeof CONTROLLERS)[number]): Promise<string> {
  const lines = (await readFile('/proc/self/cgroup', 'utf8')).split('\n').map((line) => line.split(':'));
  const own = lines.find(([, names = '']) => names.split(',').includes(controller))?.[2] ?? '';
  return join('/sys/fs/cgroup', controller, own, `${basename(lab.directory)}-${node}`);
}

const diskImage = (lab: Lab, node: string): string => `${lab.directory}/nodes/${node}/system.img`;

/** Call this before the first boot. */
export async function confineHosts(lab: Lab): Promise<void> {
  for (const node of lab.nodes) {
    const groups = await Promise.all(CONTROLLERS.map((controller) => groupOf(lab, node, controller)));
    await writeFile(`${lab.directory}/nodes/${node}/cgroups`, `${groups.join('\n')}\n`);
    for (const group of groups) await mkdir(group);
    const [cpu, memory] = groups;
    // With CONFIG_RT_GROUP_SCHED, a new cgroup permits no real-time scheduling.
    if (existsSync(`${cpu}/cpu.rt_runtime_us`)) await writeFile(`${cpu}/cpu.rt_runtime_us`, '300000');
    await writeFile(`${memory}/memory.limit_in_bytes`, String(MEMORY));
    await writeFile(`${memory}/memory.swappiness`, '0');
    await writeFile(diskImage(lab, node), '');
    await truncate(diskImage(lab, node), DISK);
    await must(['mkfs.ext4', '-q', '-E', 'lazy_itable_init=0', diskImage(lab, node)]);
  }
}

/**
 * Call this before Picket starts. A cached page is charged to the cgroup that read it first, and the test has installed
 * the files. They are read again from within the host, so that its memory limit applies to them.
 */
export async function chargePicketToHosts({ lab, shell }: SystemdHosts): Promise<void> {
  const script = `sync -f /usr/lib/picket
    find /usr/lib/picket -type f -size +16k -exec dd if={} iflag=nocache count=0 status=none \\;
    systemd-run --wait --property=StandardOutput=null find /usr/lib/picket -type f -exec cat {} +`;
  await Promise.all(lab.nodes.map((node) => shell(node, script, { timeout: 120_000 })));
}

/** Starts the load on a host. Resolves with a function that measures the pressure. */
export async function applyPressure(hosts: SystemdHosts, node: string): Promise<() => Promise<Pressure>> {
  const { lab } = hosts;
  const [cpu, memory = '', blkio] = await Promise.all(CONTROLLERS.map((name) => groupOf(lab, node, name)));
  const listed = await must(['losetup', '-n', '-O', 'NAME,MAJ:MIN', '--associated', diskImage(lab, node)]);
  const [loop = '', disk = ''] = listed.trim().split(/\s+/);
  await must(['losetup', '--direct-io=on', loop]);
  await writeFile(`${blkio}/blkio.throttle.write_bps_device`, `${disk} ${WRITE_RATE}`);
  // Reclaimed pages are also read from this machine's disks.
  for (const device of (await must(['lsblk', '-n', '--nodeps', '-o', 'MAJ:MIN'])).trim().split(/\s+/))
    await writeFile(`${blkio}/blkio.throttle.read_bps_device`, `${device} ${READ_RATE}`).catch(() => {});
  await writeFile(`${cpu}/cpu.cfs_period_us`, '100000');
  await writeFile(`${cpu}/cpu.cfs_quota_us`, String(CPU_SHARE * 100_000));

  const { MainPID } = await hosts.unit(node, 'picket', 'MainPID');
  const daemon = await lab.inside(node, `/proc/${MainPID}/stat`);
  const unified = `${await readFile(`${lab.directory}/cgroup`, 'utf8')}${node}`;
  const numberIn = async (file: string, pattern: RegExp): Promise<number> =>
    Number(pattern.exec(await readFile(file, 'utf8'))?.[1]);
  const counters = async () => ({
    seconds: performance.now() / 1_000,
    waited: (await numberIn(`${unified}/cpu.pressure`, /^some .* total=(\d+)/)) / 1e6,
    reclaims: await numberIn(`${memory}/memory.failcnt`, /(\d+)/),
    pageIns: await numberIn(daemon, /\) (?:\S+ ){9}(\d+)/),
    written: await numberIn(`${blkio}/blkio.throttle.io_service_bytes`, RegExp(`^${disk} Write (\\d+)`, 'm')),
  });

  await hosts.write(
    node,
    '/root/load',
    `for n in $(seq ${WRITERS}); do
       while :; do dd if=/dev/zero of=/var/lib/load$n bs=256k count=64 oflag=direct,dsync conv=notrunc status=none; done &
     done
     for n in $(seq ${BUSY_LOOPS}); do while :; do :; done & done
     wait`,
  );
  const init = (await readFile(`${lab.directory}/nodes/${node}/pid`, 'utf8')).trim();
  const hog = `echo 0 >"$1/cgroup.procs"; echo 1000 >/proc/self/oom_score_adj
    while :; do MALLOC_MMAP_THRESHOLD_=65536 perl -e "$0" "$@" || :; sleep 1; done >/dev/null 2>&1 &`;
  await hosts.shell(node, 'systemd-run --unit=load sh /root/load');
  const before = await counters();
  await must(['nsenter', '-t', init, '--pid', 'sh', '-ec', hog, MEMORY_HOG, memory, String(CACHE)]);
  return async () => {
    const now = await counters();
    const seconds = now.seconds - before.seconds;
    return {
      cpuWait: (now.waited - before.waited) / seconds,
      reclaims: now.reclaims - before.reclaims,
      daemonPageIns: now.pageIns - before.pageIns,
      diskUse: (now.written - before.written) / seconds / WRITE_RATE,
    };
  };
}
