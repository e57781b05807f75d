/** bench:guests measures the restart of a crashed guest, Picket's live migration overhead, and draining a host. */
import { loadavg } from 'node:os';
import { createGuestHosts, type GuestHosts, type GuestPlan } from '#test/lab/guest-hosts.ts';
import { type Guest, libvirtMissing } from '#test/lab/libvirt.ts';
import { options } from './lib/args.ts';
import { type DeathTimes, death, drain, limitLinks, picketMigration, virshMigration } from './lib/guests.ts';
import { measurePauses } from './lib/migration-pause.ts';
import { progress, report, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:guests -- [options]

Run two hosts (namespaces) with real daemons, a real libvirt each, ipmi_sim, and 4 MiB guests under QEMU without KVM.
Requires root and the test packages.

  --runs N     number of guest crashes, and of migrations by Picket and by virsh (10)
  --guests K   number of guests on the drained host (8)
  --drains N   number of drains by Picket and by virsh (3)
  --fill M     MiB of additional memory that each drained guest fills with data (16)
  --rate R     Mbit/s of the link during the drains (50)
  --pauses N   number of migrations of a 3 GiB guest by Picket and by virsh, for each page size (5)
  --parts A,B  the parts to run: basic, pause (all)

death: time from SIGKILL of the guest's QEMU until Picket detects it, calls the agent's start, and finishes the start.
Target: called under 300.
migration: duration of picket migrate, alternating with virsh migrate of another guest with the same options.
overheadMs is the difference within each pair. Target: under 300.
drain: duration of picket standby --wait, compared with serial virsh migrations of as many equal guests over the same
limited link. drainPercent is Picket's time in percent of virsh's, within each pair. Target: at most 115.
live means that no guest was stopped.
pause: time from QEMU's STOP on the source to its RESUME on the target, with huge and with small pages. Requires 10 GiB
of memory. Target: at most 150 more than virsh.

Both hosts are polled throughout, and the benchmark fails if a guest ever runs on both. All times are in ms.`;

const { numbers, lists } = options(
  HELP,
  { runs: 10, guests: 8, drains: 3, fill: 16, rate: 50, pauses: 5 },
  [],
  {
    parts: ['basic', 'pause'],
  },
);
const missing = await libvirtMissing();
if (missing !== undefined) throw new Error(`bench:guests ${missing}`);

const drained = Array.from({ length: numbers.guests }, (_, index) => `d${index + 1}`);
const plans: Record<string, GuestPlan> = { g1: { home: 'n1' }, g2: { home: 'n1' } };
for (const name of drained) plans[name] = { home: 'n1', fill: numbers.fill };

/** Starts unmanaged guests on n1. */
async function ownGuests(hosts: GuestHosts, names: readonly string[], fill = 0): Promise<readonly Guest[]> {
  return await Promise.all(
    names.map(async (name) => {
      const guest = await hosts.libvirt.addGuest(name, { fill });
      await guest.define('n1');
      const { code, stderr } = await hosts.libvirt.virsh('n1', 'start', name);
      if (code !== 0) throw new Error(stderr);
      await guest.ticks();
      return guest;
    }),
  );
}

async function measure(hosts: GuestHosts): Promise<Readonly<Record<string, unknown>>> {
  const deaths: DeathTimes[] = [];
  for (let run = 0; run < numbers.runs; run++) {
    deaths.push(await death(hosts, 'n1', 'g1'));
    progress(`death ${run + 1}: ${JSON.stringify(deaths.at(-1))}`);
  }

  const [plain] = await ownGuests(hosts, ['plain']);
  if (plain === undefined) throw new Error('no guest to compare with');
  const [byPicket, byVirsh]: [number[], number[]] = [[], []];
  for (let run = 0; run < numbers.runs; run++) {
    const [from, to] = run % 2 === 0 ? (['n1', 'n2'] as const) : (['n2', 'n1'] as const);
    byVirsh.push(await virshMigration(hosts, plain, from, to));
    byPicket.push(await picketMigration(hosts, 'g2', to));
    progress(`migration ${run + 1}: virsh ${byVirsh.at(-1)}, picket ${byPicket.at(-1)}`);
  }
  await hosts.libvirt.virsh('n1', 'destroy', plain.name);
  await hosts.libvirt.virsh('n2', 'destroy', plain.name);
  // Otherwise Picket would drain these too, and move more guests than virsh.
  const control = await hosts.control('n1');
  for (const name of ['g1', 'g2']) await control.service({ verb: 'disable', service: `vm:${name}` });

  const others = await ownGuests(
    hosts,
    drained.map((name) => `v${name}`),
    numbers.fill,
  );
  for (const name of drained) await hosts.guest(name).ticks();
  await limitLinks(hosts, numbers.rate);
  const [drainedByPicket, drainedByVirsh]: [number[], number[]] = [[], []];
  for (let run = 0; run < numbers.drains; run++) {
    const [from, to] = run % 2 === 0 ? (['n1', 'n2'] as const) : (['n2', 'n1'] as const);
    const byVirshNow = async (): Promise<void> => {
      const begin = performance.now();
      for (const guest of others) await virshMigration(hosts, guest, from, to);
      drainedByVirsh.push(performance.now() - begin);
    };
    // Alternate the order, because the second drain runs while the hosts are still cleaning up after the first.
    const isFirst = run % 4 >= 2;
    if (!isFirst) await byVirshNow();
    drainedByPicket.push(await drain(hosts, from, drained));
    if (isFirst) await byVirshNow();
    progress(`drain ${run + 1}: virsh ${drainedByVirsh.at(-1)}, picket ${drainedByPicket.at(-1)}`);
  }
  const boots = await Promise.all(drained.map((name) => hosts.boots(name)));
  await hosts.neverTwice();
  return {
    runs: numbers.runs,
    guests: numbers.guests,
    noticedMs: spread(deaths.map(({ noticed }) => noticed)),
    startCalledMs: spread(deaths.map(({ called }) => called)),
    startedMs: spread(deaths.map(({ started }) => started)),
    migrationMs: spread(byPicket),
    virshMigrationMs: spread(byVirsh),
    overheadMs: spread(byPicket.map((ms, index) => ms - (byVirsh[index] ?? Number.NaN))),
    drainMs: spread(drainedByPicket),
    virshDrainMs: spread(drainedByVirsh),
    drainPercent: spread(
      drainedByPicket.map((ms, index) => (100 * ms) / (drainedByVirsh[index] ?? Number.NaN)),
    ),
    live: boots.every((count) => count === 1),
    twice: 0,
  };
}

async function measureBasics(): Promise<Readonly<Record<string, unknown>>> {
  // No host fails here, and the drains saturate the links of the heartbeats.
  const hosts = await createGuestHosts(plans, { deadtime: '15s' });
  try {
    return await measure(hosts);
  } catch (error) {
    progress(await hosts.logs());
    throw error;
  } finally {
    await hosts.destroy();
  }
}

report({
  bench: 'guests',
  ...(lists.parts.includes('basic') && (await measureBasics())),
  ...(lists.parts.includes('pause') && {
    pause: {
      huge: await measurePauses('huge', numbers.pauses),
      small: await measurePauses('small', numbers.pauses),
    },
  }),
  load: loadavg()[0],
});
