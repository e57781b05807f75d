/** bench:drbd measures the cost of DRBD devices in a failover, in a live migration, and while idle. */
import { loadavg } from 'node:os';
import { drbdMissing } from '#test/lab/drbd.ts';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import { options } from './lib/args.ts';
import { migration, quietCalls, type TakeOver, takeOver, twoAllowed } from './lib/drbd.ts';
import { type DeadHost, deadHost } from './lib/drbd-dead-host.ts';
import { createDeviceHosts } from './lib/drbd-hosts.ts';
import { progress, report, type Spread, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:drbd -- [options]

Run two hosts (namespaces) with real daemons and ipmi_sim. DRBD 8.4 is simulated, with drbdadm, drbdsetup and the real
fence-peer handler as separate programs. Requires root and the test packages.

  --devices K   number of services, each with one device, all on one host (30)
  --seconds S   length of the idle period (60)
  --runs N      number of failovers (3)
  --parallel M  max_parallel in cluster.xml: concurrent starts per host (8, the default)
  --pairs P     number of migrations, each of one guest with a device and one without (10)
  --guests G    number of guests on the host that loses power (10)
  --only A,B    run only these measurements: devices (quiet, promoted), migrations (device, allowed), dead-host

quiet: calls to the DRBD tools while idle. Target: none.
promoted: time from the confirmed fence to the last promotion on the survivor. Target: under 3000.
device: extra time that picket migrate takes for a guest with a device. Target: a median under 300.
allowed: time after the migration until both hosts allow only one Primary. Target: under 2000.
dead host: time from a power loss to the last guest's start call, with the settings of picket init. Each node fails once.

For a quick run, use --seconds 10 --runs 1 --pairs 3. All times are in ms.`;

const { numbers, lists } = options(
  HELP,
  { devices: 30, seconds: 60, runs: 3, parallel: 8, pairs: 10, guests: 10 },
  [],
  { only: ['devices', 'migrations', 'dead-host'] },
);
const missing = await drbdMissing();
if (missing !== undefined) throw new Error(`bench:drbd ${missing}`);

interface Devices {
  readonly calls: number;
  readonly takeOvers: readonly TakeOver[];
}

async function measureDevices(): Promise<Devices> {
  const hosts = await createDeviceHosts(numbers.devices, numbers.parallel);
  try {
    const [first, second] = await Promise.all(hosts.lab.nodes.map((node) => hosts.boot(node)));
    if (first === undefined || second === undefined) throw new Error('two hosts are needed');
    const events = { n1: first, n2: second };
    await hosts.settled('n1');
    const calls = await quietCalls(hosts, numbers.seconds);
    for (const { what } of calls) progress(`quiet: ${what}`);
    const takeOvers: TakeOver[] = [];
    for (let run = 0; run < numbers.runs; run++) {
      const [victim, survivor] = run % 2 === 0 ? (['n1', 'n2'] as const) : (['n2', 'n1'] as const);
      const found = await takeOver(hosts, events[survivor], victim, numbers.devices);
      takeOvers.push(found);
      progress(`failover ${run + 1}: ${found.fencedToLast}\n  ${found.steps.join('\n  ')}`);
      if (run + 1 === numbers.runs) break;
      await hosts.lab.setBootDelay(victim, 0);
      events[victim] = await hosts.boot(victim);
      await hosts.settled(survivor);
    }
    return { calls: calls.length, takeOvers };
  } catch (error) {
    progress(await hosts.logs());
    throw error;
  } finally {
    await hosts.end();
  }
}

interface Migrations {
  readonly plain: readonly number[];
  readonly replicated: readonly number[];
  readonly allowed: readonly number[];
}

async function measureMigrations(): Promise<Migrations> {
  const hosts = await createGuestHosts({ plain: { home: 'n1' }, g1: { home: 'n1', drbd: true } });
  try {
    const [plain, replicated, allowed]: [number[], number[], number[]] = [[], [], []];
    for (let pair = 0; pair < numbers.pairs; pair++) {
      const to = pair % 2 === 0 ? 'n2' : 'n1';
      const withDevice = async (): Promise<void> => {
        replicated.push(await migration(hosts, 'service:g1', to));
        allowed.push(await twoAllowed(hosts, 'g1'));
      };
      // Alternate the order, because the second migration runs while the hosts are still cleaning up after the first.
      const isFirst = pair % 4 >= 2;
      if (isFirst) await withDevice();
      plain.push(await migration(hosts, 'vm:plain', to));
      if (!isFirst) await withDevice();
      await Promise.all(['plain', 'g1'].map((name) => hosts.guest(name).ticks()));
      progress(
        `migration ${pair + 1}: ${[plain, replicated, allowed].map((all) => all.at(-1)?.toFixed(0)).join(', ')} (plain, device, allowed)`,
      );
    }
    await hosts.neverTwice();
    return { plain, replicated, allowed };
  } catch (error) {
    progress(await hosts.logs());
    throw error;
  } finally {
    await hosts.destroy();
  }
}

type Figures = Readonly<Record<string, unknown>>;

const format = ({ min, median, max }: Spread): string => `${median} ms (${min} to ${max})`;

function deviceFigures({ calls, takeOvers }: Devices): Figures {
  const promotedMs = spread(takeOvers.map(({ fencedToLast }) => fencedToLast));
  progress(`fence to last of ${numbers.devices} promotions: ${format(promotedMs)}, target 3000`);
  progress(`tool calls for ${numbers.devices} idle devices in ${numbers.seconds} s: ${calls}, target 0`);
  return {
    devices: numbers.devices,
    runs: numbers.runs,
    promotedMs,
    firstPromotedMs: spread(takeOvers.map(({ fencedToFirst }) => fencedToFirst)),
    promotionCalls: spread(takeOvers.map((one) => one.calls)),
    quietSeconds: numbers.seconds,
    quietCalls: calls,
  };
}

function migrationFigures({ plain, replicated, allowed }: Migrations): Figures {
  const deviceMs = spread(replicated.map((ms, index) => ms - (plain[index] ?? Number.NaN)));
  const allowedMs = spread(allowed);
  progress(`extra migration time with a device: ${format(deviceMs)}, target 300`);
  progress(`two Primaries allowed after a migration: ${format(allowedMs)}, target 2000`);
  return {
    pairs: numbers.pairs,
    deviceMs,
    migrationMs: spread(replicated),
    plainMigrationMs: spread(plain),
    allowedMs,
  };
}

async function deadHostFigures(): Promise<Figures> {
  const deadHostMs: Record<string, DeadHost> = {};
  for (const victim of ['n1', 'n2']) {
    const times = await deadHost(victim, numbers.guests, numbers.parallel);
    deadHostMs[victim] = times;
    const steps = Object.entries(times).map(([step, ms]) => `${step} ${ms}`);
    progress(`${victim} loses power with ${numbers.guests} guests: ${steps.join(', ')}`);
  }
  return { guests: numbers.guests, deadHostMs };
}

const load = [loadavg()[0]];
const figures = {
  ...(lists.only.includes('devices') && deviceFigures(await measureDevices())),
  ...(lists.only.includes('migrations') && migrationFigures(await measureMigrations())),
  ...(lists.only.includes('dead-host') && (await deadHostFigures())),
};
load.push(loadavg()[0]);
report({ bench: 'drbd', parallel: numbers.parallel, ...figures, load });
