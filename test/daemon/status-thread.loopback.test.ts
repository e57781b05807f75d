/** The thread that serves status.sock retries until it can create its socket, without leaking resources. */
import { readdirSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createControlClient } from '#src/api/client.ts';
import { serveStatus } from '#src/apps/daemon/status-thread.ts';
import type { Clock, Log } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { healthy } from '#test/api/sample-status.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { until } from '#test/lab/until.ts';

const threads = (): number => readdirSync('/proc/self/task').length;

test('retries creating the socket until it succeeds, without leaking threads', async () => {
  const real = createClock();
  // The pause between attempts is shortened, but not the time that the thread has to close its socket.
  const clock: Clock = { ...real, after: (delay, call) => real.after(delay > 1_000 ? delay : 20, call) };
  const directory = join(await tempDirectory(), 'run');
  const socketPath = join(directory, 'status.sock');
  const after: number[] = [];
  const log: Log = { ...SILENT, warn: () => after.push(threads()), child: () => log };
  const thread = serveStatus(memoryCluster(healthy()), { socketPath }, clock, log);
  onTestFinished(() => thread.close());
  // Each attempt starts a thread from the sources, which takes seconds on a busy machine.
  await until('five attempts', () => after.length >= 5 || undefined, 120_000);
  // The kernel may still list a thread that has just exited. A leak would increase every later count.
  expect(Math.min(...after.slice(3))).toBeLessThanOrEqual(Math.max(...after.slice(0, 2)));
  await mkdir(directory);
  const client = createControlClient(socketPath);
  expect(await until('the status', () => client.status().catch(() => undefined), 60_000)).toEqual(healthy());
  await thread.close();
  expect(readdirSync(directory)).toEqual([]);
  await expect(client.status()).rejects.toThrow('picketd is not running');
});
