/** bench:patch-day measures the steps of a monthly upgrade of all guests and both hosts. */

import { RELEASE } from '#test/released/install.ts';
import { options } from './lib/args.ts';
import { createBackupHosts } from './lib/backup.ts';
import { report } from './lib/stats.ts';
import { measureDrain } from './patch-day/drain.ts';
import { measureResync } from './patch-day/resync.ts';
import { measureSequence } from './patch-day/sequence.ts';

const HELP = `Usage: npm run bench:patch-day -- [--parts A,B] [--size M] [--others K]

Requires root, the packages that npm run test:lab installs, and free space for 30 times --size.

  --parts   (all)
      released  with ${RELEASE.version}, on two hosts with systemd and libvirt: a backup, snapshots of all guests, a change of 2 %
                of the small guest's data, a rolling reboot, and the next backup
      current   the same with this checkout
      drain     a drain of guests with realistic memory, against virsh migrate --live
      resync    a guest's writes while one disk and 30 disks resync on kernel DRBD, as in ${RELEASE.version} and with the queue;
                then resyncs with a hung, a paused and a disconnected disk, and a power loss
      backup    the backup after a restart, a migration and a failover, when 2 % of a file system's files were replaced
  --size    MiB of the small guest's disk; the large one has ten times as much (1024)
  --others  number of further guests (8)

smallSnapshot, largeSnapshot and otherSnapshots last until the upgrade can begin. The copies continue for the time that follows each.`;

const PARTS: Readonly<Record<string, (mib: number, others: number) => Promise<object>>> = {
  released: (mib, others) => measureSequence(true, { mib, others }),
  current: (mib, others) => measureSequence(false, { mib, others }),
  drain: () => measureDrain({}),
  resync: () => measureResync({ faults: true }),
  async backup(mib) {
    await using hosts = await createBackupHosts(Math.ceil(mib / 10), 0);
    return await hosts.patchDay();
  },
};

const { numbers, lists } = options(HELP, { size: 1024, others: 8 }, [], { parts: Object.keys(PARTS) });
const results: Record<string, object> = {};
for (const [name, measure] of Object.entries(PARTS))
  if (lists.parts.includes(name)) results[name] = await measure(numbers.size, numbers.others);
report({ bench: 'patch-day', ...numbers, ...results });
