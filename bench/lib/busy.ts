/** Keeps the machine's other processors busy, as the guests of a host do. */
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';

/** One loop for each processor but one, for as long as the benchmark lives. */
export function keepBusy(): void {
  for (let count = 1; count < availableParallelism(); count++) {
    const loop = `while kill -0 ${process.pid}; do :; done`;
    spawn('sh', ['-c', loop], { stdio: 'ignore', detached: true }).unref();
  }
}
