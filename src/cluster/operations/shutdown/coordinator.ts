/**
 * Executes `picket shutdown` on the coordinator. All stops are recorded at once, each with its node as the target of the
 * next start, so that a power failure loses no placement. The order runner then holds each stop until its turn.
 */
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Submit } from '#src/cluster/ledger/directive-effects.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import { expectedBackFor } from '#src/cluster/ledger/reboot-records.ts';
import {
  lastShutdown,
  SHUTDOWN,
  type ShutdownRecord,
  type ShutdownTerms,
  shutdownOf,
} from '#src/cluster/ledger/shutdown-record.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { sameMembers } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import { shutdownOrder } from '#src/resources/rules/shutdown-order.ts';
import { needsCleanup } from '../../services/clean-up.ts';
import type { ServiceController, ShutdownRules } from '../../services/controller.ts';
import type { ShutdownDeadline } from './deadline.ts';

export interface ShutdownCoordinatorDeps extends Pick<NodeContext, 'clock' | 'config'> {
  readonly view: View;
  readonly ledger: Ledger;
  readonly submit: Submit;
  readonly services: () => ServiceController;
  readonly directives: Pick<Directives, 'reboot'>;
  readonly deadline: Pick<ShutdownDeadline, 'remaining' | 'isHalfOver'>;
  /** Nodes whose daemon is restarting. Their services are still running. */
  readonly held: () => readonly NodeId[];
  readonly quorate: () => boolean;
  /** See FenceController. */
  readonly fences: { lost(): readonly NodeId[]; leaveOff(node: NodeId): boolean };
}

export interface ShutdownCoordinator extends ShutdownRules {
  current(): ShutdownRecord | undefined;
  /** Begins a shutdown, or tightens the terms of the current one. Resolves with whether that was committed. */
  request(terms: ShutdownTerms): Promise<boolean>;
  cancel(who: string): Promise<boolean>;
  /** Whether the cluster has just started after a shutdown, so that services wait for their previous nodes. */
  isResuming(): boolean;
  /** Keeps the fenced nodes off during a shutdown. They would otherwise boot, and power the other nodes on again. */
  leaveFencedOff(): void;
  stop(): void;
}

export const SHUTTING_DOWN = 'the cluster is shutting down';
/** The time for a member's disks to become ready after the boot. Its services then start on other nodes. */
const RESUME_MS: Millis = 30_000;
/** How long after the view began the members stay to fence a lost node. A broken device must not keep them up forever. */
const FENCE_MS: Millis = 120_000;

export function createShutdownCoordinator(deps: ShutdownCoordinatorDeps): ShutdownCoordinator {
  const { view, clock, services, deadline } = deps;
  const { members } = view;
  let record = shutdownOf(deps.ledger, members);
  let expired = record === undefined ? lastShutdown(deps.ledger) : undefined;
  let order:
    | { readonly of: readonly ServiceConfig[]; readonly groups: readonly (readonly string[])[] }
    | undefined;
  const cancelTimer = expired && clock.after(RESUME_MS, finishResuming);
  let cancelWait: Cancel | undefined;
  const fenceBy = clock.now() + FENCE_MS;

  function finishResuming(): void {
    // A minority may have missed that the shutdown is still in progress.
    if (expired !== undefined && deps.quorate()) void store({ ...expired, phase: 'over' });
    expired = undefined;
    services().evaluate();
  }

  function store(next: ShutdownRecord): Promise<boolean> {
    return deps.submit(new Map([[SHUTDOWN, next]]));
  }

  function update(next: ShutdownRecord): Promise<boolean> {
    const within = Math.min(next.within ?? Infinity, record?.within ?? Infinity, deadline.remaining());
    record = { ...next, ...(within < Infinity && { within }) };
    return store(record);
  }

  function isMember(node: NodeId): boolean {
    return members.some(({ id }) => id === node);
  }

  /** Whether the service's stop needs an operator or a fence, in which case unrelated services do not wait for it. */
  function isStuck(id: string): boolean {
    const { index } = services();
    const entry = index.entry(id);
    if (entry === undefined) return false;
    if (needsCleanup(entry) || !mayRunOn(entry).every(isMember)) return true;
    return index.dependents(id).some((dependent) => isStuck(dependent.id));
  }

  function isIdle(): boolean {
    // A node that cannot write its state may never return. The result of the shutdown names it instead.
    const isAwaited = deps.held().some((id) => nodeRecord(deps.ledger, id).unwritable !== true);
    return !isAwaited && !members.some(({ id }) => services().mayRunOn(id));
  }

  function bootTime(node: NodeId): Millis {
    return expectedBackFor(deps.directives.reboot(node), clock.wall());
  }

  function leaveFencedOff(): void {
    if (record === undefined) return;
    for (const { id } of deps.config().nodes) if (bootTime(id) <= 0) deps.fences.leaveOff(id);
  }

  /**
   * A lost node may still be running services, so it must be fenced first. A node that boots after the others have left
   * would power them on again, so it must join the shutdown first.
   */
  function waitsForAbsent(): boolean {
    const fenceTime =
      deps.quorate() && deps.fences.lost().some((id) => !nodeRecord(deps.ledger, id).idle)
        ? fenceBy - clock.now()
        : 0;
    const times = deps.config().nodes.map(({ id }) => bootTime(id));
    const remaining = Math.min(Math.max(fenceTime, ...times), deadline.remaining());
    cancelWait?.();
    if (remaining > 0) cancelWait = clock.after(remaining, () => services().evaluate());
    return remaining > 0;
  }

  /** A node that joins while the others are leaving would otherwise remain, and start all services. */
  function addLateMembers(leaving: ShutdownRecord): void {
    const late = members.filter(({ id }) => !leaving.members.some((member) => member.id === id));
    if (late.length > 0 && isIdle()) void update({ ...leaving, members: [...leaving.members, ...late] });
  }

  return {
    current: () => record,
    isResuming: () => expired !== undefined,
    request(terms) {
      expired = undefined;
      const base = record ?? { who: terms.who, phase: 'stopping', since: clock.wall() };
      const poweroff = terms.poweroff || record?.poweroff === true;
      const stored = update({ ...base, ...terms, who: base.who, poweroff, members });
      services().evaluate();
      return stored;
    },
    async cancel(who) {
      const stored = store({
        phase: 'canceled',
        who,
        poweroff: false,
        members: [],
        since: clock.wall(),
        cancels: record?.since,
      });
      record = undefined;
      services().evaluate();
      return stored;
    },
    leaveFencedOff,
    advance() {
      leaveFencedOff();
      if (record?.phase === 'leaving') addLateMembers(record);
      if (record?.phase !== 'stopping') return record !== undefined;
      // A daemon that has joined in the meantime takes part too.
      if (!sameMembers(record.members, members)) void update({ ...record, members });
      const { index, apply } = services();
      for (const { id } of index.services) {
        const entry = index.entry(id);
        if (entry === undefined || !isMember(entry.owner)) continue;
        // Most services are already stopping, and stepping all their machines after each reply would be expensive.
        if (entry.state !== 'stopping' || entry.target === 0 || entry.graceful)
          apply(id, { type: 'shut-down', why: SHUTTING_DOWN });
      }
      if (isIdle() && !waitsForAbsent()) void update({ ...record, phase: 'leaving' });
      return true;
    },
    stopsFirst(id, node) {
      // One slow guest must not use up the time of the more important services that follow it.
      if (record === undefined || deadline.isHalfOver()) return [];
      const { index } = services();
      if (index.entry(id)?.owner !== node) return [];
      if (order?.of !== index.services) order = { of: index.services, groups: shutdownOrder(index.services) };
      for (const group of order.groups) {
        if (group.includes(id)) break;
        const first = group.find((other) => index.entry(other)?.owner !== 0 && !isStuck(other));
        if (first !== undefined) return [first];
      }
      return [];
    },
    stop() {
      cancelTimer?.();
      cancelWait?.();
    },
  };
}
