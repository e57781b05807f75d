/** bench:backup compares `picket guest backup` and `restore` with qemu-img and a checksum, and a full with an incremental backup. */
import { loadavg } from 'node:os';
import { options } from './lib/args.ts';
import { type BackupHosts, createBackupHosts, GUESTS, type Increment, type Round } from './lib/backup.ts';
import { progress, report, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:backup -- [options]

Back up two running guests to a directory, and restore them as clones, on two hosts (namespaces) with systemd, libvirt
and the installed package. The disks are loop devices full of random data. Requires root, the test packages, and free
space for 31 times --size.

  --size M   MiB of the small guest's disk; the large one has ten times as much (1024)
  --runs N   number of rounds (1)
  --parts P  full and incremental, separated by commas (all)

picketMs: duration of the whole command. A restore includes adding the guest to the cluster and starting it.
plainMs: duration of qemu-img convert with direct I/O, sync, and openssl dgst -sha256 of the image.
percent: picketMs in percent of plainMs, within each round. Target for the large guest: at most 130.
marginalPercent: the same for the difference between both guests, which excludes the fixed time of the command.
peakMiB: the largest sum of the anonymous memory of the command and its descendants. Target: equal for both guests.

The incremental part backs up the large guest, overwrites every 50th block of 64 KiB, and backs it up again.
readPercent: the part of the disk that the second backup reads, according to the kernel. Target: under 5.
speedup: the duration of the first command divided by that of the second. Target: at least 10.`;

const { numbers, lists } = options(HELP, { size: 1024, runs: 1 }, [], {
  parts: ['full', 'incremental'],
});

async function measure(hosts: BackupHosts) {
  const rounds: Record<(typeof GUESTS)[number], Round[]> = { small: [], large: [] };
  for (let run = 0; run < numbers.runs; run++)
    for (const guest of GUESTS) {
      rounds[guest].push(await hosts.round(guest, run));
      progress(`${guest} ${run + 1}: ${JSON.stringify(rounds[guest].at(-1))}`);
    }
  return rounds;
}

await using hosts = await createBackupHosts(numbers.size, numbers.runs);
const rounds = lists.parts.includes('full') ? await measure(hosts) : undefined;
const increments: Increment[] = [];
for (let run = 0; lists.parts.includes('incremental') && run < numbers.runs; run++) {
  increments.push(await hosts.increment(run));
  progress(`incremental ${run + 1}: ${JSON.stringify(increments.at(-1))}`);
}

function summary(command: keyof Round): Readonly<Record<string, unknown>> {
  const [small = [], large = []] = GUESTS.map((guest) => rounds?.[guest].map((round) => round[command]));
  const figures = (all: typeof small) => ({
    picketMs: spread(all.map(({ picketMs }) => picketMs)),
    plainMs: spread(all.map(({ plainMs }) => plainMs)),
    percent: spread(all.map(({ picketMs, plainMs }) => (100 * picketMs) / plainMs)),
    peakMiB: spread(all.map(({ peakMiB }) => peakMiB)),
  });
  const [few, many] = [figures(small), figures(large)];
  const added = (field: 'picketMs' | 'plainMs'): number => many[field].median - few[field].median;
  return {
    small: few,
    large: many,
    marginalPercent: Math.round((100 * added('picketMs')) / added('plainMs')),
  };
}

report({
  bench: 'backup',
  ...numbers,
  ...(rounds && { backup: summary('backup'), restore: summary('restore') }),
  increments,
  load: loadavg()[0],
});
