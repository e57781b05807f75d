/**
 * Two emulated hosts with Picket. n1 is the Primary of the disks r0, r1 and so on, and n2 resyncs its copies. One further
 * disk is large, and is not in cluster.xml. Its `resync-after` disables Picket's queue.
 */
import { randomBytes } from 'node:crypto';
import { cp, open } from 'node:fs/promises';
import { resyncOptions } from '#src/drbd/resync-rate.ts';
import { until } from '#test/lab/until.ts';
import { startPicket, statusOf, WAIT_MS } from '#test/vm/cluster.ts';
import { moduleFiles, obtainDebian } from '#test/vm/image/debian.ts';
import type { VmLab } from '#test/vm/lab.ts';
import { FIO, installFio } from '../kernel-drbd/fio.ts';
import { configure, onBoth, shell, startHosts } from '../kernel-drbd/hosts.ts';
import { progress } from '../lib/stats.ts';

export interface WriteFigures {
  readonly meanMs: number;
  readonly p99Ms: number;
}

export interface ResyncHosts {
  readonly lab: VmLab;
  readonly disks: number;
  /** Creates the backing volumes, which a reboot removes. */
  readonly createVolumes: string;
  enableQueue(): Promise<void>;
  /** Damages n2's copies, and begins their resyncs in the paused state. */
  invalidate(): Promise<void>;
  /** Starts the paused resyncs from that minor on. */
  resume(first?: number): Promise<void>;
  awaitCurrent(count: number): Promise<void>;
  /** The times since `resume`, from the kernel log. */
  durations(): Promise<{ meanSeconds: number; lastSeconds: number }>;
  /** Rejects unless the copies are identical. */
  compare(): Promise<void>;
  readonly writeDuring: (minor: number, work: () => Promise<unknown>) => Promise<WriteFigures>;
  destroy(): Promise<void>;
}

export const FIRST_PORT = 7789;
/** At full speed, the resyncs would use all of a host's only CPU. */
export const SLOWDOWN = 4;
const MIB = 2 ** 20;
const SPARE_MIB = 2_048;
const SPARE_FILE = '/etc/drbd.d/spare.res';

export async function createResyncHosts(disks: number, mib: number, megabits: number): Promise<ResyncHosts> {
  const lab = await startHosts(disks, SLOWDOWN, '20s');
  const minors = [...Array(disks).keys()];
  // A resync locks the 16 MiB that it copies. The writer uses a further MiB, which is locked only briefly.
  const offsetOf = (minor: number): number => minor * (mib + 1) * MIB;
  const sizeOf = (minor: number): number => (minor < disks ? mib + 1 : SPARE_MIB) * MIB;
  const volumes = [...minors, disks].map(
    (minor) => `v${minor},,${minor},rw,0 ${sizeOf(minor) / 512} linear /dev/vdc ${offsetOf(minor) / 512}`,
  );
  const createVolumes = `modprobe -a drbd dm_mod; dmsetup create --noudevsync --concise '${volumes.join(';')}'`;
  const image = (node: string) => open(`${lab.directory}/nodes/${node}/drbd0`, 'r+');
  const forAll = (command: string, first = 0, last = disks - 1): string =>
    `seq ${first} ${last} | xargs -I {} drbdsetup ${command}`;
  let peer = '{}';

  const awaitStates = (node: string, pattern: string, count: number): Promise<string> =>
    shell(
      lab,
      node,
      `until [ "$(${peer === '{}' ? 'cat /proc/drbd' : 'drbdsetup status'} | grep -cE '${pattern}')" -ge ${count} ]; do sleep 1; done`,
    );
  const awaitCurrent = async (count: number): Promise<void> =>
    void (await awaitStates('n2', 'ds:UpToDate/|^  disk:UpToDate', count));

  async function createResources(): Promise<void> {
    const isVersion9 = (await shell(lab, 'n1', 'cat /proc/drbd')).startsWith('version: 9');
    if (isVersion9) peer = 'r{} 0 0';
    const resource = (minor: number, more = ''): string => `resource r${minor} {
      device /dev/drbd${minor} minor ${minor}; disk /dev/dm-${minor}; meta-disk internal; ${more}
      ${lab.nodes.map((node, id) => `on ${node} { address ${lab.address(node, 'lan1')}:${FIRST_PORT + minor}; ${isVersion9 ? `node-id ${id};` : ''} }`).join(' ')}
    }`;
    const { disk, net } = resyncOptions(megabits);
    const fencing = 'fencing resource-and-stonith;';
    await configure(
      lab,
      `disk { ${disk.join(' ')} ${isVersion9 ? '' : fencing} } ${isVersion9 ? 'options { auto-promote no; }' : ''}
      net { protocol C; timeout 200; ping-int 5; ping-timeout 100; connect-int 5; ${net.join(' ')} ${isVersion9 ? fencing : ''} }
      handlers { fence-peer "/usr/bin/picket-drbd-fence-peer --timeout 200"; }`,
    );
    const format = isVersion9
      ? 'v09 /dev/dm-$minor internal create-md 1'
      : 'v08 /dev/dm-$minor internal create-md';
    await onBoth(
      lab,
      `${createVolumes}
      echo '${minors.map((minor) => resource(minor)).join('\n')}' >/etc/drbd.d/bench.res
      echo '${resource(disks, 'disk { resync-after r0; }')}' >${SPARE_FILE}
      for minor in $(seq 0 ${disks}); do drbdmeta --force $minor ${format}; done
      drbdadm up all`,
    );
    await awaitStates('n1', 'cs:Connected|peer-disk:Inconsistent', disks + 1);
    await shell(lab, 'n1', forAll('new-current-uuid {} --clear-bitmap', 0, disks));
    await awaitCurrent(disks + 1);
    await shell(lab, 'n1', `drbdadm primary r${disks}`);
  }

  /** As on a direct cable, the bottleneck is the sender's card, with Debian's default queueing discipline. */
  async function limitLink(): Promise<void> {
    const [module = ''] = await moduleFiles(await obtainDebian(() => {}), ['sch_tbf']);
    await cp(module, `${lab.shared}/sch_tbf.ko.xz`);
    await shell(
      lab,
      'n1',
      `insmod /shared/sch_tbf.ko.xz
      tc qdisc add dev eth1 root handle 1: tbf rate ${megabits}mbit burst 128k latency 50ms
      tc qdisc add dev eth1 parent 1:1 fq_codel`,
    );
  }

  async function settle(): Promise<void> {
    const isStarted = async (): Promise<true | undefined> =>
      (await statusOf(lab, 'n1'))?.services.every(
        ({ state, owner }) => state === 'started' && owner === 'n1',
      ) || undefined;
    await until('all services on n1', isStarted, WAIT_MS, undefined, 3_000);
    await onBoth(
      lab,
      `for _ in $(seq 5); do if vmstat 2 2 | awk 'END { exit $15 < 70 }'; then break; fi; done`,
    );
  }

  try {
    await Promise.all([createResources(), installFio(lab), limitLink()]);
    progress('Resources in sync');
    // On one CPU, the threads of 30 resources would starve the daemons.
    await onBoth(lab, 'systemctl set-property --runtime system.slice CPUWeight=1000');
    await Promise.all(lab.nodes.map((node) => startPicket(lab, node)));
    await settle();
    // The virtual hosts raise the priority of picketd, which would starve the reporter and drbdsetup.
    await onBoth(lab, 'renice -n 0 -p $(systemctl show --value -p MainPID picket)');
    progress('Services started');
  } catch (error) {
    await lab.destroy();
    throw error;
  }

  return {
    lab,
    disks,
    createVolumes,
    awaitCurrent,
    destroy: () => lab.destroy(),
    enableQueue: async () => void (await onBoth(lab, `rm ${SPARE_FILE}`)),
    async invalidate() {
      await shell(lab, 'n2', `${forAll(`pause-sync ${peer}`)}; ${forAll('invalidate {}')}`);
      await awaitStates('n2', 'PausedSyncT', disks);
      progress('Copies invalidated');
      await using file = await image('n2');
      for (const minor of minors)
        for (let at = 0; at < mib; at++)
          await file.write(randomBytes(4_096), 0, 4_096, offsetOf(minor) + at * MIB);
      await settle();
    },
    async resume(first = 0) {
      await shell(
        lab,
        'n2',
        `dmesg -c >>/tmp/dmesg; echo resuming >/dev/kmsg; ${forAll(`resume-sync ${peer}`, first)}`,
      );
      progress('Resyncs started');
    },
    async durations() {
      const lines = (await shell(lab, 'n2', 'dmesg')).split('\n');
      const times = (text: string): number[] =>
        lines.flatMap((line) => (line.includes(text) ? Number.parseFloat(line.slice(1)) : []));
      const seconds = times('Resync done').map((time) => time - Number(times('resuming')[0]));
      const mean = seconds.reduce((sum, one) => sum + one, 0) / seconds.length;
      return { meanSeconds: Number(mean.toFixed(1)), lastSeconds: Number(Math.max(...seconds).toFixed(1)) };
    },
    async compare() {
      await using first = await image('n1');
      await using second = await image('n2');
      // The metadata takes less than the last 256 KiB.
      const [a, b] = [Buffer.alloc(sizeOf(0) - MIB / 4), Buffer.alloc(sizeOf(0) - MIB / 4)];
      for (const minor of minors) {
        await first.read(a, 0, a.length, offsetOf(minor));
        await second.read(b, 0, b.length, offsetOf(minor));
        if (!a.equals(b)) throw new Error(`the copies of r${minor} differ`);
      }
    },
    async writeDuring(minor, work) {
      const offset = minor < disks ? mib : SPARE_MIB - 8;
      const job = `--filename=/dev/drbd${minor} --rw=randwrite --offset=${offset}m --size=512k --thinktime=10ms`;
      const pid = await shell(
        lab,
        'n1',
        `${FIO} ${job} --time_based --runtime=900 >/run/fio 2>&1 &
        until ls -l /proc/$!/fd | grep -q drbd; do kill -0 $!; sleep 0.2; done; echo $!`,
      );
      await work();
      const stop = `kill -INT ${pid.trim()}; until grep -q '^}' /run/fio; do sleep 0.2; done; cat /run/fio`;
      const output = await shell(lab, 'n1', stop);
      const { lat_ns, clat_ns } = (JSON.parse(output.slice(output.indexOf('{'))) as FioOutput).jobs[0].write;
      const ms = (ns = Number.NaN): number => Number((ns / 1e6).toFixed(1));
      return { meanMs: ms(lat_ns.mean), p99Ms: ms(clat_ns.percentile['99.000000']) };
    },
  };
}

interface FioOutput {
  readonly jobs: [{ write: { lat_ns: { mean: number }; clat_ns: { percentile: Record<string, number> } } }];
}
