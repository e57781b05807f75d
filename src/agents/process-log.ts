/** Rotates the logs of `process` resources, and reads them to explain a failed start. */
import { afterPeriod, type Cancel, type Host, HostError, type Millis } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { lastLine } from './attributes.ts';
import { instanceName } from './instance.ts';
import { processDirectory } from './process-record.ts';

/**
 * Size at which a default log (not one set with `log`) is rotated to NAME.log.1. These logs are in /run, and a node
 * with a full /run cannot record what it starts, so it starts nothing.
 */
const LOG_LIMIT = 1024 * 1024;
/** The interval between size checks is short after a rotation, and grows with the number of logs. */
const SOON_MS = 100;
const USUAL_MS = 1_000;
const PER_LOG_MS = 10;
/** Larger logs are not searched for an error message. */
const READ_BYTES = 8 * 1024 * 1024;

export interface ProcessLog {
  readonly path: string;
  /** Bytes in the log before this start. */
  readonly before: number;
}

export function logPath(operation: Operation): string {
  const ours = `${processDirectory(operation)}/${instanceName(operation.service, operation.resource.name)}.log`;
  return operation.resource.attributes['log'] ?? ours;
}

/**
 * Limits the size of all process logs while the daemon runs. This includes unmonitored services, such as those that
 * are frozen or failed to stop.
 */
export function keepLogsSmall(
  { clock, files, log }: Pick<Host, 'clock' | 'files' | 'log'>,
  runDirectory: string,
): Cancel {
  const directory = `${runDirectory}/process`;
  let over = false;
  let cancel: Cancel = () => {};

  async function rotateLogs(): Promise<Millis> {
    // The first start creates the directory.
    const all = (await files.stat(directory)) === undefined ? [] : await files.list(directory);
    const names = all.filter((name) => name.endsWith('.log'));
    let moved = false;
    for (const name of names) moved = (await files.rotate(`${directory}/${name}`, LOG_LIMIT)) || moved;
    return moved ? SOON_MS : Math.max(USUAL_MS, PER_LOG_MS * names.length);
  }

  function poll(): void {
    void rotateLogs()
      .catch((error: unknown) => {
        log.debug({ reason: String(error) }, 'cannot rotate a process log');
        return USUAL_MS;
      })
      .then((pause) => {
        if (!over) cancel = afterPeriod(clock, pause, poll);
      });
  }

  poll();
  return () => {
    over = true;
    cancel();
  };
}

/** Records the size of the log before a start. Rejects with HostError. */
export async function prepareLog(operation: Operation): Promise<ProcessLog> {
  const path = logPath(operation);
  const { files } = operation.ports;
  const found = await files.stat(path);
  const directory = path.slice(0, path.lastIndexOf('/')) || '/';
  if (found === undefined && (await files.stat(directory)) === undefined)
    throw new HostError('ENOENT', `cannot open the log ${path}: directory ${directory} does not exist`);
  return { path, before: found?.size ?? 0 };
}

/** Returns the last line logged since `prepareLog`, or an empty string if there is none or the log is unreadable. */
export async function lastOutput(operation: Operation, log: ProcessLog): Promise<string> {
  const { files } = operation.ports;
  try {
    const size = (await files.stat(log.path))?.size ?? 0;
    if (size > READ_BYTES) return '';
    const data = await files.read(log.path);
    const from = size < log.before ? 0 : log.before; // The log may have been truncated.
    return data === undefined ? '' : lastLine(new TextDecoder().decode(data.subarray(from)));
  } catch {
    return ''; // The output is optional detail.
  }
}
