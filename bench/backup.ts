/** bench:backup compares `picket guest backup` and `restore` with qemu-img and a checksum, at two sizes. */
import { loadavg } from 'node:os';
import { options } from './lib/args.ts';
import { type BackupHosts, createBackupHosts, GUESTS, type Round } from './lib/backup.ts';
import { progress, report, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:backup -- [options]

Back up two running guests to a directory, and restore them as clones, on two hosts (namespaces) with systemd, libvirt
and the installed package. The disks are loop devices full of random data. Requires root, the test packages, and free
space for 31 times --size.

  --size M   MiB of the small guest's disk; the large one has ten times as much (1024)
  --runs N   number of rounds (1)

picketMs: duration of the whole command. A restore includes adding the guest to the cluster and starting it.
plainMs: duration of qemu-img convert with direct I/O, sync, and openssl dgst -sha256 of the image.
percent: picketMs in percent of plainMs, within each round. Target for the large guest: at most 130.
marginalPercent: the same for the difference between both guests, which excludes the fixed time of the command.
peakMiB: the largest sum of the anonymous memory of the command and its descendants. Target: equal for both guests.`;

const { numbers } = options(HELP, { size: 1024, runs: 1 });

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
const rounds = await measure(hosts);

function summary(command: keyof Round): Readonly<Record<string, unknown>> {
  const [small = [], large = []] = GUESTS.map((guest) => rounds[guest].map((round) => round[command]));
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
  backup: summary('backup'),
  restore: summary('restore'),
  load: loadavg()[0],
});
