/** The host access that `picket report` needs. It runs its commands directly, without the daemon. */
import { type Host, type Log, NO_LOG } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createDatagrams } from '#src/host/datagrams.ts';
import { createFiles } from '#src/host/files.ts';
import { createHttps } from '#src/host/https.ts';
import { createRandom } from '#src/host/random.ts';

export interface ReportPorts
  extends Pick<Host, 'clock' | 'random' | 'commands' | 'files' | 'datagrams' | 'https'> {
  readonly log: Log;
  readonly env: Readonly<Record<string, string>>;
}

/** System directories that may be missing from the PATH of a regular user. */
const SYSTEM_PATH = '/usr/local/sbin:/usr/sbin:/sbin:/usr/bin:/bin';

export function createReportPorts(): ReportPorts {
  const path = process.env['PATH'];
  return {
    clock: createClock(),
    commands: createCommands(),
    files: createFiles(),
    random: createRandom(),
    datagrams: createDatagrams(),
    https: createHttps(createFiles()),
    log: NO_LOG,
    env: { PATH: path === undefined ? SYSTEM_PATH : `${path}:${SYSTEM_PATH}`, LC_ALL: 'C.UTF-8' },
  };
}
