/** Publishes the differences between DRBD copies for the placement, and records their end as an event. */
import type { CommandResult } from '#src/api/types/commands.ts';
import { sameJson } from '#src/base/json.ts';
import { NO_VIEW, result } from '#src/cluster/base/result.ts';
import { differencesKey, differencesOf } from '#src/cluster/ledger/difference-records.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { PartContext } from '../part.ts';
import { isConfirmed, limited, type Progress, resolvedBetween } from './progress.ts';

const SHOWN = 20;

export async function storeDifferences(
  { state, write, clock }: PartContext,
  node: NodeId,
  resources: readonly string[],
): Promise<CommandResult> {
  const record = { resources, since: Math.round(clock.wall()) };
  const isStored = state.isCoordinator && (await write(new Map([[differencesKey(node), record]])));
  return isStored ? result('SUCCESS', 'Stored') : result('AGAIN', NO_VIEW);
}

/** Writes only a change. The next call retries after a failure. */
export async function publishDifferences(context: PartContext, all: readonly Progress[]): Promise<void> {
  const { self, state, ledger, rpc } = context;
  const resources = [...new Set(all.flatMap(({ resource, suspects }) => (suspects?.length ? resource : [])))];
  if (sameJson(resources, differencesOf(ledger(), self).resources)) return;
  if (state.isCoordinator) await storeDifferences(context, self, resources);
  else await rpc().forward('drbd-differences', { resources });
}

/** A comparison cannot distinguish a resync from a write of the guest, so both cause an event. */
export function reportResolved({ emit }: PartContext, before: Progress, after: Progress): void {
  const { resource, minor } = before;
  const resolved = resolvedBetween(before, after);
  if (resolved.length === 0) return;
  const ranges = limited(resolved, SHOWN).map(({ offset, length }) => `${offset}-${offset + length - 1}`);
  const message = `The copies of DRBD ${resource} no longer differ in bytes ${ranges.join(', ')} of /dev/drbd${minor}. A resync or a write has replaced these blocks`;
  if (resolved.some(isConfirmed))
    emit({
      name: 'drbd.difference-overwritten',
      message: `${message}. Check the data, unless you have repaired it`,
      data: { resource },
    });
  else emit({ name: 'drbd.difference-cleared', message, data: { resource } });
}
