/** Reads the DRBD configuration of this host. This does not require the kernel module. */
import { type DrbdDefinition, parseDefinitions } from '#src/drbd/definitions.ts';
import { AS_ROOT, type AskPorts, run } from '../ask-host.ts';

export interface DefinitionsHere {
  /** All defined resources, including those of other hosts; undefined if they cannot be read. */
  readonly definitions?: readonly DrbdDefinition[] | undefined;
  /** How drbdadm exited; undefined if it did not respond, or if this is not root. */
  readonly exit?: { readonly code: number; readonly stderr: string };
}

/** Never rejects. */
export async function definitionsHere(ports: AskPorts): Promise<DefinitionsHere> {
  const dump = (...options: readonly string[]): ReturnType<typeof run> =>
    run(ports, 'sh', ['-c', AS_ROOT, 'sh', 'drbdadm', ...options, 'dump-xml']);
  const exit = await dump();
  if (exit.kind !== 'exited' || (exit.code === 1 && exit.stderr === '')) return {};
  const definitions = exit.code === 0 ? parseDefinitions(exit.stdout) : undefined;
  const templates = new Map<string, string>();
  for (const file of new Set(definitions?.flatMap(({ template }) => template ?? []))) {
    const outcome = await dump('-c', file);
    if (outcome.kind !== 'exited') return {};
    templates.set(file, outcome.stdout);
  }
  return { definitions: templates.size > 0 ? parseDefinitions(exit.stdout, templates) : definitions, exit };
}
