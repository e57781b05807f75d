/** bench:takeover measures the idle cost of a daemon with thirty guests, and how soon all of them run on the peer. */
import { loadavg } from 'node:os';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { until } from '#test/lab/until.ts';
import { options } from './lib/args.ts';
import { asInstalled } from './lib/as-installed.ts';
import { keepBusy } from './lib/busy.ts';
import { measureIdle } from './lib/idle-node.ts';
import { installed } from './lib/installed.ts';
import { progress, report } from './lib/stats.ts';

const HELP = `Usage: npm run bench:takeover -- [--guests K] [--seconds S] [--idle] [--busy] [--no-witness]

Run two hosts (namespaces) with real daemons, a real libvirt each, and BMCs with a timer and 30 sensors. The daemons
have the settings of picket init with a witness, and the environment of their unit. One host runs K guests (30) of 4 MiB
under QEMU without KVM. Requires root and the test packages.

  --seconds S  length of the CPU and memory measurement of each host's daemon and its child processes (90)
  --idle       use guests that do not write, and skip the takeover
  --busy       keep all CPUs but one busy during the takeover
  --no-witness omit the witness, and with it the chipset's watchdog

memoryMiB is the sum of anonymousMiB (the median of one sample per second), fileMiB (each page once, even if the daemon
and the watchdog's feeder share it) and ipmiThreadMiB. The lab has no /dev/ipmi0, so that thread is measured in a
separate process. feeder is the share of that process in the totals, and its own resident size.

The host with the guests is then killed. firstCalledMs is the time from the confirmed fence until the first guest's start is called,
and allStartedMs until the last start finishes. The benchmark fails if a guest ever runs on both hosts.`;

const { numbers, flags } = options(HELP, { guests: 30, seconds: 90 }, ['idle', 'busy', 'no-witness']);
const missing = await libvirtMissing();
if (missing !== undefined) throw new Error(`bench:takeover ${missing}`);

/** Measures both hosts concurrently, once the checks that follow the starts have finished. */
async function idle(hosts: GuestHosts): Promise<object> {
  const verdict = async (): Promise<string | undefined> => {
    const { state = 'unknown' } = (await hosts.status('n1')).readiness ?? {};
    return state === 'ready' || state === 'not-ready' ? state : undefined;
  };
  const readiness = await until('the failover readiness', verdict, 180_000, undefined, 2_000);
  progress(`${readiness} after ${Math.round(process.uptime())} s`);
  const [owner, standby] = await Promise.all(
    hosts.lab.nodes.map((node) => measureIdle(hosts.lab, node, numbers.seconds)),
  );
  progress((await hosts.picket('n1', 'status')).stdout);
  return { owner, standby };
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
  (_, index) => [`g${index + 1}`, { home: 'n1', idle: flags.idle }] as const,
);
const hosts = await createGuestHosts(
  Object.fromEntries(plans),
  asInstalled(await installed(), !flags['no-witness']),
);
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
