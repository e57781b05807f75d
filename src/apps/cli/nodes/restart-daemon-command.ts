/** `picket restart-daemon`: restarts picketd while its services keep running and the other nodes wait for it. */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError, isControlError } from '#src/api/client-error.ts';
import type { RestartResult } from '#src/api/types/config-results.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { formatDuration, parseDuration } from '#src/base/duration.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { CliError } from '../shared/run.ts';
import { print } from '../shared/terminal.ts';

interface RestartOptions {
  readonly json?: boolean;
  readonly wait?: boolean;
  /** The duration as entered, such as `5min`. */
  readonly timeout?: string;
}

const MIN_WAIT_MS: Millis = 120_000;
/** The default timeout in deadtimes. Slow hosts have a long deadtime, and a lone node waits for one after it starts. */
const WAIT_DEADTIMES = 6;
const POLL_MS: Millis = 200;

/** Returns exit code 0 once the node is a member again. If it was not a member, the new daemon only has to respond. */
export async function restartDaemonCommand(
  client: ControlClient,
  { json = false, wait = true, timeout }: RestartOptions,
): Promise<number> {
  const limit = timeout === undefined ? undefined : parseDuration(timeout, 'rgmanager');
  if (timeout !== undefined && !limit)
    throw new CliError(`invalid --timeout ${timeout}: specify a duration such as 90s or 5min`, 2);
  const progress = json ? () => {} : print;
  const outcome = wait ? await restartAndWait(client, limit, progress) : await client.restart();
  if (!json && !outcome.ok) throw new CliError(outcome.message);
  print(json ? JSON.stringify(outcome) : outcome.message);
  return outcome.ok ? 0 : 1;
}

export function rejoinTimeout(deadtime: Millis = 0): Millis {
  return Math.max(MIN_WAIT_MS, WAIT_DEADTIMES * deadtime);
}

async function restartAndWait(
  client: ControlClient,
  limit: Millis | undefined,
  progress: (line: string) => void,
): Promise<RestartResult> {
  const { node, view, timing } = await client.status();
  const timeout = limit ?? rejoinTimeout(timing?.deadtime);
  const watching = new AbortController();
  try {
    const hasExited = await watchDaemon(client, watching.signal);
    const result = await client.restart();
    if (!result.ok) return result;
    progress(result.message);
    const clock = createClock();
    let cause = 'the old daemon has not exited';
    for (const deadline = clock.now() + timeout; clock.now() < deadline; await pause(clock, POLL_MS)) {
      if (!hasExited()) continue;
      const status = await readStatus(client);
      if (typeof status === 'string') cause = status;
      else if (status.view !== null) return { ...result, message: `${node} is a member of the cluster` };
      else if (view === null)
        return { ...result, message: `picketd restarted, and ${node} is still waiting to join the cluster` };
      else cause = status.waits[0]?.what ?? 'picketd is still starting';
    }
    const failure = `${node} did not rejoin the cluster within ${formatDuration(timeout)}: ${cause}`;
    return { ok: false, message: `${failure}. Check picket status and journalctl -u picket` };
  } finally {
    watching.abort();
  }
}

/**
 * Returns a function that reports whether the current daemon has exited. The status does not identify the daemon, and
 * the PID survives a restart, but every version closes its event stream when it exits.
 */
function watchDaemon(client: ControlClient, signal: AbortSignal): Promise<() => boolean> {
  let hasExited = false;
  return new Promise((resolve, reject) => {
    client
      .follow({ signal, connected: () => resolve(() => hasExited) }, () => {})
      .catch((error: unknown) => {
        hasExited = isControlError(error, 'gone');
        reject(error);
      });
  });
}

/** Returns the reason if the daemon does not respond. */
async function readStatus(client: ControlClient): Promise<StatusDocument | string> {
  try {
    return await client.status();
  } catch (error) {
    if (error instanceof ControlError) return error.summary;
    throw error;
  }
}
