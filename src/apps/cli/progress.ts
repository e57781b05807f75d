/** Prints events to standard error while an operation is in progress. Never a reason for the operation to fail. */

import type { ControlClient } from '#src/api/client.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { oneLine } from '#src/config/harmless.ts';
import { printError } from './terminal.ts';

/** Exit code that a shell reports for a program that Ctrl-C has ended. */
const INTERRUPTED = 130;

/** Runs `operation`, and shows each event that `concerns` it. Ctrl-C ends only this program: the operation goes on. */
export async function withProgress<T>(
  client: ControlClient,
  concerns: (event: ClusterEvent) => boolean,
  operation: () => Promise<T>,
): Promise<T> {
  const leaving = new AbortController();
  let following: Promise<void> = Promise.resolve();
  await new Promise<void>((ready) => {
    const options = { signal: leaving.signal, connected: ready };
    following = client
      .follow(options, (event) => {
        if (concerns(event)) printError(`  ${oneLine(event.message)}`);
      })
      .catch(() => {})
      .finally(ready);
  });
  const left = (): void => {
    printError('left; what was asked for goes on: picket status');
    process.exit(INTERRUPTED);
  };
  process.once('SIGINT', left);
  try {
    return await operation();
  } finally {
    process.off('SIGINT', left);
    leaving.abort();
    await following;
  }
}
