/**
 * Loaded into picketd by bench:commands. Each request to `meter.sock` returns the longest turn of the main thread since the
 * previous request, in ms of CPU time, which depends less on the load of the machine than the elapsed time does.
 */
import { createServer } from 'node:http';
import { isMainThread } from 'node:worker_threads';

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

if (isMainThread) {
  // The daemon's child processes must not load this file.
  delete process.env['NODE_OPTIONS'];
  let [last, longest] = [cpuMs(), 0];
  setInterval(() => {
    const now = cpuMs();
    [last, longest] = [now, Math.max(longest, now - last)];
  }, 1).unref();
  const server = createServer((_, response) => {
    response.end(longest.toFixed(0));
    longest = 0;
  });
  server.listen(`${process.argv[process.argv.indexOf('--run') + 1]}/meter.sock`).unref();
}
