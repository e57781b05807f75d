/**
 * File access that cannot stall the daemon: a child process first probes whether the storage responds. On a hung
 * network or cluster file system, each direct call would permanently block one of the few threads in this process's I/O
 * pool.
 */
import { isOwnStorage } from './own-storage.ts';
import { type Commands, type Files, HostError, type Millis } from './ports.ts';

const PROBE_TIMEOUT_MS: Millis = 5_000;
const ENV = { PATH: '/usr/bin:/bin', LC_ALL: 'C' };

/** Probe scripts. Metadata may be cached while the content is unavailable, so `read` reads a byte. It skips pipes. */
const PROBES = { stat: '[ -e "$0" ]', read: '[ ! -f "$0" ] || exec head --bytes=1 -- "$0"' } as const;

/** Probes before each read and stat, the only operations that the daemon performs on external storage. */
export function probedFiles(
  files: Files,
  commands: Pick<Commands, 'run'>,
  probeTimeout = PROBE_TIMEOUT_MS,
): Files {
  async function probe(operation: keyof typeof PROBES, path: string): Promise<void> {
    if (isOwnStorage(path)) return;
    const args = ['-c', PROBES[operation], path];
    const { kind } = await commands.run({
      file: '/bin/sh',
      args,
      env: ENV,
      timeout: probeTimeout,
      childless: true,
    });
    if (kind === 'timed-out') throw new HostError('ETIMEDOUT', `${path}: the storage does not respond`);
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
