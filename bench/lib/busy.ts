/** Keeps the machine's other CPUs busy, as guests would on a real host. */
import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';

/** Starts a busy loop on all CPUs but one. The loops exit with the benchmark. */
export function keepBusy(): void {
  for (let count = 1; count < availableParallelism(); count++) {
    const loop = `while kill -0 ${process.pid}; do :; done`;
    spawn('sh', ['-c', loop], { stdio: 'ignore', detached: true }).unref();
  }
}
