/** Compares a drain with serial runs of `virsh migrate --live`. Run this file directly to measure only this row. */
import { cpus } from 'node:os';
import type { Lab } from '#test/lab/lab.ts';
import { libvirtUri } from '#test/lab/libvirt.ts';
import { createMigrationHosts, type MigrationHosts, RESERVED_MIB } from '#test/lab/migration-hosts.ts';
import { picketd } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { installReleased } from '#test/released/install.ts';
import { options } from '../lib/args.ts';
import { drain } from '../lib/guests.ts';
import { progress, report } from '../lib/stats.ts';

const CASES = {
  files: { contents: 'files', megabits: 1_000 },
  fast: { contents: 'files', megabits: 10_000 },
  random: { contents: 'random', megabits: 1_000 },
} as const;

/**
 * On a virtual machine, the first access to a page can cost as much CPU time as its compression. The guests' memory is
 * therefore in files, which the target allocates before each measurement.
 */
const MEMORY = '/run/guest-memory';

export interface DrainFigures {
  readonly seconds: number;
  /** The average rate on the source's cards. */
  readonly megabits: number;
  /** The median round trip between the hosts, which every write to DRBD waits for. */
  readonly roundTripMs: number;
  /** The average number of busy CPUs. Both hosts share those of this machine. */
  readonly busyCpus: number;
}

export interface DrainRow {
  readonly picket: DrainFigures;
  readonly virsh: DrainFigures;
  readonly released?: DrainFigures | undefined;
}

export interface DrainOptions {
  readonly guests?: number;
  /** The memory of each guest, of which a quarter stays unused. */
  readonly mib?: number;
  readonly cases?: readonly string[];
  /** Also measures the previous release, on a second pair of hosts. This adds about two minutes. */
  readonly released?: boolean;
}

/** Rejects if a guest's memory changes, or if a guest reboots. */
export async function measureDrain(given: DrainOptions = {}): Promise<Readonly<Record<string, DrainRow>>> {
  const current = await measure(given, false);
  const previous = given.released === true ? await measure(given, true) : {};
  return Object.fromEntries(
    Object.entries(current).map(([label, { picket, virsh }]) => [
      label,
      { picket, virsh: virsh as DrainFigures, released: previous[label]?.picket },
    ]),
  );
}

type Measured = Record<string, { picket: DrainFigures; virsh: DrainFigures | undefined }>;

/** Only the run with this checkout measures virsh. */
async function measure(
  { guests = 4, mib = 1024, cases = Object.keys(CASES) }: DrainOptions,
  isReleased: boolean,
): Promise<Measured> {
  const managed = Array.from({ length: guests }, (_, index) => `d${index + 1}`);
  const unmanaged = isReleased ? [] : managed.map((name) => `v${name}`);
  const plan = { home: 'n1', memory: RESERVED_MIB + mib + 2, memoryDirectory: MEMORY, idle: true };
  const hosts = await createMigrationHosts(
    Object.fromEntries(managed.map((name) => [name, plan])),
    isReleased ? { daemon: releasedDaemon } : {},
  );
  try {
    for (const name of unmanaged) {
      const guest = await hosts.libvirt.addGuest(name, plan);
      await hosts.shell('n1', `virsh create ${guest.xmlFile}`);
      await until(`the boot of ${name}`, async () => (await guest.console())[0]);
    }
    const all = [...managed, ...unmanaged];
    const checksums = async (node: string): Promise<string> =>
      (await Promise.all(all.map((name) => hosts.checksum(node, name, mib)))).join('');
    const results: Measured = {};
    /** Each file is removed just before another one is allocated, which is several times faster with recycled pages. */
    const unused: (readonly [node: string, name: string])[] = [];
    let filledWith: string | undefined;
    let [from, to] = ['n1', 'n2'];
    for (const [label, { contents, megabits }] of Object.entries(CASES)) {
      if (!cases.includes(label)) continue;
      await hosts.setSpeed(megabits);
      if (contents !== filledWith)
        await Promise.all(all.map((name) => hosts.fill(from, name, contents, Math.floor(mib * 0.75))));
      filledWith = contents;
      const before = await checksums(from);
      const move = async (names: readonly string[], work: () => Promise<number>): Promise<DrainFigures> => {
        for (const name of names) {
          const stale = unused.shift();
          if (stale !== undefined) await hosts.shell(stale[0], `rm ${MEMORY}/${stale[1]}`);
          await hosts.shell(
            to,
            `dd if=/dev/zero of=${MEMORY}/${name} bs=1M count=${plan.memory}; chmod 666 ${MEMORY}/${name}`,
          );
        }
        const figures = await hosts.watch.paused(() => observe(hosts, from, to, work));
        unused.push(...names.map((name) => [from, name] as const));
        return figures;
      };
      const migrateSerially = async (): Promise<number> => {
        const begin = performance.now();
        const uri = libvirtUri(hosts.lab.address(to, 'lan0'));
        for (const name of unmanaged) await hosts.shell(from, `virsh migrate --live ${name} ${uri}`);
        return performance.now() - begin;
      };
      const virsh = isReleased ? undefined : await move(unmanaged, migrateSerially);
      const picket = await move(managed, () => drain(hosts, from, managed));
      if ((await checksums(to)) !== before) throw new Error(`the memory of a guest has changed (${label})`);
      results[label] = { picket, virsh };
      progress(`${label}: ${JSON.stringify(results[label])}`);
      [from, to] = [to, from];
    }
    for (const name of managed) if ((await hosts.boots(name)) !== 1) throw new Error(`${name} has rebooted`);
    await hosts.neverTwice();
    return results;
  } catch (error) {
    progress(await hosts.logs());
    throw error;
  } finally {
    await hosts.destroy();
  }
}

function releasedDaemon(lab: Lab, node: string): string {
  installReleased(`${lab.shared}/released`);
  return `exec ${picketd(lab, node, `${lab.shared}/released`)}\n`;
}

const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);

/** `work` resolves with its duration in ms. */
async function observe(
  { lab, shell }: MigrationHosts,
  from: string,
  to: string,
  work: () => Promise<number>,
): Promise<DrainFigures> {
  const sent = async (): Promise<number> =>
    Number(await shell(from, `cd /sys/class/net; echo $(($(cat eth[01]/statistics/tx_bytes | paste -sd+)))`));
  const before = await sent();
  const ping = await shell(from, `ping -i 0.023 ${lab.address(to, 'lan0')} >/run/ping 2>&1 & echo $!`);
  const [begin, idle] = [performance.now(), idleMs()];
  const ms = await work();
  const busyCpus = cpus().length - (idleMs() - idle) / (performance.now() - begin);
  const replies = await shell(from, `kill ${ping.trim()}; cat /run/ping`);
  const trips = [...replies.matchAll(/time=([\d.]+)/g)].map(([, time]) => Number(time)).sort((a, b) => a - b);
  return {
    seconds: Math.round(ms / 100) / 10,
    megabits: Math.round((((await sent()) - before) * 8) / ms / 1_000),
    roundTripMs: trips[trips.length >> 1] ?? Number.NaN,
    busyCpus: Math.round(busyCpus * 100) / 100,
  };
}

const HELP = `Usage: node bench/patch-day/drain.ts [options]

Drain a host with the libvirt and QEMU of Debian 13, and migrate as many equal guests with virsh. Requires root and the
test packages.

  --guests N   number of guests (4)
  --mib M      memory of each guest (1024)
  --cases A,B  files and random at 1 Gbit/s; fast, which is files at 10 Gbit/s (all)
  --released   also measure the previous release`;

if (import.meta.main) {
  const { numbers, flags, lists } = options(HELP, { guests: 4, mib: 1024 }, ['released'], {
    cases: Object.keys(CASES),
  });
  report({ bench: 'drain', ...(await measureDrain({ ...numbers, ...flags, cases: lists.cases })) });
}
