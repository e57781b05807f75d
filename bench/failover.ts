/** bench:failover measures the time from a node failure until its services run on the peer, and Picket's share of it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { options } from './lib/args.ts';
import { bmcStage } from './lib/bmc-stage.ts';
import { keepBusy } from './lib/busy.ts';
import { type FailoverTimes, failover, settled } from './lib/failover-run.ts';
import { loopbackStage, type Stage } from './lib/stage.ts';
import { progress, report, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:failover -- [options]

Each run starts two real daemons, lets the services settle on one node, kills everything on that node with SIGKILL, and
waits for the services to start on the peer. It verifies that nothing started before the fence was confirmed.

  --runs N        number of runs (5)
  --services K    number of services on the failing node (1)
  --keepalive MS  (200)
  --deadtime MS   (1000)
  --bmc           use network namespaces with ipmi_sim as BMC, fenced by a small ipmitool wrapper; requires root
  --fence-ipmilan with --bmc, use the real fence_ipmilan with power_wait=0
  --busy          keep all CPUs but one busy
  --tie-break     measure the node that must wait before it fences (see below)

The node whose services have the higher total priority fences first. The nodes agree on this before any failure. By
default the survivor runs an anchor service that outweighs the measured ones, so it fences immediately. With --tie-break
it runs nothing, and the measurement includes fence_delay (automatic, at least 2 s).

overheadMs is the time from kill to start, minus detection and the fence agent's run time. All times are in ms, from one clock.`;

const { numbers, flags } = options(HELP, { runs: 5, services: 1, keepalive: 200, deadtime: 1_000 }, [
  'bmc',
  'fence-ipmilan',
  'tie-break',
  'busy',
]);
if (flags.busy) keepBusy();

const settings = {
  services: numbers.services,
  keepaliveMs: numbers.keepalive,
  deadtimeMs: numbers.deadtime,
  anchor: !flags['tie-break'],
};

async function measure(run: number): Promise<FailoverTimes> {
  const stage: Stage = flags.bmc
    ? await bmcStage(settings, flags['fence-ipmilan'])
    : await loopbackStage(settings);
  try {
    await stage.boot();
    await settled(stage, settings.services, settings.anchor);
    // Wait for heartbeats to carry the fencing priorities, and vary the point of failure between two heartbeats.
    await sleep(3 * settings.keepaliveMs + (settings.keepaliveMs * run) / numbers.runs);
    return await failover(stage, settings.services);
  } catch (error) {
    progress(await stage.logs());
    throw error;
  } finally {
    await stage.end();
  }
}

const times: FailoverTimes[] = [];
for (let run = 0; run < numbers.runs; run++) {
  const time = await measure(run);
  progress(
    `run ${run + 1}: ${Object.entries(time)
      .map(([name, ms]) => `${name} ${ms.toFixed(1)}`)
      .join(', ')}`,
  );
  times.push(time);
}
const of = (pick: (time: FailoverTimes) => number) => spread(times.map(pick));
report({
  bench: 'failover',
  runs: numbers.runs,
  services: settings.services,
  fence: flags.bmc ? (flags['fence-ipmilan'] ? 'fence_ipmilan' : 'ipmitool') : 'process',
  tieBreak: flags['tie-break'],
  busy: flags.busy,
  deadtimeMs: settings.deadtimeMs,
  keepaliveMs: settings.keepaliveMs,
  detectionMs: of((time) => time.detection),
  agentMs: of((time) => time.agent),
  overheadMs: of((time) => time.overhead),
  killToStartMs: of((time) => time.killToStart),
  allStartedMs: of((time) => time.allStarted),
  fencedToAllStartedMs: of((time) => time.fencedToAllStarted),
  startedBeforeFence: 0,
});
