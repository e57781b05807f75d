/** Powers on fenced nodes whose coordinator stopped before doing so. The ledger lists the nodes and methods. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { type FenceRecord, fenceKey, fenceRecords } from '#src/cluster/ledger/records.ts';
import type { NodeConfig } from '#src/config/model.ts';
import type { RoundRequest } from '#src/fencing/one-round.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export interface RestoringDeps extends Pick<NodeContext, 'config' | 'emit'> {
  readonly ledger: Ledger;
  /** Resolves when all fence agents of earlier views have exited. */
  readonly agentsGone: Promise<void>;
  /** Powers a fenced node on with the given method. Resolves with the reason if that fails. */
  readonly powerOn: (request: RoundRequest, method: string) => Promise<string | undefined>;
  readonly submit: (values: ReadonlyMap<string, unknown>) => Promise<boolean>;
  readonly isFenced: (node: NodeId) => boolean;
  /** Whether the view has ended. */
  readonly over: () => boolean;
}

/** Starts powering on all such nodes. Each gets one attempt, because it remains fenced either way. */
export function restoreAll(deps: RestoringDeps): void {
  for (const { id, record } of fenceRecords(deps.ledger)) {
    const node = deps.config().nodes.find((one) => one.id === record.node);
    if (record.restore !== undefined && node !== undefined) void restore(deps, node, id, record);
  }
}

async function restore(
  deps: RestoringDeps,
  node: NodeConfig,
  id: string,
  record: FenceRecord,
): Promise<void> {
  const { restore: wish = 'configured', ...restored } = record;
  await deps.agentsGone;
  if (deps.over() || !deps.isFenced(node.id)) return;
  const report = (name: EventFields['name'], message: string): void =>
    deps.emit({ node: node.name, failover: id, name, message });
  report(
    'fence.restoring',
    `powering on ${node.name}: the coordinator that fenced it stopped before doing so`,
  );
  const target = { id: node.id, name: node.name };
  const reason = await deps.powerOn({ id, target, methods: node.fence, action: wish }, record.method);
  if (deps.over()) return;
  if (reason === undefined) report('fence.powered-on', `${node.name} has been powered on again`);
  else
    report('fence.power-on-failed', `${node.name} is fenced, but could not be powered on again: ${reason}`);
  void deps.submit(new Map([[fenceKey(id), restored]]));
}
