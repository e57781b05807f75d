/**
 * Derives the operations in progress from the ledger. The coordinator performs reboots and shutdowns, so their own
 * records show whether they are running. Any other operation is performed by a client, and has the record `operation`.
 */
import type { OperationStatus } from '#src/api/types/in-progress.ts';
import type { Millis } from '#src/base/ports.ts';
import type { OperationRecord } from '#src/cluster/base/call-schemas.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';
import { directive, isRebootPending, rebootKey } from './directive-records.ts';
import { rollingReboot } from './planned-reboot-records.ts';
import { expectedBackFor } from './reboot-records.ts';
import { shutdownOf } from './shutdown-record.ts';

/** An ended operation leaves an empty record, so that a returning node cannot bring it back. */
export const OPERATION = 'operation';

/** The record survives a daemon restart on its node, but not a reboot, a departure or the loss of that node. */
export function clientOperation(ledger: Ledger): OperationRecord | undefined {
  const record = ledger.get(OPERATION)?.value as OperationRecord | null | undefined;
  if (record?.node === undefined) return undefined;
  const { standing, incarnation } = nodeRecord(ledger, record.node);
  return (standing === 'member' || standing === 'held') && incarnation?.boot === record.boot
    ? record
    : undefined;
}

export function operationsInProgress(
  { nodes }: ClusterConfig,
  ledger: Ledger,
  members: readonly Member[],
  client: OperationRecord | undefined,
  now: Millis,
): readonly OperationStatus[] {
  const found: OperationStatus[] = [];
  const add = (
    kind: OperationStatus['kind'],
    summary: string,
    { who, since, pid }: Pick<OperationStatus, 'who' | 'since' | 'pid'>,
    id?: NodeId,
  ): void => {
    const node = id === undefined ? null : nameOfNode(nodes, id);
    found.push({ kind, summary, who, node, since, ...(pid !== undefined && { pid }) });
  };
  const shutdown = shutdownOf(ledger, members);
  if (shutdown !== undefined) add('shutdown', 'the cluster is shutting down', shutdown);
  const rolling = rollingReboot(ledger);
  // The node that received the command reboots last.
  if (rolling?.state === 'running')
    add('rolling-reboot', 'a rolling reboot is in progress', rolling, rolling.nodes.at(-1)?.id);
  for (const { id, name } of nodes) {
    const record = directive(ledger, rebootKey(id));
    if (!isRebootPending(record)) continue;
    // A node that does not boot keeps its directive, which must not prevent its removal or replacement.
    const isDown = record.reboot.told !== undefined && !members.some((member) => member.id === id);
    if (isDown && expectedBackFor(record, now) === 0) continue;
    const kind = record.reboot.drill ? 'drill' : 'reboot';
    const what = record.reboot.reset === undefined ? kind : 'reset';
    add(kind, `a ${what} of ${name} is in progress`, record, id);
  }
  if (client !== undefined) {
    const { kind, command, node } = client;
    add(kind, `${command} is running on ${nameOfNode(nodes, node)}`, client, node);
  }
  return found;
}
