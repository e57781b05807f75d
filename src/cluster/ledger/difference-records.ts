/**
 * The DRBD resources in which a verification has found a difference, confirmed or not. DRBD has marked
 * those blocks, so the location of the service at the next resync decides which copy survives. A failover ignores this.
 */
import type { CommandResult } from '#src/api/types/commands.ts';
import { list, object, text } from '#src/api/types/schema.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { drbdResourcesOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { DIFFERENCES } from './reporting-keys.ts';

const DifferencesRecord = object({ resources: list(text()) });

export function differencesKey(node: NodeId): string {
  return `${DIFFERENCES}${node}`;
}

export function differencesOf(ledger: Ledger, node: NodeId): readonly string[] {
  const value = ledger.get(differencesKey(node))?.value;
  return value !== undefined && conforms(DifferencesRecord, value) ? value.resources : [];
}

/** The affected resources of these services and their direct dependencies, such as shared storage. */
export function differingResources(
  { nodes, services }: Pick<ClusterConfig, 'nodes' | 'services'>,
  ledger: Ledger,
  ids: readonly string[],
): readonly string[] {
  const found = new Set(nodes.flatMap(({ id }) => differencesOf(ledger, id)));
  if (found.size === 0) return [];
  const users = new Set(services.flatMap(({ id, depend }) => (ids.includes(id) ? [id, ...depend] : [])));
  const used = drbdResourcesOf(
    services.filter(({ id, instanceOf }) => users.has(id) || users.has(instanceOf ?? id)),
  );
  return [...found].filter((resource) => used.includes(resource));
}

/** The warnings for a plan that affects these services. */
export function differenceWarnings(...moved: Parameters<typeof differingResources>): readonly string[] {
  return differingResources(...moved).map(
    (resource) =>
      `The copies of DRBD ${resource} differed in the last comparison. The next resync overwrites these blocks from the Primary, so a move or a reboot can destroy the only good copy. Follow "Repair blocks that differ" in docs/disks.md`,
  );
}

/** Adds those warnings to the result of a command. A refusal would break scripts, and the repair itself may need the move. */
export function withDifferences(
  result: CommandResult,
  ...moved: Parameters<typeof differingResources>
): CommandResult {
  if (result.code !== 'SUCCESS') return result;
  return { ...result, message: [result.message, ...differenceWarnings(...moved)].join('. Warning: ') };
}
