/**
 * Refuses a command that would end the copy of a snapshot, or close the only copy of a deleted image. For the latter, the
 * guest's node is asked each time, with the check that status and doctor use. A node that does not reply prevents nothing.
 */

import type { CommandResult } from '#src/api/types/commands.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import { usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { guestBeingCopied } from '#src/cluster/ledger/snapshot-records.ts';
import { advise } from '#src/conditions/advise.ts';
import { onlyCopyText, rescueAdvice } from '#src/conditions/deleted-image.ts';
import { picket } from '#src/conditions/picket.ts';
import { guestsOf } from '#src/config/guests.ts';
import { nameOfNode } from '#src/config/node-names.ts';

export interface GuestQueryDeps extends Pick<NodeContext, 'config' | 'ledger'> {
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
}

/** Selects guests by their service and the name of their node. */
type Selection = (service: string, node: string) => boolean;

export function snapshotRefusal(
  { config, ledger }: GuestQueryDeps,
  isSelected: Selection,
): CommandResult | undefined {
  const guest = guestBeingCopied(ledger(), (id, node) => isSelected(id, nameOfNode(config().nodes, node)));
  if (guest === undefined) return undefined;
  const advice = advise`the snapshot of ${guest} is still being copied, and would be lost. To follow the copy, run: ${picket('status', '--watch')}. To give up the snapshot, run: ${picket('guest', 'snapshot', guest, '--delete')}`;
  return { ...result('INVAL', advice), waitsFor: guest };
}

/** Why the selected guests must keep running. Never rejects. */
export async function onlyCopyRefusal(
  deps: GuestQueryDeps,
  isSelected: Selection = () => true,
): Promise<CommandResult | undefined> {
  const { config, ledger, rpc } = deps;
  const requests = [...guestsOf(config())].map(async ([guest, { service }]) => {
    const owner = serviceEntry(ledger(), service)?.owner ?? 0;
    const node = nameOfNode(config().nodes, owner);
    const hasFiles = usageRecord(ledger(), guest)?.devices?.some(
      (one) => one.fingerprint.inode !== undefined,
    );
    if (owner === 0 || hasFiles !== true || !isSelected(service, node)) return undefined;
    const reply = await rpc().ask(owner, 'guest-deleted-images', { guest });
    const [path] = reply instanceof Error ? [] : reply.paths;
    if (path === undefined) return undefined;
    const advice = advise`${onlyCopyText({ guest, node, path })}. To save the data, ${rescueAdvice(guest, service)}`;
    return { ...result('INVAL', advice), owner: node };
  });
  return (await Promise.all(requests)).find((one) => one !== undefined) ?? snapshotRefusal(deps, isSelected);
}
