/** Waits for the background copy of a snapshot, so that a script can stop, move or revert the guest as its next command. */

import type { ControlClient } from '#src/api/client.ts';
import { CliError } from '#src/base/cli-error.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { createClock } from '#src/host/clock.ts';
import { printError } from './terminal.ts';

const POLL_MS: Millis = 500;
const REPORT_MS: Millis = 10_000;

/** Returns whether there was a copy to wait for. Throws if it fails or cannot finish, because the caller may rely on the snapshot. */
export async function waitForSnapshot(
  client: Pick<ControlClient, 'status'>,
  guest: string,
): Promise<boolean> {
  const clock = createClock();
  for (let reportedAt: Millis | undefined; ; await pause(clock, POLL_MS)) {
    const { conditions = [], nodes } = await client.status();
    const own = conditions.filter(({ resource }) => resource === guest);
    const failure = own.find(({ code }) => code === 'snapshot.failed');
    if (failure !== undefined && reportedAt !== undefined)
      throw new CliError(`nothing was done, because ${failure.text}`);
    const copy = own.find(({ code }) => code === 'snapshot.copying');
    if (copy === undefined) return reportedAt !== undefined;
    const offline = nodes.find(({ standing }) => standing !== 'member');
    if (offline !== undefined)
      throw new CliError(
        `nothing was done, because the snapshot of ${guest} is completed only when ${offline.name} is online again. Repeat this command then. To give up the snapshot instead, run: picket guest snapshot ${guest} --delete`,
      );
    if (clock.now() - (reportedAt ?? -Infinity) < REPORT_MS) continue;
    reportedAt = clock.now();
    printError(`Waiting, because ${oneLine(copy.summary ?? copy.text)}`);
  }
}
