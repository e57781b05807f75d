/** Runs `ping` on a host to detect whether it reaches its peer on the replication network, and when the host dies. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Lab } from '../lab.ts';
import { nsenterArguments } from '../nsenter.ts';

const INTERVAL_MS = 200;

/**
 * Resolves with the PID of the host's init process. `heard` is called for each ping with the peer's silence in ms, which is 0
 * if the peer replied. `died` is called when the host dies.
 */
export async function watchReach(
  lab: Lab,
  node: string,
  address: string,
  heard: (silence: number) => void,
  died: () => void,
): Promise<number> {
  const host = Number((await lab.inside(node, '')).split('/')[2]);
  const ping = ['ping', '-n', '-O', '-i', String(INTERVAL_MS / 1_000), address];
  const child = spawn('nsenter', nsenterArguments(host, ping), {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  // ping does the counting instead of a clock, because a process that was starved of CPU finds the replies waiting.
  let missed = 0;
  createInterface(child.stdout).on('line', (line) => {
    const answered = line.includes('bytes from');
    if (!answered && !line.startsWith('no answer')) return;
    missed = answered ? 0 : missed + 1;
    heard(missed * INTERVAL_MS);
  });
  child.once('close', died);
  return host;
}
