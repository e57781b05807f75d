/** Asks systemd whether it is stopping or restarting this daemon. During a restart, the services keep running. */
import type { Commands, Millis } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';

/**
 * The query timeout. Without a response, a running daemon leaves the cluster and stops its services, as for any other
 * SIGTERM, and a starting daemon just exits. systemctl can take seconds on an overloaded host. The timeout is well
 * below the limits in picket.service (WatchdogSec, TimeoutStopSec).
 */
const ASK_MS: Millis = 20_000;

/**
 * Returns the job type of this daemon's unit, whose name picket.service passes in PICKET_UNIT. While systemd stops a
 * unit for a restart, `systemctl list-jobs` shows the type `restart`, which becomes `start` only once the unit is down.
 * For a shutdown or `systemctl stop`, the type is `stop`. There is no job when systemd aborts a start that timed out.
 * The result is `none` if there is no job or no response, and undefined without systemd.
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
