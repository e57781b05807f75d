/** Requests real-time scheduling, so that CPU pressure delays neither heartbeats nor ledger writes. */
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Commands, Millis } from '#src/host/ports.ts';
import { USUAL_PATH } from './usual-path.ts';

const TIMEOUT: Millis = 20_000;

/**
 * Applies PICKET_REALTIME_PRIORITY, if it is set, and returns a warning on failure. Node has no sched_setscheduler, so
 * this runs chrt from util-linux.
 *
 * Only existing threads are affected, and later threads and child processes get the normal scheduler. Call this after
 * the first asynchronous file access, which starts the threads that write the ledger, and before starting workers
 * that serve clients or parse files.
 */
export async function requestRealTime(commands: Pick<Commands, 'run'>): Promise<Condition | undefined> {
  const { PICKET_REALTIME_PRIORITY: priority = '', PATH = USUAL_PATH } = process.env;
  if (priority === '' || priority === '0') return undefined;
  const refused = (cause: string): Condition => condition('daemon.not-real-time', { cause });
  if (!/^[1-9]\d?$/.test(priority)) return refused('PICKET_REALTIME_PRIORITY must be a number from 0 to 99');
  const outcome = await commands.run({
    file: 'chrt',
    args: ['--all-tasks', '--reset-on-fork', '--rr', '--pid', priority, String(process.pid)],
    env: { PATH, LC_ALL: 'C' },
    timeout: TIMEOUT,
  });
  if (outcome.kind === 'not-started') return refused(`cannot run chrt (from util-linux): ${outcome.reason}`);
  if (outcome.kind !== 'exited') return refused('chrt did not finish');
  if (outcome.code === 0) return undefined;
  return refused(outcome.stderr.trim().split('\n')[0] || `chrt exited with code ${outcome.code}`);
}
