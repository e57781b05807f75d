/** bench:kernel-drbd measures writes and failovers with the kernel's DRBD 8.4. */
import { measureFailover } from './kernel-drbd/failover.ts';
import { measureWrites } from './kernel-drbd/fio.ts';
import { startHosts } from './kernel-drbd/hosts.ts';
import { options } from './lib/args.ts';
import { report } from './lib/stats.ts';

const HELP = `Usage: npm run bench:kernel-drbd -- [--parts A,B] [--disks K]

Boot the two emulated hosts of test/vm. Requires root, fio, and the packages that npm run test:lab installs.

  --parts  (all)
      writes    2,048 random writes of 4 KiB over 16 GiB, and sequential writes, on a bare volume, with DRBD's defaults,
                and with Picket's settings; drbdadm adjust applies all but al-extents during writes
      failover  resuming K devices (30) after a cut of the replication link, and promoting them after a fence, with a script
                and with Picket; the hosts' clocks run at a quarter of their speed, and the times are theirs

A resume is timed from the first suspension, and a promotion from the confirmed fence. cpuSeconds lists the busiest
processes of the host. The children of kworker are DRBD's handlers.`;

const PARTS = { writes: measureWrites, failover: measureFailover };
const { numbers, lists } = options(HELP, { disks: 30 }, [], { parts: Object.keys(PARTS) });
const results: Record<string, object> = {};
for (const [name, measure] of Object.entries(PARTS).filter(([part]) => lists.parts.includes(part))) {
  const lab = await startHosts(numbers.disks, name === 'failover' ? 4 : 1);
  try {
    results[name] = await measure(lab, numbers.disks);
  } finally {
    await lab.destroy();
  }
}
report({ bench: 'kernel-drbd', ...numbers, ...results });
