/** bench:takeover measures the idle cost of a daemon with thirty guests, and how soon all of them run on the peer. */
import { readFile } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { options } from './lib/args.ts';
import { AS_INSTALLED } from './lib/as-installed.ts';
import { keepBusy } from './lib/busy.ts';
import { installed } from './lib/installed.ts';
import { progress, report } from './lib/stats.ts';
import { cpuSeconds, memoryMiB, sumOverTree } from './lib/usage.ts';

const HELP = `Usage: npm run bench:takeover -- [--guests K] [--seconds S] [--idle] [--busy]

Run two hosts (namespaces) with real daemons, a real libvirt each, and BMCs with a watchdog and 30 sensors. The daemons
have the settings of picket init and the environment of their unit. One host runs K guests (30) of 4 MiB under QEMU
without KVM. Requires root and the test packages.

  --seconds S  length of the CPU and memory measurement of that host's daemon and its child processes (90)
  --idle       skip the takeover
  --busy       keep all CPUs but one busy during the takeover

rssMiB is the median of one sample per second, and anonymousMiB and fileMiB are its parts.

The host is then killed. firstCalledMs is the time from the confirmed fence until the first guest's start is called,
and allStartedMs until the last start finishes. The benchmark fails if a guest ever runs on both hosts.`;

const SETTLE_MS = 20_000;

const { numbers, flags } = options(HELP, { guests: 30, seconds: 90 }, ['idle', 'busy']);
const missing = await libvirtMissing();
if (missing !== undefined) throw new Error(`bench:takeover ${missing}`);

async function idle({ lab }: GuestHosts): Promise<object> {
  const pid = Number(await readFile(await lab.inside('n1', '/run/picketd.pid'), 'utf8'));
  const proc = await lab.inside('n1', '/proc');
  const cpu = (): number => sumOverTree(pid, proc, (each) => cpuSeconds(each, proc));
  const memory = (field: string): number =>
    Math.round(sumOverTree(pid, proc, (each) => memoryMiB(each, proc, field)));
  await sleep(SETTLE_MS);
  const before = { cpu: cpu(), at: performance.now() };
  const samples = [];
  while (performance.now() - before.at < numbers.seconds * 1_000) {
    await sleep(1_000);
    samples.push({ rssMiB: memory('VmRSS'), anonymousMiB: memory('RssAnon'), fileMiB: memory('RssFile') });
  }
  const percent = (100_000 * (cpu() - before.cpu)) / (performance.now() - before.at);
  samples.sort((a, b) => a.rssMiB - b.rssMiB);
  return { cpuPercent: Math.round(100 * percent) / 100, ...samples[samples.length >> 1] };
}

async function takeover(hosts: GuestHosts): Promise<object> {
  const events = hosts.events('n2');
  await hosts.lab.setBootDelay('n1', 'never');
  const killed = await hosts.lab.kill('n1');
  const since = (what: string): readonly ClusterEvent[] =>
    events.seen.filter(({ name, at }) => name === what && at >= killed);
  await events.wait('all guests', () => since('resource.started').length >= numbers.guests, 300_000);
  const [[fenced], [first]] = [since('fence.succeeded'), since('resource.starting')];
  if (fenced === undefined || first === undefined || first.sequence < fenced.sequence)
    throw new Error('STARTED BEFORE THE FENCE');
  await hosts.neverTwice();
  const last = Math.max(...since('resource.started').map(({ at }) => at));
  return { firstCalledMs: first.at - fenced.at, allStartedMs: last - fenced.at };
}

const plans = Array.from(
  { length: numbers.guests },
  (_, index) => [`g${index + 1}`, { home: 'n1' }] as const,
);
const hosts = await createGuestHosts(Object.fromEntries(plans), {
  ...AS_INSTALLED,
  picket: await installed(),
});
try {
  const quiet = await idle(hosts);
  if (flags.busy) keepBusy();
  const times = flags.idle ? {} : await takeover(hosts);
  report({ bench: 'takeover', guests: numbers.guests, ...flags, idle: quiet, ...times, load: loadavg()[0] });
} catch (error) {
  progress(await hosts.logs());
  throw error;
} finally {
  await hosts.destroy();
}
