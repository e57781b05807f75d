/** Prints events to standard error during an operation. A failure to do so never fails the operation. */
import type { ControlClient } from '#src/api/client.ts';
import { isForcedOff } from '#src/api/forced-off.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { printError } from './terminal.ts';

/** The exit code that a shell reports after Ctrl-C. */
export const INTERRUPTED = 130;

interface ProgressOptions {
  /** Shows nothing, not even a forced power-off. */
  readonly isSilent?: boolean | undefined;
  readonly describe?: (event: ClusterEvent) => string;
}

/** Runs `operation` and shows the related events and any forced power-off. Ctrl-C stops only this program. */
export async function withProgress<T>(
  client: ControlClient,
  concerns: (event: ClusterEvent) => boolean,
  operation: () => Promise<T>,
  { isSilent, describe = ({ message }) => message }: ProgressOptions = {},
): Promise<T> {
  if (isSilent) return operation();
  const leaving = new AbortController();
  let following: Promise<void> = Promise.resolve();
  await new Promise<void>((ready) => {
    const options = { signal: leaving.signal, connected: ready };
    following = client
      .follow(options, (event) => {
        if (isForcedOff(event) || concerns(event)) printError(`  ${oneLine(describe(event))}`);
      })
      .catch(() => {})
      .finally(ready);
  });
  try {
    return await whenInterrupted('The operation continues in the background; see picket status', operation);
  } finally {
    leaving.abort();
    await following;
  }
}

let isDeferred = false;

/** Ctrl-C during `work` calls `stop`, and does not exit, so that the command can clean up. */
export async function deferInterrupt<T>(stop: () => void, work: () => Promise<T>): Promise<T> {
  isDeferred = true;
  process.on('SIGINT', stop);
  try {
    return await work();
  } finally {
    process.off('SIGINT', stop);
    isDeferred = false;
  }
}

/** Prints the advice and exits if the operator presses Ctrl-C during `work`. */
export async function whenInterrupted<T>(advice: string, work: () => Promise<T>): Promise<T> {
  const onInterrupt = (): void => {
    if (isDeferred) return;
    printError(`Interrupted. ${advice}`);
    process.exit(INTERRUPTED);
  };
  process.once('SIGINT', onInterrupt);
  try {
    return await work();
  } finally {
    process.off('SIGINT', onInterrupt);
  }
}
