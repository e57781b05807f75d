/** bench:reporting measures how long reporting delays the coordinator's heartbeats in a large cluster. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { createControlClient } from '#src/api/client.ts';
import { requireSuccess } from '#src/api/replies.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { commandFile } from '#src/host/installation.ts';
import { clusterTrials } from '#src/reporting/status/trials.ts';
import { options } from './lib/args.ts';
import { config, startNode } from './lib/large-cluster.ts';
import type { Request } from './lib/measured-coordinator.ts';
import type { Stalls } from './lib/stall-meter.ts';
import { progress, report, spread } from './lib/stats.ts';

const HELP = `Usage: npm run bench:reporting -- [--seconds N]

Run 16 nodes with 300 guests, and measure the coordinator's main thread for N seconds (7) in each phase. "total" is its
longest stall, and "reporting" the longest time that reporting took within one stall. Both are given in real time and in
the thread's CPU time. statusMs is the response time of the detailed status. "unanswered" counts the failed requests and
the fallbacks to the summary, which are expected only while the reporter starts.`;

const { numbers } = options(HELP, { seconds: 7 });
const directory = mkdtempSync(`${tmpdir()}/picket-bench-`);
const command = readFileSync(commandFile('picketd'), 'utf8').split('exec "$node"').at(-1) ?? '';
const coordinator = fork(`${import.meta.dirname}/lib/measured-coordinator.ts`, [directory], {
  execArgv: command.replace('$pages', 'off').match(/--\S+/g) ?? [],
  env: { ...process.env, MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '131072' },
});
coordinator.on('exit', () => process.exit(1));
process.on('exit', () => {
  coordinator.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});
await once(coordinator, 'message');
const [peer] = await Promise.all(config.nodes.slice(1).map((node) => startNode(node, directory)));
if (peer === undefined) throw new Error('the cluster has no peers');
// The commands arrive through a peer, so that they are not attributed to reporting.
const { summary, core, service, restrict } = peer.node;
const operator = createControlClient(`${directory}/control.sock`);
const reader = createControlClient(`${directory}/status.sock`);
const count = (state: string): number => summary().services.filter((one) => one.state === state).length;
const isDetailed = ({ conditions = [] }: StatusDocument): boolean =>
  conditions.every(({ code }) => code !== 'status.incomplete');

async function until(what: string, isDone: () => boolean): Promise<void> {
  progress(`waiting until ${what}`);
  for (const end = performance.now() + 120_000; !isDone(); await sleep(250))
    if (performance.now() > end) throw new Error(`timed out waiting until ${what}`);
}

async function send(request: Request): Promise<Stalls> {
  coordinator.send(request);
  return (await once(coordinator, 'message'))[0];
}

/** A phase with clients is extended by up to 10 s until they have received detailed results. */
async function measure(phase: string, hasClients: boolean, request: Request = 'read'): Promise<object> {
  if (summary().view?.coordinator !== 'node1') throw new Error('node1 is not the coordinator');
  await send(request);
  const end = performance.now() + numbers.seconds * 1_000;
  const statusMs: number[] = [];
  const done = { changes: 0, metrics: 0, why: 0, unanswered: 0 };
  const isServed = (): boolean => !hasClients || (statusMs.length > 1 && done.why > 0 && done.metrics > 0);
  const isOver = (): boolean => performance.now() > end + (isServed() ? 0 : 10_000);
  async function repeat(pause: number, work: () => Promise<unknown>): Promise<void> {
    while (!isOver()) await work().then(() => sleep(pause));
  }
  async function status(client: typeof reader): Promise<void> {
    const began = performance.now();
    if (isDetailed(await client.status())) statusMs.push(performance.now() - began);
    else done.unanswered += 1;
  }
  async function change(): Promise<void> {
    const verb = summary().services[0]?.frozen ? 'thaw' : 'freeze';
    requireSuccess(await service({ verb, service: 'vm:g0', who: 'bench' }));
    done.changes += 1;
  }
  const clients = [
    () => status(operator),
    () => status(reader),
    () => reader.metrics().then(() => done.metrics++),
    () => reader.why('vm:g299').then(() => done.why++),
  ];
  await Promise.all([
    repeat(500, change),
    ...(hasClients ? clients : []).map((one) => repeat(100, () => one().catch(() => done.unanswered++))),
  ]);
  const result = {
    phase,
    ...(await send('read')),
    waiting: count('stopped'),
    ...done,
    ...(hasClients && { statusMs: spread(statusMs) }),
  };
  progress(JSON.stringify(result));
  return result;
}

const allRun = (): Promise<void> =>
  until('all guests run', () => count('started') === config.services.length);
const standbys = config.nodes.slice(-6).map(({ name }) => name);

await allRun();
const trials = [...clusterTrials(core.state.ledger, core.state.view).values()].flat().length;
const phases = [await measure('running, core alone', false)];
await Promise.all(standbys.map((node) => restrict({ verb: 'standby', node, stop: true })));
await until('guests wait', () =>
  summary().services.every(
    ({ owner, state }) => state === 'stopped' || (state === 'started' && !standbys.includes(owner ?? '')),
  ),
);
phases.push(await measure('waiting, core alone', false));
phases.push(await measure('waiting, reporter starts', true, 'start-reporter'));
phases.push(await measure('waiting', true));
await Promise.all(standbys.map((node) => restrict({ verb: 'online', node, stay: true })));
await allRun();
phases.push(await measure('running', true));
// A part that is running when the process is killed would be blamed, and left out of the restart.
await reader.status();
phases.push(await measure('running, reporter restarts', true, 'kill-reporter'));
const statusKiB = JSON.stringify(await reader.status()).length >> 10;
report({
  bench: 'reporting',
  nodes: config.nodes.length,
  guests: config.services.length,
  trials,
  statusKiB,
  phases,
});
process.exit(0);
