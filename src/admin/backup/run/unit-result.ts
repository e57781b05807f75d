/** Reports a run of picket-backup.service that has failed before it could report anything, whatever the cause. */
import { existsSync, writeFileSync } from 'node:fs';
import type { ControlClient } from '#src/api/client.ts';
import { type Environment, runProgram } from '../programs.ts';
import { reportMisconfigured } from '../reporter.ts';

/** systemd removes this directory after each run. */
const DIRECTORY = '/run/picket-backup';
const MARKER = `${DIRECTORY}/reporting`;

export function isPackagedUnit(environment: Environment): boolean {
  return environment['RUNTIME_DIRECTORY'] === DIRECTORY;
}

/** From now on, the command reports its own failures. */
export function markReporting(): void {
  writeFileSync(MARKER, '');
}

/** The `ExecStopPost=` of the unit. */
export async function reportUnitResult(client: ControlClient, environment: Environment): Promise<number> {
  const { SERVICE_RESULT: result, EXIT_STATUS: status, INVOCATION_ID: id } = environment;
  // SIGTERM is a regular stop, as during a shutdown.
  if (result === 'success' || result === 'exec-condition' || status === 'TERM' || existsSync(MARKER))
    return 0;
  const lines: string[] = [];
  await runProgram(['journalctl', '--sync']);
  await runProgram(['journalctl', '--quiet', '--output=cat', `_SYSTEMD_INVOCATION_ID=${id}`], {
    onLine: (line) => lines.push(line),
  });
  const cause = lines.findLast((line) => /^(picket|error): /.test(line))?.replace(/^\w+: /, '');
  await reportMisconfigured(
    client,
    cause ?? `the unit failed (${result} ${status}); see journalctl -u picket-backup`,
  );
  return 0;
}
