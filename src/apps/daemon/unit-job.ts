/** Asks systemd for its job with this daemon: at a restart the services go on, and the peers only wait. */
import type { Commands, Millis } from '#src/host/ports.ts';
import { USUAL_PATH } from './usual-path.ts';

/**
 * Deadline of the question. Without an answer a daemon that is ready leaves, as for any other SIGTERM, and everything
 * here stops; one that still starts just ends. On a starved host systemctl needs seconds; the deadline is well below
 * what picket.service allows (WatchdogSec, TimeoutStopSec).
 */
const ASK_MS: Millis = 20_000;

/**
 * The type of the job of this daemon's unit, whose name picket.service gives as PICKET_UNIT. While systemd stops a unit
 * for a restart, `systemctl list-jobs` shows one line `JOB UNIT TYPE STATE` of type `restart`; it becomes `start` only
 * when the unit is down. At a shutdown and for `systemctl stop` the type is `stop`. There is no job when systemd ends a
 * start that took too long. `none` also without an answer; undefined without systemd.
 */
export async function unitJob(
  commands: Pick<Commands, 'run'>,
  env: Readonly<Record<string, string | undefined>>,
): Promise<string | undefined> {
  const unit = env['PICKET_UNIT'];
  if (unit === undefined || unit === '') return undefined;
  const outcome = await commands.run({
    file: 'systemctl',
    args: ['--no-pager', '--no-legend', '--plain', '--full', 'list-jobs', unit],
    env: { PATH: env['PATH'] ?? USUAL_PATH, LC_ALL: 'C' },
    timeout: ASK_MS,
  });
  if (outcome.kind !== 'exited' || outcome.code !== 0) return 'none';
  const jobs = outcome.stdout.split('\n').map((line) => line.trim().split(/\s+/));
  return jobs.find(([, name]) => name === unit)?.[2] ?? 'none';
}
