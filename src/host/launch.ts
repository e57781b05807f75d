/** Starts detached programs that outlive the daemon. Their output goes to a log file. */
import { type FileHandle, open, stat } from 'node:fs/promises';
import { isOwnStorage } from '#src/base/own-storage.ts';
import type { LaunchSpec, ProcessId } from '#src/base/ports.ts';
import { hostError } from '#src/host/host-error.ts';
import { launchedIn } from '#src/host/launcher.ts';
import type { Exit, Spawn } from '#src/host/spawn.ts';
import { inSpawnTurn } from '#src/host/spawn-turns.ts';

/** `exited` receives text such as `exit code 3` or `signal SIGKILL`. Rejects with HostError if the start fails. */
export async function launch(
  spawn: Spawn,
  spec: LaunchSpec,
  exited?: (how: string, code?: number) => void,
): Promise<ProcessId> {
  // Opening a named pipe blocks until it has a reader, so the launcher opens that too.
  const isOwn = isOwnStorage(spec.log) && (await stat(spec.log).catch(() => undefined))?.isFIFO() !== true;
  const log = await openLog(isOwn ? spec.log : '/dev/null');
  try {
    const program = { ...launchedIn(spec.cwd ?? '', isOwn ? '' : spec.log, spec), env: spec.env };
    const child = await inSpawnTurn(() => spawn({ ...program, stdout: log.fd, stderr: log.fd }));
    child.unref();
    void child.exit.then((exit) =>
      exited?.(describeExit(exit), exit.kind === 'exited' ? exit.code : undefined),
    );
    return child.process;
  } finally {
    // The caller must receive the process before its exit is reported.
    log.close().catch(() => {});
  }
}

export function describeExit(exit: Exit): string {
  return exit.kind === 'exited' ? `exit code ${exit.code}` : `signal ${exit.signal}`;
}

async function openLog(path: string): Promise<FileHandle> {
  try {
    return await open(path, 'a', 0o640);
  } catch (error) {
    throw hostError(error, `open the log ${path}`);
  }
}
