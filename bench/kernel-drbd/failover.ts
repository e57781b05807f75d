/** Resumes and promotes all devices, first with a script and then with Picket. The times come from the kernel log. */
import { createControlClient } from '#src/api/client.ts';
import { until } from '#test/lab/until.ts';
import { startPicket, statusOf, WAIT_MS } from '#test/vm/cluster.ts';
import type { VmLab } from '#test/vm/lab.ts';
import { configure, createResources, forAll, IN_SYNC, logged, onBoth, shell, waitFor } from './hosts.ts';

const RESUMED = 'cs:WFConnection ro:Primary.* C r';
const PROMOTION = 'role( Secondary -> Primary )';

const withHandler = (command: string): string =>
  `disk { fencing resource-and-stonith; } handlers { fence-peer "${command}"; }`;

/** The CPU seconds that each process and its exited children have used, by `PID NAME`. */
function cpuTimes(stats: string): ReadonlyMap<string, number> {
  return new Map(
    [...stats.matchAll(/^(\d+) \((kworker|drbd_|.*).*\) (.*)/gm)].flatMap(([, pid, name, rest = '']) => {
      const fields = rest.split(' ');
      const seconds = (index: number): number => (Number(fields[index]) + Number(fields[index + 1])) / 100;
      return [
        [`${pid} ${name}`, seconds(11)],
        [`${pid} children of ${name}`, seconds(13)],
      ] as const;
    }),
  );
}

/** Records the kernel log and the CPU usage of a host during `work`. Times are in ms of the host's wall clock. */
async function observe(lab: VmLab, node: string, work: () => Promise<unknown>) {
  const stats = 'cat /proc/[0-9]*/stat || true';
  const before = cpuTimes(await shell(lab, node, `dmesg -C; ${stats}`));
  await work();
  const output = await shell(lab, node, `${stats}; date +clock=%s%3N >/dev/kmsg; dmesg`);
  const used = new Map<string, number>();
  for (const [key, seconds] of cpuTimes(output)) {
    const name = key.replace(/^\d+ /, '');
    used.set(name, (used.get(name) ?? 0) + seconds - (before.get(key) ?? 0));
  }
  const busiest = [...used].filter(([, seconds]) => seconds >= 0.5);
  const uptimes = (text: string): number[] =>
    output
      .split('\n')
      .flatMap((line) => (line.includes(text) ? 1_000 * Number.parseFloat(line.slice(1)) : []));
  const booted = Number(/clock=(\d+)/.exec(output)?.[1]) - Number(uptimes('clock=')[0]);
  const timesOf = (text: string): number[] => uptimes(text).map((uptime) => booted + uptime);
  return {
    timesOf,
    since: (began: number | undefined, text: string) => ({
      firstMs: Math.round(Math.min(...timesOf(text)) - Number(began)),
      lastMs: Math.round(Math.max(...timesOf(text)) - Number(began)),
      cpuSeconds: Object.fromEntries(busiest.map(([name, seconds]) => [name, Number(seconds.toFixed(1))])),
    }),
  };
}

export async function measureFailover(lab: VmLab, count: number): Promise<object> {
  async function reconnect(): Promise<void> {
    await lab.heal('n2', 'lan1');
    await onBoth(lab, waitFor(count, IN_SYNC));
  }

  async function resume(script?: () => Promise<void>): Promise<object> {
    const { since, timesOf } = await observe(lab, 'n1', async () => {
      await lab.cut('n2', 'lan1');
      await script?.();
      await shell(lab, 'n1', waitFor(count, RESUMED, 2));
    });
    return since(timesOf('susp( 0 -> 1 )')[0], 'susp( 1 -> 0 )');
  }

  async function resumeByScript(): Promise<void> {
    await shell(lab, 'n2', `${waitFor(count, 'cs:WFConnection', 0.2)}; ${forAll(count, 'outdate {}')}`);
    await shell(lab, 'n1', `${waitFor(count, 'cs:WFConnection', 0.2)}; ${forAll(count, 'resume-io {}')}`);
  }

  async function promoteByScript(): Promise<object> {
    await lab.cut('n2', 'lan1');
    await onBoth(lab, waitFor(count, 'cs:WFConnection'));
    const { since, timesOf } = await observe(lab, 'n1', () =>
      shell(lab, 'n1', `echo promoting >/dev/kmsg; ${forAll(count, 'primary {}')}`),
    );
    return since(timesOf('promoting')[0], PROMOTION);
  }

  async function promoteByPicket(): Promise<object> {
    await lab.powerOff('n1');
    await until(
      'the fence',
      async () => (await lab.console('n2')).includes('[node.fenced]') || undefined,
      WAIT_MS,
    );
    const { since } = await observe(lab, 'n2', () => shell(lab, 'n2', waitFor(count, RESUMED, 2)));
    const events = await createControlClient(lab.socket('n2')).withTimeout(WAIT_MS).events(0);
    const fenced = events.findLast(({ name }) => name === 'node.fenced');
    return since(fenced && new Date(fenced.at).getTime(), PROMOTION);
  }

  /** Waits until n1 runs all services, and then up to 30 s until both hosts are mostly idle. */
  async function settle(): Promise<void> {
    const isStarted = async (): Promise<true | undefined> =>
      (await statusOf(lab, 'n1'))?.services.filter(
        ({ state, owner }) => state === 'started' && owner === 'n1',
      ).length === count || undefined;
    await until('all services on n1', isStarted, WAIT_MS, undefined, 5_000);
    await onBoth(
      lab,
      `for _ in $(seq 6); do if vmstat 5 2 | awk 'END { exit $15 < 50 }'; then break; fi; done`,
    );
  }

  await createResources(lab, count, 1, withHandler('exit 7'));
  const scriptPromotion = logged('promotion by a script', await promoteByScript());
  await reconnect();
  await configure(lab, withHandler('exit 1'));
  const scriptResume = logged('resume by a script', await resume(resumeByScript));
  await reconnect();
  await configure(lab, withHandler('/usr/bin/picket-drbd-fence-peer --timeout 85'));
  await Promise.all(lab.nodes.map((node) => startPicket(lab, node)));
  await settle();
  // The virtual hosts disable the daemon's real-time priority. Without it, the handlers starve the heartbeats.
  await onBoth(lab, 'chrt --all-tasks --reset-on-fork --rr --pid 10 "$(systemctl show -P MainPID picket)"');
  const picketResume = logged('resume by Picket', await resume());
  await reconnect();
  await settle();
  if ((await Promise.all(lab.nodes.map((node) => lab.orders(node)))).flat().length > 0)
    throw new Error('the cut of the replication link caused a fence');
  const picketPromotion = logged('promotion by Picket', await promoteByPicket());
  return { scriptResume, picketResume, scriptPromotion, picketPromotion };
}
