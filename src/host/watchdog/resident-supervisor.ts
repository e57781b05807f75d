/** Keeps one resident process running, also across restarts of the daemon. The methods never throw. */
import { errorMessage, type Millis, type ProcessId } from '#src/base/ports.ts';
import {
  LOCKED,
  launchResident,
  openSharedFile,
  type ResidentDeps,
  type SharedFile,
} from './resident-process.ts';

export interface Supervisor {
  /** Accesses the file that controls the process. Returns undefined after an error. */
  withFile<T>(access: (file: SharedFile) => T): T | undefined;
  keepRunning(code: string, args: () => readonly string[]): void;
  /** Kills the process. A later `keepRunning` replaces it. */
  kill(): void;
  /** Why the process is not running. */
  failure(): string | undefined;
}

/** The PID and the start time of the process, as doubles. */
const PROCESS_OFFSET = 16;
const RESTART_MS: Millis = 2_000;
const RETRY_MS: Millis = 60_000;

function processOf(file: SharedFile): ProcessId {
  const [pid = 0, startTicks = 0] = file.read(new Float64Array(2), PROCESS_OFFSET);
  return { pid, startTicks };
}

export function createSupervisor({ commands, clock }: ResidentDeps, title: string, path: string): Supervisor {
  let file: SharedFile | undefined;
  let startAt: Millis = -Infinity;
  let failure: { readonly why: string; readonly at: Millis } | undefined;

  function failed(error: unknown): undefined {
    failure = { why: errorMessage(error), at: clock.now() };
  }

  function withFile<T>(access: (shared: SharedFile) => T): T | undefined {
    try {
      file ??= openSharedFile(path);
      return access(file);
    } catch (error) {
      return failed(error);
    }
  }

  async function start(shared: SharedFile, code: string, args: readonly string[]): Promise<void> {
    const log = `${path}.log`;
    const exited = (how: string, status?: number): void => {
      // A process that was killed is replaced immediately, but an error would occur again.
      if (status === 0 || status === undefined || status === LOCKED) return;
      failed(`${title} exited with ${how}; see ${log}`);
      startAt = clock.now() + RETRY_MS;
    };
    startAt = Infinity;
    try {
      const { pid, startTicks } = await launchResident(
        commands,
        { title, code, args, lock: path, log },
        exited,
      );
      shared.write(Float64Array.of(pid, startTicks), PROCESS_OFFSET);
    } finally {
      startAt = clock.now() + RESTART_MS;
    }
  }

  return {
    withFile,
    keepRunning: (code, args) =>
      withFile((shared) => {
        if (clock.now() >= startAt && !commands.alive(processOf(shared)))
          start(shared, code, args()).catch(failed);
      }),
    kill: () =>
      withFile((shared) => {
        if (commands.alive(processOf(shared))) commands.signalGroup(processOf(shared), 'SIGKILL');
      }),
    failure: () => (clock.now() - (failure?.at ?? -Infinity) < 2 * RETRY_MS ? failure?.why : undefined),
  };
}
