/** bench:takeover measures the idle cost of a node with thirty guests, and how soon they run on its peer. */
import { existsSync } from 'node:fs';
import { loadavg } from 'node:os';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { options } from './lib/args.ts';
import { asInstalled } from './lib/as-installed.ts';
import { keepBusy } from './lib/busy.ts';
import { installed, installedRelease } from './lib/installed.ts';
import { progress, report } from './lib/stats.ts';
import type { Result } from './takeover/guests.ts';
import { measurePacemaker } from './takeover/pacemaker.ts';
import { measurePicket, measureRelease } from './takeover/picket.ts';
import { measureVirsh } from './takeover/virsh.ts';

const HELP = `Usage: npm run bench:takeover -- [--managers A,B] [--guests K] [--seconds S] [--idle] [--busy] [--no-witness]

Run two hosts (namespaces) with a real libvirt and a BMC each. One host runs K guests (30) of 4 MiB under QEMU without
KVM, and is then powered off. Requires root and the test packages.

  --managers   (all)
      picket     the settings of picket init with a witness, and the environment of its unit; the BMCs have 30 sensors
      virsh      no cluster: one host runs virsh start for all guests concurrently
      pacemaker  default timing, with VirtualDomain; skipped unless it is installed
      release    Picket 0.3.0 in the same setup; only the idle cost
  --seconds S  length of the CPU and memory measurement on each host (90)
  --idle       skip the takeover
  --busy       keep all CPUs but one busy
  --no-witness omit the witness, and with it the chipset's watchdog

memoryMiB is the sum of anonymousMiB (the median of one sample per second), fileMiB (each page once, even if the daemon
and the watchdog's feeder share it) and ipmiThreadMiB. The lab has no /dev/ipmi0, so that thread is measured in a
separate process.

Times begin at the power-off. A guest runs when its boot sector has read the disk and written to the console. importantMs is
the time of the guest that is configured last, but has a priority. firstRatio is Pacemaker's firstMs divided by Picket's.
limitRatio is Picket's time from the confirmed fence to the last guest, divided by the time of virsh.`;

const { numbers, flags, lists } = options(HELP, { guests: 30, seconds: 90 }, ['idle', 'busy', 'no-witness'], {
  managers: ['picket', 'virsh', 'pacemaker', 'release'],
});
const missing = await libvirtMissing();
if (missing !== undefined) throw new Error(`bench:takeover ${missing}`);

async function run(manager: string, measure: () => Promise<Result>): Promise<Result> {
  if (!lists.managers.includes(manager)) return {};
  const result = await measure();
  progress(`${manager}: ${JSON.stringify(result)}`);
  return result;
}

const ratio = (time = Number.NaN, reference = Number.NaN): number => Number((time / reference).toFixed(2));

const names = Array.from({ length: numbers.guests }, (_, index) => `g${index + 1}`);
const plan = { names, seconds: numbers.seconds, isIdleOnly: flags.idle };
const before = loadavg()[0];
if (flags.busy) keepBusy();
const picket = await run('picket', async () =>
  measurePicket(plan, asInstalled(await installed(), !flags['no-witness'])),
);
const virsh = flags.idle ? {} : await run('virsh', () => measureVirsh(plan));
const pacemaker = existsSync('/usr/sbin/pacemakerd')
  ? await run('pacemaker', () => measurePacemaker(plan))
  : {};
const release = await run('release', async () =>
  measureRelease(plan, asInstalled(await installedRelease(), !flags['no-witness'])),
);
report({
  bench: 'takeover',
  guests: numbers.guests,
  ...flags,
  picket,
  virsh,
  pacemaker,
  release,
  firstRatio: ratio(pacemaker.firstMs, picket.firstMs),
  limitRatio: ratio(Number(picket.lastMs) - Number(picket.fencedMs), virsh.lastMs),
  load: [before, loadavg()[0]],
});
