/** The worker thread that serves status.sock. See status-thread.ts. */
import { readlinkSync } from 'node:fs';
import { setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { serveMetrics } from '#src/api/metrics/metrics-server.ts';
import { remoteControl } from '#src/api/remote-client.ts';
import { serveControl } from '#src/api/server.ts';
import { errorMessage } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import * as sockets from '#src/host/control-socket.ts';
import { createLog, logForm } from '#src/host/log.ts';
import { channelOf } from '#src/host/thread-channel.ts';
import { keepHeapSmall } from './small-heap.ts';
import type { Begun, StatusTask } from './status-thread.ts';

/** Applies only to this thread, so that heartbeats take priority when CPU time is scarce. */
const NICE = 10;

const port = parentPort;
if (port === null) throw new Error('status-server.ts must be started by status-thread.ts');
const { socketPath, metrics: address } = workerData as StatusTask;

try {
  // The link has the form PID/task/TID, and setpriority(2) accepts a thread ID.
  setPriority(Number(readlinkSync('/proc/thread-self').split('/').at(-1)), NICE);
} catch {
  // The thread keeps its default priority.
}

keepHeapSmall();
const control = remoteControl(channelOf(port));
const clock = createClock();
const log = createLog({ level: 'warn', ...logForm(process.env) });
const server = await serveControl({
  access: 'read',
  control,
  socketPath,
  clock,
  log,
  sockets,
}).catch(errorMessage);
port.postMessage((typeof server === 'string' ? server : undefined) satisfies Begun);
if (typeof server !== 'string') {
  const metrics = address && serveMetrics({ control, address, clock, log });
  port.on('message', (message: unknown) => {
    if (message !== 'close') return;
    metrics?.close();
    void server.close().then(() => port.close());
  });
}
