/**
 * File access that cannot stall the daemon: a child process first probes whether the storage responds. On a hung
 * network or cluster file system, each direct call would permanently block one of the few threads in this process's I/O
 * pool.
 */
import { isOwnStorage } from '#src/base/own-storage.ts';
import { type Commands, type Files, HostError, type Millis, type ProcessId } from '#src/base/ports.ts';

const PROBE_TIMEOUT_MS: Millis = 5_000;
const ENV = { PATH: '/usr/bin:/bin', LC_ALL: 'C' };

/** Probe scripts. Metadata may be cached while the content is unavailable, so `read` reads a byte. It skips pipes. */
const PROBES = { stat: '[ -e "$0" ]', read: '[ ! -f "$0" ] || exec head --bytes=1 -- "$0"' } as const;

/** Probes before each read and stat, the only operations that the daemon performs on external storage. */
export function probedFiles(
  files: Files,
  commands: Pick<Commands, 'run' | 'groupAlive'>,
  probeTimeout = PROBE_TIMEOUT_MS,
): Files {
  /** The last probe that timed out in each directory. It may be unkillable. */
  const hung = new Map<string, { readonly process: ProcessId; readonly until: number }>();

  /** Whether a further probe would only leave another process behind, or delay a check of many paths each time. */
  function isHung(directory: string): boolean {
    const last = hung.get(directory);
    if (last !== undefined && (performance.now() < last.until || commands.groupAlive(last.process)))
      return true;
    hung.delete(directory);
    return false;
  }

  async function probe(operation: keyof typeof PROBES, path: string): Promise<void> {
    if (isOwnStorage(path)) return;
    const directory = path.slice(0, path.lastIndexOf('/'));
    const failure = (): HostError => new HostError('ETIMEDOUT', `${path}: the storage does not respond`);
    if (isHung(directory)) throw failure();
    let process: ProcessId | undefined;
    const args = ['-c', PROBES[operation], path];
    const { kind } = await commands.run({
      file: '/bin/sh',
      args,
      env: ENV,
      timeout: probeTimeout,
      childless: true,
      started(id) {
        process = id;
      },
    });
    if (kind !== 'timed-out') return;
    if (process !== undefined) hung.set(directory, { process, until: performance.now() + probeTimeout });
    throw failure();
  }

  return {
    ...files,
    async read(path) {
      await probe('read', path);
      return files.read(path);
    },
    async stat(path) {
      await probe('stat', path);
      return files.stat(path);
    },
  };
}
