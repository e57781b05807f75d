/**
 * `picket adopt`: records the services that run completely on this host as started by Picket. picketd would otherwise
 * restart those that contain a systemd unit, because it cannot know that they were started in the correct order.
 */

import { CONFIG_DIRECTORY } from '#src/admin/import/given-files.ts';
import { createControlClient } from '#src/api/client.ts';
import { isControlError } from '#src/api/client-error.ts';
import type { Files } from '#src/base/ports.ts';
import { isInstanceOn } from '#src/config/services/instances.ts';
import { createClock } from '#src/host/clock.ts';
import { createFiles } from '#src/host/files.ts';
import { createKernel } from '#src/host/kernel.ts';
import { outputOf } from '#src/host/text-tools.ts';
import { createJournal } from '#src/resources/node/operation-journal.ts';
import { CliError } from '../shared/run.ts';
import { socketPath } from '../shared/socket-path.ts';
import { type OutputOptions, print, printError, printJson, tableText } from '../shared/terminal.ts';
import { readTestFile } from '../test/file.ts';
import {
  createBench,
  isRunning,
  type Probe,
  probeText,
  RUN_DIRECTORY,
  thisNode,
  warnings,
} from '../test/run.ts';

const STATE_DIRECTORY = '/var/lib/picket';

interface Found {
  readonly service: string;
  readonly state: 'running' | 'stopped' | 'partly running' | 'running but disabled';
  readonly resources: readonly Probe[];
}

/** Returns exit code 1, and records nothing, if picketd would stop or restart any service. */
export async function adoptCommand({
  json,
  socket,
}: OutputOptions & { readonly socket?: string }): Promise<number> {
  if ((await createControlClient(socketPath(socket)).status().catch(unlessDown)) !== undefined)
    throw new CliError('picketd is already running on this host, and manages its services');
  refuseIfPacemakerRemains();
  const files = createFiles();
  const path = `${CONFIG_DIRECTORY}/cluster.xml`;
  const { services, nodes, cluster } = await readTestFile(files, path, true);
  const node = await thisNode(files, nodes);
  if (!nodes.includes(node))
    throw new CliError(`this host (${node}) is not a node in ${path}. The node names must match uname -n`);
  const bench = createBench({
    nodeName: node,
    clusterName: cluster,
    runDirectory: RUN_DIRECTORY,
    json: true,
  });
  const found: Found[] = [];
  for (const service of services.filter(
    ({ id, instanceOf }) => instanceOf === undefined || isInstanceOn(id, node),
  )) {
    const resources = await bench.probe(service);
    const isStopped = resources.every(({ status, notInstalled }) => status === 'not-running' || notInstalled);
    const running = service.autostart ? 'running' : 'running but disabled';
    found.push({
      service: service.id,
      state: isStopped ? 'stopped' : resources.every(isRunning) ? running : 'partly running',
      resources,
    });
  }
  const ok = found.every(({ state }) => state === 'running' || state === 'stopped');
  if (ok)
    await record(
      files,
      found.flatMap(({ service, state }) => (state === 'running' ? service : [])),
    );
  if (json === true) return printJson({ ok, node, services: found }, ok);
  const rows = found.map(({ service, state, resources }) => [
    service,
    state,
    state === 'partly running' ? resources.map(probeText).join('; ') : '',
  ]);
  print(tableText([['SERVICE', `ON ${node}`, ''], ...rows]));
  if (!ok)
    throw new CliError(
      'nothing was adopted. Do not start picketd yet, because it would restart the services on this host. Start or stop all resources of a partly running service, and remove autostart="no" from a running one. Then run this command again',
    );
  if ((await files.list(STATE_DIRECTORY).catch(() => [])).length > 0)
    printError(
      `warning: picketd has run here before, and will stop any service that was disabled then. If picketd is not running on any node, you can discard that state by emptying ${STATE_DIRECTORY} on all nodes`,
    );
  print(
    'picketd will keep the running services, and start the enabled services that run on no node. Compare this list with the status of the old cluster manager.',
  );
  return 0;
}

function unlessDown(error: unknown): undefined {
  if (!isControlError(error, 'no-daemon')) throw error;
}

/** Two cluster managers would each start the same services, at the latest after a reboot. */
function refuseIfPacemakerRemains(): void {
  const show = ['show', 'pacemaker.service', '--property=ActiveState,UnitFileState'];
  if (
    /^(?:ActiveState=(?!inactive|failed)|UnitFileState=enabled)/m.test(
      outputOf('systemctl', show, 4_096).stdout,
    )
  )
    throw new CliError(
      'Pacemaker is still running or enabled on this host. Do not start picketd yet. Put Pacemaker into maintenance mode, and then run: systemctl mask --now pacemaker corosync',
    );
}

/** The journal is valid only for this boot, and the daemon probes each service again before it adopts it. */
async function record(files: Files, services: readonly string[]): Promise<void> {
  const clock = createClock();
  await files.makeDirectory(RUN_DIRECTORY, 0o755);
  const journal = createJournal({
    clock,
    files,
    log: warnings,
    path: `${RUN_DIRECTORY}/operations.json`,
    bootId: createKernel().bootId(),
  });
  await journal.load();
  for (const service of services) {
    const id = `adopt ${service}`;
    await journal.note({ id, service, kind: 'start', at: clock.wall() });
    journal.done(id, true);
  }
  await journal.close();
  const problem = journal.problem();
  if (problem !== undefined) throw new CliError(`cannot record the running services: ${problem}`);
}
