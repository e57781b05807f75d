/**
 * Records the process group of a `process` resource in the run directory, so that a later daemon can find it.
 *
 * The program's own shell writes the record before it runs the command. The program therefore never runs without a
 * record, regardless of when the daemon is killed. An unparsable record was only partly written, so its command never
 * ran.
 */
import { type ProcessId, readText } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { instanceName } from './instance.ts';

/** The record is a copy of /proc/PID/stat. The operation marker is unset (see src/resources/node/process-marks.ts). */
const WRITE_RECORD_THEN_RUN = `
  read -r stat < "/proc/$$/stat" && printf '%s\\n' "$stat" > "$1" || exit 126
  unset PICKET_OPERATION
  exec /bin/sh -c "$2"`;

export function processDirectory(operation: Operation): string {
  return `${operation.runDirectory}/process`;
}

export function recordPath(operation: Operation): string {
  return `${processDirectory(operation)}/${instanceName(operation.service, operation.resource.name)}.stat`;
}

/** Program and arguments for {@link Commands.launch}: records itself, then becomes `sh -c command`. */
export function recordedCommand(record: string, command: string): { file: string; args: readonly string[] } {
  return { file: '/bin/sh', args: ['-c', WRITE_RECORD_THEN_RUN, 'picket-process', record, command] };
}

/**
 * Returns the resource's process, or undefined if it is stopped. Rejects with HostError if the record is unreadable.
 */
export async function readRecord(operation: Operation): Promise<ProcessId | undefined> {
  const text = await readText(operation.ports.files, recordPath(operation));
  return text === undefined ? undefined : parseRecord(text);
}

/** Parses /proc/PID/stat; see proc(5). The name in field 2 may contain spaces and parentheses. */
export function parseRecord(text: string): ProcessId | undefined {
  const pid = Number.parseInt(text, 10);
  const startTicks = Number(text.slice(text.lastIndexOf(')') + 2).split(' ')[19]);
  const complete = text.endsWith('\n') && pid > 1 && Number.isInteger(startTicks);
  return complete ? { pid, startTicks } : undefined;
}
