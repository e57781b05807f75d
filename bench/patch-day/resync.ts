/** Measures a guest's writes while one disk and many disks resync. Run this file directly to measure only this row. */
import { setTimeout as sleep } from 'node:timers/promises';
import { logged, shell } from '../kernel-drbd/hosts.ts';
import { options } from '../lib/args.ts';
import { report } from '../lib/stats.ts';
import { checkFaults } from './resync-faults.ts';
import { createResyncHosts, type ResyncHosts, SLOWDOWN, type WriteFigures } from './resync-hosts.ts';

export interface ResyncFigures extends WriteFigures {
  /** From the start of the resyncs until the average disk and the last disk are current. */
  readonly meanSeconds: number;
  readonly lastSeconds: number;
}

export interface ResyncResult {
  readonly idle: WriteFigures;
  readonly one: WriteFigures;
  /** All disks without the queue, as in 0.3.0. */
  readonly concurrent: ResyncFigures;
  readonly queued: ResyncFigures;
  readonly faults?: object;
}

export interface ResyncOptions {
  readonly disks?: number;
  /** The data of each disk, a multiple of 16. */
  readonly mib?: number;
  readonly megabits?: number;
  /** Also runs checkFaults. */
  readonly faults?: boolean;
}

/** Rejects if the copies of a disk differ after a resync. */
export async function measureResync({
  disks = 30,
  mib = 16,
  megabits = 40,
  faults = false,
}: ResyncOptions = {}): Promise<ResyncResult> {
  const hosts = await createResyncHosts(disks, mib, megabits);
  try {
    const idle = logged('no resync', await hosts.writeDuring(0, () => sleep(5_000)));
    const one = logged('one disk', await resyncOne(hosts, disks));
    const concurrent = logged('all disks, concurrently', await resyncAll(hosts));
    await hosts.enableQueue();
    const queued = logged('all disks, queued', await resyncAll(hosts));
    return { idle, one, concurrent, queued, ...(faults && { faults: await checkFaults(hosts) }) };
  } finally {
    await hosts.destroy();
  }
}

async function resyncOne({ lab, writeDuring }: ResyncHosts, spare: number): Promise<WriteFigures> {
  await shell(lab, 'n2', `drbdadm invalidate r${spare}`);
  // DRBD's resync controller plans 2 s ahead, and needs several such periods to settle.
  await sleep(SLOWDOWN * 5_000);
  const figures = await writeDuring(spare, () => sleep(SLOWDOWN * 10_000));
  await shell(lab, 'n2', `drbdsetup down r${spare}`);
  await shell(lab, 'n1', `drbdsetup down r${spare}`);
  return figures;
}

async function resyncAll(hosts: ResyncHosts): Promise<ResyncFigures> {
  await hosts.invalidate();
  const figures = await hosts.writeDuring(0, async () => {
    await hosts.resume();
    await hosts.awaitCurrent(hosts.disks);
  });
  await hosts.compare();
  return { ...figures, ...(await hosts.durations()) };
}

const HELP = `Usage: node bench/patch-day/resync.ts [options]

Resync the disks of two emulated hosts that run Picket, while fio writes to one of them. Requires root, fio, and the
packages that npm run test:lab installs.

  --disks N     number of disks (30)
  --mib M       data of each disk, a multiple of 16 (16)
  --megabits R  speed of the link (40)
  --faults      also resync with a hung, a paused and a disconnected disk, and cut the power of the target`;

if (import.meta.main) {
  const { numbers, flags } = options(HELP, { disks: 30, mib: 16, megabits: 40 }, ['faults']);
  report({ bench: 'resync', ...numbers, ...(await measureResync({ ...numbers, ...flags })) });
}
