/**
 * Executes the `reboot:ID` directives on the coordinator. Once a node is drained, the directive is updated to instruct
 * it to reboot, unless that would cost quorum. Each wait has a timeout, after which the directive records the failure.
 */
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  failing,
  isPowerDrill,
  isRebootPending,
  type Reboot,
  rebootKey,
} from '#src/cluster/ledger/directive-records.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { sameEpoch, sameIncarnation } from '#src/membership/epoch.ts';
import { judgeQuorum, type QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import type { ServiceController } from '../../services/controller.ts';
import { remains } from '../../services/directive-messages.ts';
import type { Drain, Left } from '../../services/drain.ts';
import type { NodeFacts } from '../../services/placer.ts';
import { SHUTTING_DOWN } from '../shutdown/coordinator.ts';

export interface RebootCoordinatorDeps extends Pick<NodeContext, 'clock' | 'config' | 'nodeName'> {
  readonly view: View;
  readonly quorum: () => QuorumVerdict;
  /** Whether the witness would vote for the remaining nodes. */
  readonly witnessed: () => boolean;
  readonly directives: Pick<Directives, 'reboot' | 'update' | 'maintenance'>;
  readonly drain: Pick<Drain, 'left' | 'migratedAt'>;
  readonly services: Pick<ServiceController, 'index' | 'inDoubt'>;
  readonly unready: NodeFacts['unready'];
  readonly difference?: NodeFacts['difference'];
  readonly movesBlocked: () => string | undefined;
  readonly isShuttingDown: () => boolean;
  /** Updates the directives that depend on the current state, so that no outdated one is executed. */
  readonly refresh?: () => void;
  /** Members that are leaving. */
  readonly leaving: () => ReadonlySet<NodeId>;
}

export interface RebootCoordinator {
  /** Instructs the nodes that are ready to reboot. Must be called after any change. */
  check(): void;
  /**
   * Why the reboot is refused, assuming that all other rebooting nodes are offline. `stop` allows stopping services
   * that cannot move.
   */
  objection(node: NodeId, stop: boolean): string | undefined;
  /** Describes a service on another node that has its only current data on this one, if there is any. */
  soleCopy(node: NodeId): string | undefined;
  /** Whether the node has been instructed to reboot, after which it is too late to cancel. */
  isGoing(node: NodeId): boolean;
  stop(): void;
}

/** How long an instructed node may take to start leaving. It only has to check its in-memory state first. */
const LEAVE_TIMEOUT_MS: Millis = 30_000;
const RECHECK_MS: Millis = 1_000;
const STILL_ON =
  'the membership changed while it was still running. If another host lost power, correct the fence device';

export function createRebootCoordinator(deps: RebootCoordinatorDeps): RebootCoordinator {
  const { view, directives, drain, nodeName, clock } = deps;
  /** The deadline of each directive, monotonic ms. It restarts in each view, because the nodes' clocks differ. */
  const deadlines = new WeakMap<Reboot, Millis>();
  let timer: Cancel = () => {};
  let stopped = false;

  function find(node: NodeId): Reboot | undefined {
    const record = directives.reboot(node);
    return isRebootPending(record) ? record.reboot : undefined;
  }

  function isGoing(node: NodeId): boolean {
    return (
      sameEpoch(find(node)?.told, view.epoch) || (deps.leaving().has(node) && find(node)?.told !== undefined)
    );
  }

  /** Why the cluster could not keep running services without this node and the nodes for which `gone` is true. */
  function lapse(node: NodeId, stop: boolean, gone: (other: NodeId) => boolean): string | undefined {
    const others = view.members.map(({ id }) => id).filter((id) => id !== node);
    const going = others.filter((id) => deps.leaving().has(id) || gone(id));
    if (others.length === 0)
      return stop ? undefined : 'no other node is available to run services during the reboot';
    const staying = others.filter((id) => !going.includes(id));
    const { quorate, reason } = judgeQuorum(votesOf(deps.config()), staying, deps.witnessed());
    if (quorate) return undefined;
    const too =
      going.length === 0 ? '' : `, because ${going.map(nodeName).join(' and ')} will also be offline`;
    return `without ${nodeName(node)} the cluster would lose quorum (${reason})${too}, and all services would stop`;
  }

  function soleCopy(node: NodeId): string | undefined {
    const { index } = deps.services;
    for (const service of index.services) {
      // The resync after the reboot also overwrites the copy of a standby.
      const differs = mayRunOn(service, deps.config(), node) ? deps.difference?.(service) : undefined;
      if (differs !== undefined) return differs;
      const owner = index.entry(service.id)?.owner ?? 0;
      const here = index.dependency(service.instanceOf ?? service.id, node);
      if (owner === 0 || owner === node || here === undefined) continue;
      if (deps.unready(node, here).leave !== undefined && deps.unready(owner, service).start !== undefined)
        return `${service.id} runs on ${nodeName(owner)}, but its only current data is on ${nodeName(node)}`;
    }
    return undefined;
  }

  /** A drill skips the clean departure, which would wait for these conditions. */
  function drillDelay(): string | undefined {
    const doubted = deps.services.index.services.find(({ id }) => deps.services.inDoubt(id));
    return deps.movesBlocked() ?? (doubted && `${doubted.id} has not released its storage yet`);
  }

  function deadlineOf(reboot: Reboot, timeout: Millis): Millis {
    return deadlines.getOrInsertComputed(reboot, () => clock.now() + timeout);
  }

  function fail(node: NodeId, why: string): void {
    const record = directives.reboot(node);
    if (record !== undefined) directives.update(rebootKey(node), failing(record, why));
  }

  /** A reset waits while any healthy service runs on the node. Failed services are released by the fence. */
  function waitsForReset({ moving, stays }: Left): boolean {
    const runs = moving.length > 0 || stays.some(({ isFailed }) => isFailed !== true);
    return runs || directives.maintenance() !== undefined;
  }

  /** Advances a node's reboot by one step. Returns the latest time for the next check, if one is needed. */
  function advance(node: NodeId): Millis | undefined {
    const record = directives.reboot(node);
    if (!isRebootPending(record)) return undefined;
    const { reboot } = record;
    const isInstructed = sameEpoch(reboot.told, view.epoch);
    if (isPowerDrill(reboot) && reboot.told !== undefined && !isInstructed) return void fail(node, STILL_ON);
    // A node that is leaving will either be gone soon or report that it could not leave.
    if (deps.leaving().has(node)) return isInstructed ? undefined : clock.now() + RECHECK_MS;
    const migratedAt = reboot.isFixed ? undefined : drain.migratedAt(node);
    const end = isInstructed
      ? deadlineOf(reboot, LEAVE_TIMEOUT_MS)
      : Math.max(deadlineOf(reboot, reboot.patience), (migratedAt ?? -Infinity) + reboot.patience);
    const isLate = clock.now() >= end;
    if (isInstructed) {
      if (isLate) fail(node, 'it did not act on the reboot command in time');
      return isLate ? undefined : end;
    }
    if (deps.isShuttingDown() && reboot.reset === undefined) return void fail(node, SHUTTING_DOWN);
    const left = drain.left(node);
    if (reboot.reset !== undefined && waitsForReset(left)) return undefined;
    // A service that cannot move prevents the reboot, so there is no point in waiting for the other moves.
    if (left.moving.length > 0 && left.stays.length === 0 && !isLate) return end;
    const isEmpty = reboot.reset !== undefined || left.moving.length + left.stays.length === 0;
    const moving = left.stays.length === 0 ? left.moving : [];
    const delay = isEmpty && reboot.drill ? drillDelay() : undefined;
    if (delay !== undefined && !isLate) return clock.now() + RECHECK_MS;
    const needed = record.stop === true || reboot.reset !== undefined ? undefined : soleCopy(node);
    const why = isEmpty
      ? (delay ?? lapse(node, record.stop === true, isGoing) ?? needed)
      : remains({ ...left, moving });
    const drained = migratedAt !== undefined && { drainedAt: clock.wall() };
    if (why !== undefined) fail(node, why);
    else
      directives.update(rebootKey(node), { ...record, reboot: { ...reboot, ...drained, told: view.epoch } });
    return why === undefined ? advance(node) : undefined;
  }

  function check(): void {
    if (stopped || !deps.quorum().quorate) return;
    deps.refresh?.();
    const due = view.members.flatMap(({ id, incarnation }) =>
      sameIncarnation(find(id)?.target, incarnation) ? (advance(id) ?? []) : [],
    );
    timer();
    if (due.length > 0) timer = clock.after(Math.max(1, Math.min(...due) - clock.now()), check);
  }

  return {
    check,
    objection(node, stop) {
      const { quorate, reason } = deps.quorum();
      if (!quorate) return `there is no quorum (${reason}), so no service can be moved`;
      return lapse(node, stop, (other) => find(other) !== undefined);
    },
    soleCopy,
    isGoing,
    stop() {
      stopped = true;
      timer();
    },
  };
}
