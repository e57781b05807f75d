/**
 * Random episodes with real daemons: link cuts, host crashes, BMC faults, restarts and operator commands, generated from a
 * seed. After all faults are repaired, every service must run exactly once. `PICKET_EPISODES=200 PICKET_SEED=1` sets the
 * count and the first seed. `PICKET_STEPS='two 1000; 1.5 crash n1'` runs the given steps (episode.ts, runner.ts).
 */
import { spawn } from 'node:child_process';
import { cp, mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, test } from 'vitest';
import { AS_UNIT } from '#test/lab/as-unit.ts';
import { labMissing, type PowerEvent } from '#test/lab/lab.ts';
import { until } from '#test/lab/until.ts';
import { missedDeadline, withContext } from '#test/runner/deadline.ts';
import { thorough } from '#test/runner/full-length.ts';
import { monotonicMs } from '../support/witnessed.ts';
import { bootCluster, type Cluster } from './cluster.ts';
import { type Episode, printEpisode, randomEpisode, readEpisode } from './episode.ts';
import { type Evidence, judgeHosts, judgeServices } from './judge.ts';
import { createRunner, type Runner } from './runner.ts';

const missing = await labMissing();
// The default seeds of CI give quick episodes on different kinds of clusters.
const { PICKET_EPISODES, PICKET_SEED = thorough ? '1' : '13', PICKET_STEPS } = process.env;
const count = Number(PICKET_EPISODES ?? (thorough ? 40 : 2));
const episodes: readonly (readonly [string, Episode])[] =
  PICKET_STEPS === undefined
    ? Array.from({ length: count }, (_, index) => Number(PICKET_SEED) + index).map((seed) => [
        `seed ${seed}`,
        randomEpisode(seed),
      ])
    : [['the given scenario', readEpisode(PICKET_STEPS)]];

/** The time allowed for recovery after all faults are repaired. */
const RECOVERY_TIMEOUT_MS = 60_000;

const pauses: { readonly from: number; readonly to: number }[] = [];
beforeAll(() => {
  const meter = startMeter();
  return () => void meter.kill('SIGKILL');
});

function startMeter() {
  const [file = '', ...args] = [...AS_UNIT, 'python3', join(import.meta.dirname, 'stall.py')];
  const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  child.stdout.on('data', (data: Buffer) => {
    for (const line of data.toString().trim().split('\n')) {
      const [from = 0, to = 0] = line.split(' ').map(Number);
      pauses.push({ from, to });
    }
  });
  return child;
}

async function evidenceOf({ lab, nodes, runs }: Cluster): Promise<Evidence> {
  const offset = Date.now() - monotonicMs();
  const power = new Map<string, readonly PowerEvent[]>();
  const powerCommands = new Map<string, readonly number[]>();
  for (const node of nodes) {
    power.set(
      node,
      (await lab.powerLog(node)).map(({ at, what }) => ({ at: at - offset, what })),
    );
    const orders = (await lab.orders(node)).filter(({ order }) => order === 'set power 0');
    powerCommands.set(
      node,
      orders.map(({ at }) => at - offset),
    );
  }
  const ends = new Map<string, readonly number[]>();
  for (const node of nodes) {
    const reports = (await lab.output(node)).matchAll(/^supervisor: picketd ended with (\d+)$/gm);
    ends.set(
      node,
      [...reports].map(([, code]) => Number(code)),
    );
  }
  return { runs: await runs(), power, powerCommands, ends };
}

/** The status of each node and what actually runs, for failure messages. */
async function knownOf(cluster: Cluster): Promise<string> {
  const all = await Promise.all(cluster.nodes.map((node) => cluster.status(node).catch(String)));
  const reports = all.map((one) =>
    typeof one === 'string'
      ? one
      : JSON.stringify({ node: one.node, view: one.view, waits: one.waits, services: one.services }),
  );
  return `\nrunning: ${JSON.stringify([...(await cluster.running())])}\n${reports.join('\n')}`;
}

/** Resolves when every service has been running for a while and no restriction remains. */
async function allRun(cluster: Cluster, runner: Runner): Promise<void> {
  let since = Number.POSITIVE_INFINITY;
  const check = async (): Promise<true | undefined> => {
    const lifted = await runner.lift();
    const all = (await cluster.running()).size === cluster.services.length;
    since = lifted && all ? Math.min(since, monotonicMs()) : Number.POSITIVE_INFINITY;
    return monotonicMs() - since > 1_500 ? true : undefined;
  };
  await until('every service runs', check, RECOVERY_TIMEOUT_MS, () => knownOf(cluster), 300);
}

/** Resolves when all nodes are members of one view, or one is excluded because of `fence_loop_limit`. */
async function allBack(cluster: Cluster): Promise<void> {
  const check = async (): Promise<true | undefined> => {
    const all = await Promise.all(cluster.nodes.map((node) => cluster.status(node).catch(() => undefined)));
    const out = all.some((one) => one?.conditions?.some(({ code }) => code.startsWith('fence.loop')));
    const [first] = all;
    const one = all.every(
      (status) =>
        status?.view?.epoch === first?.view?.epoch && status?.view?.members.length === cluster.nodes.length,
    );
    return out || one ? true : undefined;
  };
  await until('every node is a member', check, RECOVERY_TIMEOUT_MS, () => knownOf(cluster), 300);
}

/** Saves the logs and returns their directory. */
async function keep({ lab }: Cluster, runner: Runner): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'picket-episode-'));
  await writeFile(`${directory}/steps`, `${runner.log.join('\n')}\n`);
  await cp(lab.shared, `${directory}/shared`, { recursive: true });
  for (const node of lab.nodes)
    await cp(`${lab.directory}/nodes/${node}`, `${directory}/${node}`, { recursive: true });
  return directory;
}

describe.concurrent('after an episode, every service runs exactly once', () => {
  test.for(episodes)('%s', { timeout: 5 * 60_000 }, async ([name, episode], { skip }) => {
    skip(missing !== undefined, missing);
    const born = monotonicMs();
    const cluster = await bootCluster(episode.kind, episode.deadtime);
    try {
      const since = monotonicMs();
      const runner = createRunner(cluster);
      await runner.run(episode);
      const dead = await runner.repair();
      const repaired = monotonicMs();
      let [ran, back] = [0, 0];
      let late: Error | undefined;
      try {
        await allRun(cluster, runner);
        ran = monotonicMs() - repaired;
        if (dead !== undefined) await cluster.lab.boot(dead);
        await allBack(cluster);
        back = monotonicMs() - repaired;
        await allRun(cluster, runner);
      } catch (error) {
        late = error as Error;
      }
      const evidence = await evidenceOf(cluster);
      const grave = judgeServices(evidence);
      const violations = [...grave, ...judgeHosts(evidence)];
      const faults = late === undefined ? violations : [...violations, late.message];
      const still = Math.max(0, ...pauses.filter(({ to }) => to > since).map(({ from, to }) => to - from));
      const [begun, first, whole] = [since - born, ran, back].map((ms) => (ms / 1_000).toFixed(1));
      console.log(
        `${name} (${episode.kind}): ${faults.length === 0 ? 'ok' : 'FAULT'}; ${begun} s to start; after the repair, all services ran ` +
          `in ${first} s, all nodes in ${whole} s; the machine stalled for at most ${still.toFixed(0)} ms` +
          `${thorough ? `\n${[...faults, ...runner.log].join('\n')}` : ''}`,
      );
      if (faults.length === 0 && PICKET_STEPS === undefined) return;
      const directory = await keep(cluster, runner);
      console.log(`logs: ${directory}`);
      if (faults.length === 0) return;
      if (grave.length === 0 && still > episode.deadtime / 2) {
        const reason = `the machine stalled for ${still} ms`;
        // CI accepts no skipped test, and reruns the file instead.
        skip(thorough, reason);
        throw missedDeadline(new Error([reason, ...faults].join('\n')));
      }
      throw withContext(
        `${faults.join('\n')}\n\nto reproduce: PICKET_STEPS='${printEpisode(episode)}' npm run test:lab -- episodes\n` +
          `logs: ${directory}\n${runner.log.join('\n')}`,
        violations.length === 0 ? late : undefined,
      );
    } finally {
      await cluster.lab.destroy();
    }
  });
});
