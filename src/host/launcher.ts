/**
 * Starts user-configured programs through a shell on the system disk. Creating a process delays all later ones until
 * the kernel has opened the program and its working directory, which never happens on hung storage.
 */
import { isOwnStorage } from '#src/base/own-storage.ts';

interface Started {
  readonly file: string;
  readonly args: readonly string[];
}

/** The name that the shell uses in its messages, which distinguishes them from the program's. */
const NAME = 'picket-launcher';

/** Wraps the program in a shell unless it is on the system disk. A bare name may resolve to /usr/local. */
export function launched({ file, args }: Started): Started {
  if (file === 'sh') return { file: '/bin/sh', args };
  if (isOwnStorage(file)) return { file, args };
  return { file: '/bin/sh', args: ['-c', 'exec "$@"', NAME, file, ...args] };
}

/** Runs the program in the given directory and appends its output to `log`. Empty values are ignored. */
export function launchedIn(directory: string, log: string, { file, args }: Started): Started {
  if (directory === '' && log === '') return { file, args };
  const script = `[ -z "$1" ] || exec >>"$1" 2>&1 || exit
[ -z "$2" ] || cd -- "$2" || exit
shift 2
exec "$@"`;
  return { file: '/bin/sh', args: ['-c', script, NAME, log, directory, file, ...args] };
}

/** Returns the system error if the shell could not start the program, or undefined if the program ran. */
export function launchError(code: number, stderr: string): 'ENOENT' | 'EACCES' | undefined {
  if ((code !== 126 && code !== 127) || !stderr.startsWith(`${NAME}: `)) return undefined;
  return code === 126 ? 'EACCES' : 'ENOENT';
}
