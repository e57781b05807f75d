/** Lets several checks share the results of their queries to libvirt. */
import type { Answer, Virsh } from './virsh.ts';

/** Sends each distinct query only once, for a batch of guests. A failure is not repeated either. */
export function memoizedVirsh(virsh: Virsh): Virsh {
  const answers = new Map<string, Promise<Answer>>();
  return (args, input) => {
    const key = JSON.stringify([args, input]);
    return answers.getOrInsertComputed(key, () => virsh(args, input));
  };
}
