/**
 * Carries out `no_quorum_policy` when this node has been without quorum for no_quorum_grace: stops its services, leaves
 * them running, or leaves them to the watchdog that resets the node. It touches nothing else. Nothing is recorded until the next view, and only this node's own report then tells that they
 * are stopped.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { QUORUM_DISSOLVED } from '#src/cluster/base/rgmanager-messages.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { dependentsOf, stopWaves } from '#src/resources/rules/dependents.ts';

export interface NoQuorumDeps extends Pick<NodeContext, 'clock' | 'log' | 'config' | 'emit'> {
  /** Verdict on the active view; not quorate without one. */
  readonly verdict: () => QuorumVerdict;
  readonly hasView: () => boolean;
  /** Whether there is no view, but enough nodes are heard for one: they have not agreed yet. */
  readonly agreeing?: () => boolean;
  /** Whether this node has left: its services are left alone. */
  readonly exempt: () => boolean;
  /** Whether the watchdog resets this node unless it is fed. */
  readonly armed?: () => boolean;
  /** Whether an operator has the service left alone: then it is, whatever the policy. */
  readonly frozen: (service: string) => boolean;
  readonly local: Pick<LocalServices, 'stop' | 'localState'>;
}

export interface NoQuorum {
  /** Call it when a view became active or ended, or its quorum changed. */
  check(): void;
  /** Why nothing is started here now, not even again in place; undefined when it may be. */
  forbidsStart(): string | undefined;
  /** Whether services here must go, and still run: their stop failed, or the watchdog is to end them. */
  mustEnd(): boolean;
  waits(): readonly Condition[];
  warnings(): readonly Condition[];
  stop(): void;
}

/** Pause before services that still run are stopped again. */
const AGAIN_MS: Millis = 5_000;

export function createNoQuorum(deps: NoQuorumDeps): NoQuorum {
  const { clock, log, emit } = deps;
  const failures = new Map<string, string>();
  /** Since when there is no quorum, monotonic ms; undefined while there is. */
  let since: Millis | undefined;
  /** Since when the nodes are agreeing on a view, monotonic ms. */
  let agreeingSince: Millis | undefined;
  let deadline: Millis = 0;
  let wasQuorate = false;
  let told = false;
  let applied = false;
  let timer: Cancel = () => {};
  let ended = false;

  /** Policy that applies: `self-fence` needs an armed watchdog, else services are stopped. */
  function policy(): 'stop' | 'freeze' | 'self-fence' {
    const { noQuorumPolicy } = deps.config().quorum;
    return noQuorumPolicy === 'self-fence' && deps.armed?.() !== true ? 'stop' : noQuorumPolicy;
  }

  function concerned(): readonly string[] {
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
    if (told) emit({ name: 'quorum.regained', message: `quorum is back: ${deps.verdict().reason}` });
    told = false;
  }

  function lost(): void {
    const { quorum, heartbeat } = deps.config();
    since = clock.now();
    // The grace is never 0: it is also the pause until the next look. A daemon that has just started gets initdead on
    // top.
    const grace = Math.max(quorum.noQuorumGrace, heartbeat.keepalive);
    deadline = since + grace + (wasQuorate ? 0 : heartbeat.initdead);
    timer();
    timer = clock.after(deadline - since, apply);
  }

  /** Reports the loss of quorum once, and not for the moments between two views. */
  function tellOnce(): void {
    if (told || !wasQuorate) return;
    told = true;
    const left = Math.max(0, Math.round((deadline - clock.now()) / 100) / 10);
    const then = {
      stop: `the services here are stopped in ${left} s`,
      freeze: 'no other service is started here',
      'self-fence': `the watchdog is not fed any more in ${left} s, and resets this node`,
    }[policy()];
    const message = `no quorum: ${deps.verdict().reason}; unless it returns, ${then}`;
    emit({
      name: 'quorum.lost',
      message,
      data: { until: wallOf(deadline), policy: policy(), rgmanager: QUORUM_DISSOLVED },
    });
  }

  function apply(): void {
    if (ended || since === undefined) return;
    if (deps.exempt()) {
      timer = clock.after(AGAIN_MS, apply);
      return;
    }
    // A member that dies or hangs in the middle of a view change holds it up for longer than deadtime. A node that is
    // not cut off keeps its services meanwhile; the grace begins with the loss of the others.
    if (!applied && deps.agreeing?.() === true) {
      lost();
      return;
    }
    tellOnce();
    const services = concerned();
    const first = !applied;
    applied = true;
    if (policy() === 'freeze') {
      if (first && services.length > 0) emit(kept(services));
      return;
    }
    if (policy() === 'self-fence') {
      timer = clock.after(AGAIN_MS, apply);
      return;
    }
    if (first && services.length > 0) {
      const message = `no quorum for too long: stopping ${services.join(', ')} here (no_quorum_policy)`;
      emit({ name: 'quorum.stopping', message, data: { services } });
    }
    void stopAll(services);
  }

  function kept(services: readonly string[]): EventFields {
    const message = `no quorum for too long: ${services.join(', ')} stay as they are here (no_quorum_policy)`;
    return { name: 'quorum.frozen', message, data: { services } };
  }

  async function stopAll(services: readonly string[]): Promise<void> {
    const stopped: string[] = [];
    for (const wave of stopWaves(deps.config().services)) {
      if (holdsOff()) break;
      // A service that could not be stopped may still use what it depends on: that has to wait for it.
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
      // With quorum the coordinator decides; services that it starts here may need those that still run.
      if (since === undefined) break;
    }
    if (stopped.length > 0) {
      const message = `stopped for want of quorum: ${stopped.join(', ')}`;
      emit({ name: 'quorum.stopped', message, data: { services: stopped } });
    }
    if (since === undefined) return;
    timer();
    timer = clock.after(AGAIN_MS, apply);
  }

  /**
   * Whether to stop nothing more for now: the view that is being agreed on may build on the services that this node has
   * reported as running. Not for ever, as there is no quorum.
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
    log.error({ service: id, reason }, 'a service could not be stopped, and this node has no quorum');
    const message = `${id} could not be stopped here, and may go on running without quorum: ${reason}`;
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
      if (deps.hasView()) tellOnce();
    },
    forbidsStart() {
      return applied && since !== undefined && policy() !== 'freeze'
        ? `no quorum: ${deps.verdict().reason}`
        : undefined;
    },
    mustEnd() {
      if (since === undefined || !applied || deps.exempt()) return false;
      return failures.size > 0 || (policy() === 'self-fence' && concerned().length > 0);
    },
    waits() {
      if (since === undefined || deps.exempt() || (!wasQuorate && !applied)) return [];
      if (!applied && deps.agreeing?.() === true) return [];
      const { reason } = deps.verdict();
      const running = concerned().length > 0;
      const words = {
        stop: applied
          ? running
            ? 'the services here are being stopped'
            : 'the services here were stopped'
          : 'the services here will be stopped',
        freeze: 'the services here stay as they are, no other is started',
        'self-fence': 'the watchdog resets this node if it owns services',
      };
      const until = applied || policy() === 'freeze' ? null : wallOf(deadline);
      return [
        condition('quorum.lost', { cause: reason, effect: words[policy()], since: wallOf(since), until }),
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
