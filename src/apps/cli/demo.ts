/**
 * `picket demo`: runs a two-node cluster with three services on this machine. One node fails and is fenced, its peer
 * takes over, and the services move back when the node rejoins. The daemons, heartbeats and fencing are real, but the
 * nodes are process groups instead of machines.
 */
import { spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { createControlClient } from '#src/api/client.ts';
import { askForLink, webPlaces } from '#src/api/web-links.ts';
import { user } from '#src/apps/cli/shared/user.ts';
import { type Clock, errorMessage, type Millis, pause } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { commandFile } from '#src/host/installation.ts';
import { createRandom } from '#src/host/random.ts';
import { type Cluster, prepareCluster } from './demo/cluster.ts';
import { DEMO_CLUSTER, NODES, SERVICES } from './demo/demo-cluster.ts';
import {
  DYING,
  demoUsageHints,
  endingTable,
  endingText,
  FORMING,
  OPENING,
  RETURNING,
} from './demo/explanations.ts';
import type { LocalNode } from './demo/node.ts';
import { type Observer, observe } from './demo/observer.ts';
import { outcome, poweredOn, startOn } from './demo/outcome.ts';
import { createDemoPrinter, type DemoPrinter } from './demo/printer.ts';
import { CliError } from './shared/run.ts';
import { palette, print, printJson, width } from './shared/terminal.ts';

const VALID_MS: Millis = 12 * 3_600_000;
const START_MS: Millis = 30_000;
const POLL_MS: Millis = 100;

interface DemoOptions {
  /** Leave the cluster running after the scenario, until Ctrl-C. */
  readonly keep?: boolean;
  /** Print one JSON object as the last line. */
  readonly json?: boolean;
}

/** Timeout for each step of the scenario, in ms. */
const STEP_TIMEOUT_MS = 30_000;
const READING_MS = 2_000;
/** Polling interval for the simulated power buttons. */
const BUTTON_MS = 500;
const [VICTIM, SURVIVOR] = NODES;

/** Whatever the outcome, all of the demo's processes and files are gone when the promise settles. */
export async function runDemo(options: DemoOptions): Promise<number> {
  const clock = createClock();
  const cluster = await prepareCluster(DEMO_CLUSTER, { clock, random: createRandom() });
  const observer = observe(clock);
  const printer = createDemoPrinter({ clock, print, paint: palette(), width: width(), nodes: NODES });
  observer.onSeen(printer.hear);
  const interrupted = new Promise<number>((resolve) => {
    process.once('SIGINT', () => resolve(130));
    process.once('SIGTERM', () => resolve(143));
  });
  try {
    return await Promise.race([interrupted, runScenario({ clock, cluster, observer, printer }, options)]);
  } catch (error) {
    printer.flush();
    const logs = cluster.nodes.map((node) => `--- last lines of ${node.name}'s log\n${node.logTail(15)}`);
    throw new CliError(`the demo failed: ${errorMessage(error)}\n${logs.join('\n')}`);
  } finally {
    observer.close();
    await cluster.end();
  }
}

interface Stage {
  readonly clock: Clock;
  readonly cluster: Cluster;
  readonly observer: Observer;
  readonly printer: DemoPrinter;
}

async function runScenario(stage: Stage, options: DemoOptions): Promise<number> {
  const { clock, cluster, observer, printer } = stage;
  const [victim, survivor] = cluster.nodes as readonly [LocalNode, LocalNode];
  const mayDie = new Set<LocalNode>();
  const boot = (node: LocalNode): void => {
    node.start((how) => {
      if (!mayDie.has(node)) observer.close(`the daemon on ${node.name} exited (${how})`);
    });
    observer.attach(node);
  };

  printer.print(OPENING(cluster.directory));
  printer.open(FORMING, clock.wall());
  for (const node of cluster.nodes) boot(node);
  const run = SERVICES.map((service) => ({ service, home: service === 'service:files' ? SURVIVOR : VICTIM }));
  await observer.until('the services start on their preferred nodes', STEP_TIMEOUT_MS, () =>
    run.every(({ service, home }) => startOn(observer.all, 0, service, home)) ? true : undefined,
  );
  await closeAct(stage);

  const moved = run.filter(({ home }) => home === VICTIM).map(({ service }) => service);
  mayDie.add(victim);
  const killed = clock.wall();
  printer.open(DYING, killed);
  printer.note('kill', killed, `${VICTIM} is down, and ${SURVIVOR} has not detected it yet`);
  await victim.kill();
  await observer.until(`the services of ${VICTIM} start on ${SURVIVOR}`, STEP_TIMEOUT_MS, () =>
    moved.every((service) => startOn(observer.all, killed, service, SURVIVOR)) ? true : undefined,
  );
  await observer.until(`${VICTIM} is powered on again`, STEP_TIMEOUT_MS, () =>
    poweredOn(observer.all, killed),
  );
  await closeAct(stage);

  printer.open(RETURNING, killed);
  boot(victim);
  const result = await observer.until(`the services move back to ${VICTIM}`, STEP_TIMEOUT_MS, () =>
    outcome(observer.all, killed, moved),
  );
  await printer.close();
  const status = await createControlClient(survivor.socket).status();
  print('');
  for (const line of endingTable(status, result, SERVICES)) print(line);
  print('');
  printer.print(endingText(result));
  if (options.keep)
    print(demoUsageHints(cluster.nodes, await startWebPage(cluster.directory, survivor, clock)));
  if (options.json) printJson(result);
  if (!options.keep) return result.ok ? 0 : 1;

  mayDie.add(survivor);
  while (!observer.closed.aborted) {
    for (const node of cluster.nodes) if (node.switchedOn()) boot(node);
    await pause(clock, BUTTON_MS, observer.closed);
  }
  return 0;
}

/** Finishes one part of the demo. On a terminal, it pauses to give the user time to read. */
async function closeAct({ clock, observer, printer }: Stage): Promise<void> {
  await printer.close();
  if (process.stdout.isTTY) await pause(clock, READING_MS, observer.closed);
  // Nothing may be started once the cleanup has begun.
  if (observer.closed.aborted) throw new Error(String(observer.closed.reason));
}

/** Starts the web page of a demo node. Returns a link that allows commands, or undefined if picket-web did not start. */
async function startWebPage(directory: string, node: LocalNode, clock: Clock): Promise<string | undefined> {
  // With a log in its own directory, the process survives the node's power loss, and the demo's cleanup still finds it.
  mkdirSync(join(directory, 'web'));
  const log = openSync(join(directory, 'web', 'log'), 'a');
  const web = spawn(commandFile('picket-web'), ['--socket', node.socket], {
    detached: true,
    stdio: ['ignore', log, log],
  });
  web.on('error', () => {}).unref();
  closeSync(log);
  const request = { right: 'command', length: VALID_MS, who: user() } as const;
  for (const end = clock.now() + START_MS; web.exitCode === null && clock.now() < end;) {
    const link = await askForLink(webPlaces(node.socket).socket, request);
    if (link !== undefined) return link.url;
    await pause(clock, POLL_MS);
  }
  return undefined;
}
