/** Checks that the running kernel has the modules for shared storage, without loading them. */
import { loadModule } from '#src/conditions/kernel-modules.ts';
import { type AskPorts, ask } from '../ask-host.ts';
import type { RequirementOf, UnmetRequirement } from '../requirements.ts';

/** Without the kernel's module directory, as in a container, a failure of modprobe proves nothing. */
const SCRIPT = `for name; do
  [ -d "/sys/module/$name" ] || [ ! -d "/lib/modules/$(uname -r)" ] || modprobe -nq "$name"
  [ $? != 1 ] || echo "$name"
done`;

export async function moduleFindings(
  ports: AskPorts,
  all: readonly RequirementOf<'lockspace'>[],
): Promise<readonly UnmetRequirement[]> {
  const output = await ask(ports, 'sh', ['-c', SCRIPT, 'sh', ...new Set(all.flatMap(modulesOf))]);
  return all.flatMap((wanted) =>
    modulesOf(wanted)
      .filter((name) => output?.split('\n').includes(name))
      .map((name) => ({
        wanted,
        message: `the kernel module ${name} is not installed`,
        fix: loadModule(name),
      })),
  );
}

function modulesOf({ locks }: RequirementOf<'lockspace'>): readonly string[] {
  return locks.group === undefined ? ['dlm', 'gfs2'] : ['dlm'];
}
