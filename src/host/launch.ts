/** Starts detached programs that outlive the daemon. Their output goes to a log file. */
import { closeSync, openSync } from 'node:fs';
import { hostError } from '#src/host/host-error.ts';
import { launchedIn } from '#src/host/launcher.ts';
import { isOwnStorage } from '#src/host/own-storage.ts';
import type { LaunchSpec, ProcessId } from '#src/host/ports.ts';
import { type Exit, spawnGroup } from '#src/host/spawn.ts';
import { spawnTurn } from '#src/host/spawn-turns.ts';

/** `exited` receives text such as `exit code 3` or `signal SIGKILL`. Rejects with HostError if the start fails. */
export async function launch(
  spec: LaunchSpec,
  exited?: (how: string, code?: number) => void,
): Promise<ProcessId> {
  await spawnTurn();
  const isOwn = isOwnStorage(spec.log);
  const path = isOwn ? spec.log : '/dev/null';
  const log = openLog(path);
  try {
    const program = { ...launchedIn(spec.cwd ?? '', isOwn ? '' : spec.log, spec), env: spec.env };
    const child = await spawnGroup({ ...program, stdout: log, stderr: log });
    child.unref();
    void child.exit.then((exit) =>
      exited?.(describeExit(exit), exit.kind === 'exited' ? exit.code : undefined),
    );
    return child.process;
  } finally {
    closeSync(log);
  }
}

export function describeExit(exit: Exit): string {
  return exit.kind === 'exited' ? `exit code ${exit.code}` : `signal ${exit.signal}`;
}

function openLog(path: string): number {
  try {
    return openSync(path, 'a', 0o640);
  } catch (error) {
    throw hostError(error, `open the log ${path}`);
  }
}
