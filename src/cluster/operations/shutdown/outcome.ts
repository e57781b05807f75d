/** Determines what a shutdown has proven. It succeeds only if each node was idle, has left, or is confirmed off. */
import type { CommandResult } from '#src/api/types/commands.ts';
import { result } from '#src/cluster/base/result.ts';
import { lastShutdown, type ShutdownRecord } from '#src/cluster/ledger/shutdown-record.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { NodeId } from '#src/membership/types.ts';
import { isDown, type ShutdownInput, servicesOn, unconfirmedText } from './plan.ts';

export interface ShutdownOutcome {
  /** Must be called after each ledger change, because a fence clears the owners, and departures can void proofs. */
  observe(record?: ShutdownRecord): void;
  /** `hasLeft` is false if this node powers off because the shutdown is overdue. */
  result(record: ShutdownRecord, hasLeft: boolean): CommandResult;
}

export function createShutdownOutcome(input: () => ShutdownInput): ShutdownOutcome {
  const idle = new Set<NodeId>();
  const down = new Set<NodeId>();
  /** The services of each node when it was last seen without a proof that it is down. */
  const lastServices = new Map<NodeId, readonly string[]>();
  const fenced = new Set<NodeId>();
  const name = (id: NodeId): string => nameOfNode(input().config.nodes, id);

  function observe(record?: ShutdownRecord): void {
    const now = input();
    const isLeaving = record?.phase === 'leaving';
    for (const { id } of now.config.nodes) {
      if (isDown(now, id)) {
        if (isLeaving) down.add(id);
        if (lastServices.has(id) && nodeRecord(now.ledger, id).standing === 'fenced') fenced.add(id);
      } else if (!fenced.has(id)) lastServices.set(id, servicesOn(now, id));
    }
    if (!isLeaving) return;
    // Only the stored record lists the nodes that joined late.
    const stored = lastShutdown(now.ledger);
    const isSame = stored?.phase === 'leaving' && stored.since === record.since;
    for (const { id } of [...record.members, ...(isSame ? stored.members : [])]) idle.add(id);
  }

  function fenceText(id: NodeId): string {
    const services = lastServices.get(id) ?? [];
    const harm =
      services.length === 0 ? '' : `, so these services did not stop cleanly: ${services.join(', ')}`;
    return `${name(id)} was fenced${harm}. Verify that ${name(id)} is powered on before the next start`;
  }

  function overdueText(now: ShutdownInput): string {
    const left = now.members.flatMap((id) =>
      servicesOn(now, id).map((service) => `${service} on ${name(id)}`),
    );
    const list = left.length === 0 ? '' : `. These services may still be running: ${left.join(', ')}`;
    return `the shutdown did not finish in time; powering off anyway${list}`;
  }

  function stoppedText({ poweroff }: ShutdownRecord): string {
    const next = poweroff ? 'powering off' : 'to start them again, run systemctl start picket on each node';
    return `all services on ${[...idle].map(name).join(', ')} have stopped; ${next}`;
  }

  return {
    observe,
    result(record, hasLeft) {
      const now = input();
      const isCovered = (id: NodeId): boolean =>
        idle.has(id) || down.has(id) || isDown(now, id) || (!hasLeft && now.members.includes(id));
      const unconfirmed = now.config.nodes.flatMap(({ id }) =>
        isCovered(id) ? [] : unconfirmedText(now, id),
      );
      const fences = [...fenced].map((id) => `Warning: ${fenceText(id)}`);
      if (hasLeft && unconfirmed.length === 0)
        return result('SUCCESS', [stoppedText(record), ...fences].join('. '));
      const summary = hasLeft
        ? `the shutdown is complete only on ${[...idle].map(name).join(', ')}`
        : overdueText(now);
      const remedy =
        unconfirmed.length === 0
          ? []
          : [
              'Run picket shutdown on each remaining node, or verify that it is powered off',
              'A node that has completed its own shutdown needs no action',
            ];
      return result('FAIL', [summary, ...unconfirmed, ...remedy, ...fences].join('. '));
    },
  };
}
