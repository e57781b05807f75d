/** bench:takeover measures the idle cost of a daemon with thirty guests, and how soon all of them run on the peer. */
import { readFile } from 'node:fs/promises';
import { loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { options } from './lib/args.ts';
import { keepBusy } from './lib/busy.ts';
import { installed } from './lib/installed.ts';
import { progress, report } from './lib/stats.ts';
import { cpuSeconds, memoryMiB } from './lib/usage.ts';

const HELP = `Usage: npm run bench:takeover -- [--guests K] [--seconds S] [--busy]

Run two hosts (namespaces) with real daemons at a keepalive of 200 ms, a real libvirt each, and ipmi_sim. One host runs
K guests (30) of 4 MiB under QEMU without KVM. Requires root and the test packages.

  --seconds S  length of the CPU and memory measurement of that host's daemon (20)
  --busy       keep all CPUs but one busy during the takeover

The host is then killed. firstCalledMs is the time from the confirmed fence until the first guest's start is called,
and allStartedMs until the last start finishes. The benchmark fails if a guest ever runs on both hosts.`;

const { numbers, flags } = options(HELP, { guests: 30, seconds: 20 }, ['busy']);
const missing = await libvirtMissing();
if (missing !== undefined) throw new Error(`bench:takeover ${missing}`);

async function idle({ lab }: GuestHosts): Promise<object> {
  const pid = Number(await readFile(await lab.inside('n1', '/run/picketd.pid'), 'utf8'));
  const proc = await lab.inside('n1', '/proc');
  await sleep(5_000);
  const before = cpuSeconds(pid, proc);
  await sleep(numbers.seconds * 1_000);
  const percent = (100 * (cpuSeconds(pid, proc) - before)) / numbers.seconds;
  return { cpuPercent: Math.round(10 * percent) / 10, rssMiB: memoryMiB(pid, proc) };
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
const hosts = await createGuestHosts(Object.fromEntries(plans), { picket: await installed() });
try {
  const quiet = await idle(hosts);
  if (flags.busy) keepBusy();
  const times = await takeover(hosts);
  report({ bench: 'takeover', guests: numbers.guests, ...flags, idle: quiet, ...times, load: loadavg()[0] });
} catch (error) {
  progress(await hosts.logs());
  throw error;
} finally {
  await hosts.destroy();
}
