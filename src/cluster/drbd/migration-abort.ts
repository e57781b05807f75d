/**
 * Aborts a live migration whose DRBD resource has lost its connection. Both nodes are then suspended Primaries, and a
 * Primary cannot be outdated. The target therefore stops its copy of the guest and demotes the resource, after which the
 * usual negotiation (live-peer.ts) succeeds. If any step fails, that negotiation ends in a fence.
 *
 * The coordinator's cleanup cannot do this, because it first probes the source, whose QEMU may hang on the suspended disk.
 * The target's QEMU has written nothing, so it exits without a flush. DRBD 8.4 starts a new data generation only when a
 * suspended node continues alone. The demoted target stays suspended until it reconnects, so there is no split brain.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { CallHandlers } from '#src/cluster/base/calls.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { DrbdContext } from './context.ts';

interface MigrationAborter {
  /** Aborts the migrations to the peer that use the resource. Must be repeated while the peer keeps its copy. */
  abort(resource: string, peer: Member): void;
  /** Handles the source's request on the target. */
  readonly discard: CallHandlers['discard-incoming'];
}

/** A switchover that the abort has missed completes within this time. The target's copy is then the only one. */
const SWITCHOVER_MS: Millis = 500;
const RETRY_MS: Millis = 3_000;

export function createMigrationAborter(deps: DrbdContext): MigrationAborter {
  const { clock, local, cancel } = deps;
  const aborting = new Set<string>();

  /** When the service's migration to the node began. Undefined if there is no such migration. */
  function migratingSince(service: string, target: NodeId): Millis | undefined {
    const entry = serviceEntry(deps.ledger(), service);
    return entry?.state === 'migrating' && entry.migration?.to === target ? entry.since : undefined;
  }

  /** Returns why the target keeps its copy, if it does. */
  async function attempt(service: string, target: Member, since: Millis): Promise<string | undefined> {
    const before = await local.control(service, 'check-cancel');
    if (!before.ok) return before.reason;
    local.breakOff(service);
    await pause(clock, SWITCHOVER_MS, cancel);
    if (cancel.aborted) return undefined;
    const after = await local.control(service, 'check-cancel');
    if (!after.ok) return after.reason;
    const reply = await deps.ask(target, 'discard-incoming', { service, since });
    return reply instanceof Error ? reply.message : reply.objection;
  }

  async function abortService(service: string, target: Member): Promise<void> {
    const since = migratingSince(service, target.id);
    if (since === undefined || aborting.has(service)) return;
    aborting.add(service);
    const reason = await attempt(service, target, since);
    if (reason !== undefined)
      deps.log.warn({ service, reason }, 'cannot abort the migration, although DRBD has lost its connection');
    await pause(clock, RETRY_MS, cancel);
    aborting.delete(service);
  }

  return {
    abort(resource, peer) {
      for (const { name, service } of deps.known()) if (name === resource) void abortService(service, peer);
    },
    async discard({ service, since }) {
      const checked = await local.control(service, 'check-discard');
      if (migratingSince(service, deps.self.id) !== since) return { objection: 'the migration has ended' };
      const result = checked.ok ? await local.stop(service) : checked;
      return { objection: result.ok ? undefined : result.reason };
    },
  };
}
