/** The coordinator of bench:reporting, which measures the stalls of its own thread. Argument: DIRECTORY. */

import { serveControl } from '#src/api/server.ts';
import type { DaemonOptions } from '#src/apps/daemon/options.ts';
import { linkReporter } from '#src/apps/daemon/reporter/link.ts';
import { createSpawner } from '#src/apps/daemon/spawner.ts';
import { serveStatus } from '#src/apps/daemon/status-thread.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import * as sockets from '#src/host/control-socket.ts';
import { createFiles } from '#src/host/files.ts';
import { createLog } from '#src/host/log.ts';
import { requestRealTime } from '#src/host/real-time.ts';
import { config, startNode } from './large-cluster.ts';
import { attributed, takeStalls } from './stall-meter.ts';

/** Every request is answered with the longest stalls since the previous one. */
export type Request = 'read' | 'start-reporter' | 'kill-reporter';

const [run = ''] = process.argv.slice(2);
const [self] = config.nodes;
if (self === undefined) throw new Error('the cluster has no nodes');
const [clock, log] = [createClock(), createLog({ level: 'warn', journal: false })];
const real = createCommands(createSpawner());
// As in picket.service. Otherwise the stalls would include the CPU time of the peers and the clients.
process.env['PICKET_REALTIME_PRIORITY'] = '10';
const refusal = await requestRealTime(real);
if (refusal !== undefined) log.warn({}, `no real-time scheduling: ${refusal}`);
let reporterPid: number | undefined;
const follow: typeof real.follow = (program, line, ended) =>
  real.follow(
    program,
    (pid) => {
      reporterPid = Number(pid);
      line(pid);
    },
    ended,
  );

const { node, events } = await startNode(self, run);
await attributed(() => {
  serveStatus(node, { socketPath: `${run}/status.sock` }, clock, log);
  return serveControl({
    control: node,
    clock,
    log,
    sockets,
    socketPath: `${run}/control.sock`,
    access: 'write',
  });
});

function startReporter(): void {
  const host = { clock, log, files: createFiles(), commands: { ...real, follow } };
  const link = linkReporter(node.core, events, host, {
    config: `${run}/cluster.xml`,
    state: run,
    run,
  } as DaemonOptions);
  node.attach({
    ...link,
    // Trial starts would use this machine's libvirt.
    enable: (part) => (String(part) === 'trials' ? undefined : link.enable(part)),
    notify: (notice) => attributed(() => link.notify(notice)),
  });
}

process.on('message', (request: Request) => {
  process.send?.(takeStalls());
  if (request === 'start-reporter') attributed(startReporter);
  if (request === 'kill-reporter' && reporterPid !== undefined) process.kill(reporterPid, 'SIGKILL');
});
process.on('disconnect', () => process.exit(0));
process.send?.(takeStalls());
