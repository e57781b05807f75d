/**
 * Applies `no_quorum_policy` once this node has been without quorum for `no_quorum_grace`. The policy stops the local
 * services, keeps them running, or lets the watchdog reset the node, and affects nothing else. Nothing is recorded
 * until the next view, in which this node's own report shows that the services have stopped.
 */
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { QUORUM_DISSOLVED } from '#src/cluster/base/rgmanager-messages.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { dependentsOf, stopWaves } from '#src/resources/rules/dependents.ts';

export interface NoQuorumDeps extends Pick<NodeContext, 'clock' | 'log' | 'config' | 'emit'> {
  /** The verdict on the active view. Not quorate if there is no view. */
  readonly verdict: () => QuorumVerdict;
  readonly hasView: () => boolean;
  /** Whether enough nodes are reachable to form a view, but they have not agreed on one yet. */
  readonly agreeing?: () => boolean;
  /** Whether a majority of the hosts responds, with or without their daemons. The policy does not apply while it does. */
  readonly isAcknowledged?: () => boolean;
  /** Whether this node has left the cluster, in which case its services are not touched. */
  readonly exempt: () => boolean;
  /** Whether the watchdog resets this node unless it is fed. */
  readonly armed?: () => boolean;
  /** Whether the armed watchdog has a lease. cluster.xml may differ from it until the next boot. */
  readonly hasLease?: () => boolean;
  /** Whether a witness is configured but does not respond. */
  readonly lacksWitness?: () => boolean;
  /** Whether the service is unmanaged, in which case no policy applies to it. */
  readonly frozen: (service: string) => boolean;
  readonly local: Pick<LocalServices, 'stop' | 'localState'>;
}

export interface NoQuorum {
  /** Must be called when a view becomes active, ends, or gains or loses quorum. */
  check(): void;
  /** Why local starts, including restarts in place, are forbidden. Undefined if they are allowed. */
  forbidsStart(): string | undefined;
  /** Whether local services must stop but still run, because their stop failed or they are left to the watchdog. */
  mustEnd(): boolean;
  waits(): readonly Condition[];
  warnings(): readonly Condition[];
  stop(): void;
}

/** The delay before another attempt to stop the services that are still running. */
const RETRY_MS: Millis = 5_000;
const POSTPONED = 'the services on this node keep running while a majority of the hosts responds';

export function createNoQuorum(deps: NoQuorumDeps): NoQuorum {
  const { clock, log, emit } = deps;
  const failures = new Map<string, string>();
  /** When quorum was lost, monotonic ms. Undefined while there is quorum. */
  let since: Millis | undefined;
  /** When the nodes began to agree on a view, monotonic ms. */
  let agreeingSince: Millis | undefined;
  let deadline: Millis = 0;
  let wasQuorate = false;
  let reported = false;
  let applied = false;
  let timer: Cancel = () => {};
  let ended = false;

  /** The effective policy. `self-fence` requires an armed watchdog, and otherwise falls back to `stop`. */
  function policy(): 'stop' | 'freeze' | 'self-fence' {
    const { noQuorumPolicy } = deps.config().quorum;
    return noQuorumPolicy === 'self-fence' && deps.armed?.() !== true ? 'stop' : noQuorumPolicy;
  }

  function isPostponed(): boolean {
    return !applied && policy() !== 'freeze' && deps.isAcknowledged?.() === true;
  }

  function affected(): readonly string[] {
    // Services that start first stop last.
    const services = stopWaves(deps.config().services).flat();
    return services
      .map(({ id }) => id)
      .filter((id) => deps.local.localState(id) !== 'stopped' && !deps.frozen(id));
  }

  function wallOf(at: Millis): Millis {
    return clock.wall() + (at - clock.now());
  }

  function regained(): void {
    timer();
    since = undefined;
    agreeingSince = undefined;
    wasQuorate = true;
    applied = false;
    failures.clear();
    if (reported) emit({ name: 'quorum.regained', message: `quorum regained: ${deps.verdict().reason}` });
    reported = false;
  }

  function lost(): void {
    const { quorum, heartbeat } = deps.config();
    since = clock.now();
    // The grace period is also the delay until the next check, so it is never 0. A daemon that has just started waits
    // for initdead in addition.
    const grace = Math.max(quorum.noQuorumGrace, heartbeat.keepalive);
    deadline = since + grace + (wasQuorate ? 0 : heartbeat.initdead);
    timer();
    awaitDeadline();
  }

  /** Checks often, because the grace period starts over for as long as the nodes are agreeing on a view. */
  function awaitDeadline(): void {
    const left = deadline - clock.now();
    const { keepalive } = deps.config().heartbeat;
    const recheck = (): void => (deps.agreeing?.() === true ? lost() : awaitDeadline());
    timer = left > keepalive ? clock.after(keepalive, recheck) : clock.after(Math.max(0, left), apply);
  }

  /** Reports the loss of quorum once. The brief gap between two views is not reported. */
  function reportOnce(): void {
    if (reported || !wasQuorate) return;
    reported = true;
    const left = Math.max(0, Math.round((deadline - clock.now()) / 100) / 10);
    const then = {
      stop: `the services on this node will be stopped in ${left} s`,
      freeze: 'no further services will be started on this node',
      'self-fence': `this node will stop feeding its watchdog in ${left} s and be reset`,
    }[policy()];
    const hasLease = deps.armed?.() === true && deps.hasLease?.() === true;
    const sooner = hasLease ? "; the watchdog's lease can end sooner and reset this node" : '';
    const effect = isPostponed() ? POSTPONED : `unless quorum returns, ${then}${sooner}`;
    const message = `no quorum: ${deps.verdict().reason}; ${effect}`;
    emit({
      name: 'quorum.lost',
      message,
      data: { until: wallOf(deadline), policy: policy(), rgmanager: QUORUM_DISSOLVED },
    });
  }

  function apply(): void {
    if (ended || since === undefined) return;
    if (deps.exempt()) {
      timer = clock.after(RETRY_MS, apply);
      return;
    }
    // A member that dies or hangs during a view change delays the change for longer than the deadtime. A node that can
    // still reach enough peers keeps its services during that time, and its grace period starts only when it loses
    // them.
    if (!applied && deps.agreeing?.() === true) {
      lost();
      return;
    }
    if (isPostponed()) {
      deadline = clock.now() + RETRY_MS;
      timer = clock.after(RETRY_MS, apply);
      return;
    }
    reportOnce();
    const services = affected();
    const first = !applied;
    applied = true;
    if (policy() === 'freeze') {
      if (first && services.length > 0) emit(kept(services));
      return;
    }
    if (policy() === 'self-fence') {
      timer = clock.after(RETRY_MS, apply);
      return;
    }
    if (first && services.length > 0) {
      const message = `no quorum after the grace period: stopping ${services.join(', ')} on this node (no_quorum_policy)`;
      emit({ name: 'quorum.stopping', message, data: { services } });
    }
    void stopAll(services);
  }

  function kept(services: readonly string[]): EventFields {
    const message = `no quorum after the grace period: keeping ${services.join(', ')} unchanged on this node (no_quorum_policy)`;
    return { name: 'quorum.frozen', message, data: { services } };
  }

  async function stopAll(services: readonly string[]): Promise<void> {
    const stopped: string[] = [];
    for (const wave of stopWaves(deps.config().services)) {
      if (holdsOff()) break;
      // A service that failed to stop may still be using its dependencies, so they must keep running.
      const due = wave.filter(({ id }) => services.includes(id) && !isInUse(id));
      await Promise.all(
        due.map(async ({ id }) => {
          const result = await deps.local.stop(id);
          if (result.ok) {
            failures.delete(id);
            stopped.push(id);
          } else if (!ended && !result.dropped) failed(id, result.reason);
        }),
      );
      if (ended) return;
      // Quorum has returned, so the coordinator is in charge again. Services that it starts here may depend on those
      // that have not been stopped yet.
      if (since === undefined) break;
    }
    if (stopped.length > 0) {
      const message = `stopped because quorum was lost: ${stopped.join(', ')}`;
      emit({ name: 'quorum.stopped', message, data: { services: stopped } });
    }
    if (since === undefined) return;
    timer();
    timer = clock.after(RETRY_MS, apply);
  }

  /**
   * Whether to suspend further stops, because the view being formed may rely on the services that this node reported
   * as running. The suspension is limited, since there is still no quorum.
   */
  function holdsOff(): boolean {
    if (deps.agreeing?.() !== true) {
      agreeingSince = undefined;
      return false;
    }
    agreeingSince ??= clock.now();
    return clock.now() - agreeingSince < deps.config().heartbeat.deadtime;
  }

  function isInUse(id: string): boolean {
    const { services } = deps.config();
    return dependentsOf(services, id).some((one) => deps.local.localState(one) !== 'stopped');
  }

  function failed(id: string, reason: string): void {
    if (failures.get(id) === reason) return;
    failures.set(id, reason);
    log.error({ service: id, reason }, 'failed to stop a service on a node without quorum');
    const message = `failed to stop ${id} on this node, so it may keep running without quorum: ${reason}`;
    emit({ name: 'quorum.stop-failed', service: id, message });
  }

  return {
    check() {
      if (ended) return;
      if (deps.verdict().quorate) {
        if (since !== undefined || !wasQuorate) regained();
        return;
      }
      if (since === undefined) lost();
      if (deps.hasView()) reportOnce();
    },
    forbidsStart() {
      return applied && since !== undefined && policy() !== 'freeze'
        ? `no quorum: ${deps.verdict().reason}`
        : undefined;
    },
    mustEnd() {
      if (since === undefined || !applied || deps.exempt()) return false;
      return failures.size > 0 || (policy() === 'self-fence' && affected().length > 0);
    },
    waits() {
      if (since === undefined || deps.exempt() || (!wasQuorate && !applied)) return [];
      if (!applied && deps.agreeing?.() === true) return [];
      const { reason } = deps.verdict();
      const running = affected().length > 0;
      // The watchdog's lease can expire before the grace period does.
      const unlessReset = deps.armed?.() === true ? ', unless its watchdog resets it first' : '';
      const effects = {
        stop: applied
          ? running
            ? 'the services on this node are being stopped'
            : 'the services on this node have been stopped'
          : `the services on this node will be stopped${unlessReset}`,
        freeze: 'the services on this node keep running, but no others are started',
        'self-fence': 'the watchdog will reset this node if it owns services',
      };
      const until = applied || policy() === 'freeze' || isPostponed() ? null : wallOf(deadline);
      return [
        condition('quorum.lost', {
          cause: reason,
          effect: isPostponed() ? POSTPONED : effects[policy()],
          lacksWitness: deps.lacksWitness?.() === true,
          since: wallOf(since),
          until,
        }),
      ];
    },
    warnings: () =>
      [...failures].map(([service, cause]) => condition('service.stop-failed', { service, cause })),
    stop() {
      ended = true;
      timer();
    },
  };
}
