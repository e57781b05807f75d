/** Requests real-time scheduling, so that CPU pressure delays neither heartbeats, ledger writes nor the watchdog. */
import type { Commands, Millis } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';

const TIMEOUT: Millis = 20_000;
const ATTEMPTS = 3;

/**
 * Applies PICKET_REALTIME_PRIORITY, if it is set, to one thread or to all existing threads. Returns the cause of a
 * failure. Later threads and child processes get the normal scheduler. Node has no sched_setscheduler, so this runs
 * chrt from util-linux.
 */
export async function requestRealTime(
  commands: Pick<Commands, 'run'>,
  thread?: number,
): Promise<string | undefined> {
  const { PICKET_REALTIME_PRIORITY: priority = '', PATH = USUAL_PATH } = process.env;
  if (priority === '' || priority === '0') return undefined;
  if (!/^[1-9]\d?$/.test(priority)) return 'PICKET_REALTIME_PRIORITY must be a number from 0 to 99';
  const scope = thread === undefined ? ['--all-tasks'] : [];
  const command = {
    file: 'chrt',
    args: [...scope, '--reset-on-fork', '--rr', '--pid', priority, String(thread ?? process.pid)],
    env: { PATH, LC_ALL: 'C' },
    timeout: TIMEOUT,
  };
  let outcome = await commands.run(command);
  // chrt gives up if one of the threads exits after chrt has listed it.
  for (let attempt = 1; attempt < ATTEMPTS && outcome.kind === 'exited' && outcome.code !== 0; attempt += 1)
    outcome = await commands.run(command);
  if (outcome.kind === 'not-started') return `cannot run chrt (from util-linux): ${outcome.reason}`;
  if (outcome.kind !== 'exited') return 'chrt did not finish';
  if (outcome.code === 0) return undefined;
  return outcome.stderr.trim().split('\n')[0] || `chrt exited with code ${outcome.code}`;
}
