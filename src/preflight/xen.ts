/** Finds guest attributes and configuration files that do not work on this host if it runs Xen. */
import { drbdDiskProblem } from '#src/agents/vm/definition-files.ts';
import { isXen, XEN_CAPABILITIES } from '#src/libvirt/host-uri.ts';
import { type AskPorts, ask } from './ask-host.ts';
import type { RequirementOf, UnmetRequirement } from './requirements.ts';

export async function xenFindings(
  ports: AskPorts,
  all: readonly RequirementOf<'not-xen' | 'xen-file'>[],
): Promise<readonly UnmetRequirement[]> {
  if (!isXen((await ask(ports, 'cat', [XEN_CAPABILITIES])) ?? '')) return [];
  const found = all.map(async (wanted): Promise<readonly UnmetRequirement[]> => {
    if (wanted.kind === 'not-xen') {
      const message = `${wanted.attribute} has no effect on this Xen host: ${wanted.why}`;
      return [{ wanted, message, hint: 'remove the attribute' }];
    }
    const message = await fileProblem(ports, wanted.files);
    return message === undefined ? [] : [{ wanted, message }];
  });
  return (await Promise.all(found)).flat();
}

async function fileProblem(ports: AskPorts, files: readonly string[]): Promise<string | undefined> {
  for (const file of files) {
    const text = await ask(ports, 'cat', ['--', file]);
    if (text !== undefined) return drbdDiskProblem(file, text);
  }
  return undefined;
}
