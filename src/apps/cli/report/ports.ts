/** What `picket report` needs of this host: its programs run here, without a daemon. */
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import type { Host } from '#src/host/ports.ts';
import { createRandom } from '#src/host/random.ts';

export interface ReportPorts extends Pick<Host, 'clock' | 'random' | 'commands' | 'files'> {
  readonly env: Readonly<Record<string, string>>;
}

/** Folders of programs for administrators, which others have not in their PATH. */
const MORE_FOLDERS = '/usr/local/sbin:/usr/sbin:/sbin:/usr/bin:/bin';

export function createReportPorts(): ReportPorts {
  const path = process.env['PATH'];
  return {
    clock: createClock(),
    commands: createCommands(),
    files: createFiles(),
    random: createRandom(),
    env: { PATH: path === undefined ? MORE_FOLDERS : `${path}:${MORE_FOLDERS}`, LC_ALL: 'C.UTF-8' },
  };
}
