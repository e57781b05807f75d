/**
 * Starts what an administrator names through a shell of the system's own disk. Creating a process waits until the kernel has its program
 * and its folder, and the whole daemon with it: on storage that hangs, for ever.
 */
import { isOwnStorage } from '#src/host/own-storage.ts';

interface Started {
  readonly file: string;
  readonly args: readonly string[];
}

/** Name of the shell in its own messages, which tells them from those of the program. */
const NAME = 'picket-launcher';

/** The program, or the shell that starts it: a name alone is looked for in /usr/local, too. */
export function launched({ file, args }: Started): Started {
  if (isOwnStorage(file)) return { file, args };
  return { file: '/bin/sh', args: ['-c', 'exec "$@"', NAME, file, ...args] };
}

/** The same, in that folder, and with its output appended to `log`; empty ones change nothing. */
export function launchedIn(folder: string, log: string, { file, args }: Started): Started {
  if (folder === '' && log === '') return { file, args };
  const script = `[ -z "$1" ] || exec >>"$1" 2>&1 || exit
[ -z "$2" ] || cd -- "$2" || exit
shift 2
exec "$@"`;
  return { file: '/bin/sh', args: ['-c', script, NAME, log, folder, file, ...args] };
}

/** The system's error when the shell could not start the program; undefined when that ran, whatever its exit code. */
export function launchError(code: number, stderr: string): 'ENOENT' | 'EACCES' | undefined {
  if ((code !== 126 && code !== 127) || !stderr.startsWith(`${NAME}: `)) return undefined;
  return code === 126 ? 'EACCES' : 'ENOENT';
}
