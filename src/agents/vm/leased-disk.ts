/** Finds a disk of a guest that is on NFSv4. See Agent.leasedDisk. */
import { agentEnvironment } from '#src/agents/environment.ts';
import type { Operation } from '#src/config/agent.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { mountOf } from '#src/libvirt/image-locks.ts';
import { openGuest } from './guest.ts';

export async function leasedDisk(operation: Operation): Promise<string | undefined> {
  const guest = await openGuest(operation);
  const defined = await guest.call(['dumpxml', '--inactive', guest.name]);
  const disks = defined.kind === 'done' ? (parseDomain(defined.stdout)?.disks ?? []) : [];
  for (const { source } of disks.filter(({ kind, readonly }) => kind === 'file' && !readonly)) {
    // Even a stat of a delegated file can block, so the directory is inspected.
    const directory = source.slice(0, source.lastIndexOf('/') + 1);
    const mount = await mountOf(operation.ports.commands, directory, agentEnvironment(operation));
    if (mount?.type === 'nfs4') return source;
  }
  return undefined;
}
