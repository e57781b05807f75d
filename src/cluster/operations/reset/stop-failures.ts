/**
 * Implements `on_stop_failure="fence"` on the coordinator, by keeping a reset directive for the owner of a failed service.
 * reboot/coordinator.ts executes it once the node is drained. While the fence would do harm, the directive records the
 * reason instead, and the node keeps its other services.
 */
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  type DirectiveRecord,
  failing,
  isRebootPending,
  rebootKey,
} from '#src/cluster/ledger/directive-records.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import { lastReboot, lastReset } from '#src/cluster/ledger/reboot-records.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { Ledger, Member, NodeId, View } from '#src/membership/types.ts';
import type { ServiceController } from '../../services/controller.ts';
import { LONGEST_WAIT_MS } from '../../services/drain.ts';
import type { NodeFacts } from '../../services/placer.ts';
import type { RebootCoordinator } from '../reboot/coordinator.ts';
import { resetObjection } from './limits.ts';

export interface StopFailuresDeps extends Pick<NodeContext, 'clock' | 'config'> {
  readonly view: View;
  /** The ledger at the start of the view. */
  readonly ledger: Ledger;
  readonly services: Pick<ServiceController, 'entry'>;
  readonly directives: Pick<Directives, 'reboot' | 'standby' | 'update'>;
  readonly prerequisites: Pick<NodeFacts, 'unready'> & { readonly isNeeded: NodeFacts['needsPrerequisites'] };
  readonly rebooting: Pick<RebootCoordinator, 'objection' | 'isGoing'>;
  /** Checks the reboots, which calls `check` if the view has quorum. */
  readonly recheck: () => void;
  readonly startsBlocked: () => string | undefined;
}

export interface StopFailures {
  /** Updates the directives. Must be called after any change, and before a reset is executed. */
  check(): void;
  stop(): void;
}

/** Some obstacles, such as a resync, end without a change of any service. */
const RECHECK_MS: Millis = 2_000;

export function createStopFailures(deps: StopFailuresDeps): StopFailures {
  const { view, ledger, services, directives, prerequisites, rebooting, config, clock } = deps;
  const began = clock.wall();
  /** The failures for which a reset has been requested. If its directive is gone, an operator has canceled it. */
  const requested = new Set(
    view.members.flatMap(({ id: node }) =>
      failedOn(node).filter((id) => (services.entry(id)?.since ?? 0) <= (initial(node)?.since ?? -Infinity)),
    ),
  );
  let timer: Cancel = () => {};
  let stopped = false;

  function initial(node: NodeId): DirectiveRecord | undefined {
    return lastReboot(ledger, node);
  }

  /** A stop that fails during a migration is left to an operator, because the guest may be on either node. */
  function failedOn(node: NodeId): readonly string[] {
    return config().services.flatMap(({ id, onStopFailure }) => {
      const entry = onStopFailure === 'fence' ? services.entry(id) : undefined;
      return entry?.state === 'failed' && entry.owner === node && entry.migration === undefined ? id : [];
    });
  }

  function previousReset({ id, incarnation }: Member): Millis | undefined {
    const { on, reboot } = initial(id) ?? {};
    // If the node has rejoined in this view, the initial ledger does not show the end of its reset yet.
    const wasReset = on === true && reboot?.reset !== undefined && reboot.told !== undefined;
    return wasReset && reboot.target.boot !== incarnation.boot ? began : lastReset(ledger, id);
  }

  /** Uses the reports of both sides, because either side may be the first to detect a fault. */
  function hasOnlyCopy(node: NodeId, service: ServiceConfig): boolean {
    if (!prerequisites.isNeeded(service)) return false;
    if (prerequisites.unready(node, service).leave !== undefined) return true;
    const hosts = view.members.filter(({ id }) => mayRunOn(service, config(), id));
    const others = hosts.filter(({ id }) => id !== node);
    return (
      others.length > 0 &&
      others.length < hosts.length &&
      others.every(({ id }) => prerequisites.unready(id, service).move !== undefined)
    );
  }

  function obstacle(member: Member, failedAt: Millis): string | undefined {
    const node = config().nodes.find(({ id }) => id === member.id);
    if (node === undefined) return 'it is not in cluster.xml';
    const found =
      resetObjection(node, previousReset(member), failedAt)?.message ??
      rebooting.objection(node.id, false) ??
      deps.startsBlocked();
    if (found !== undefined) return found;
    if (view.members.every(({ id }) => id === node.id || directives.standby(id) !== undefined))
      return 'all other nodes are in standby';
    const unique = config().services.find((service) => hasOnlyCopy(node.id, service));
    return unique && `${node.name} may have the only up-to-date copy of the data of ${unique.id}`;
  }

  /** The directive that the member needs now, or undefined to leave its directive unchanged. */
  function wanted(member: Member): DirectiveRecord | undefined {
    const current = directives.reboot(member.id);
    const { target = member.incarnation, failedStop, reset, told } = current?.reboot ?? {};
    if (rebooting.isGoing(member.id) || target.boot !== member.incarnation.boot) return undefined;
    const own = failedStop && current;
    const failed = failedOn(member.id);
    if (failed.length === 0) return own && { on: false, who: '', since: clock.wall() };
    const isPending = isRebootPending(current);
    // A reset that the kernel needs takes precedence, and a reset that was attempted in vain is not repeated.
    if (own === undefined ? isPending && reset !== undefined : !isPending && told !== undefined)
      return undefined;
    if (own === undefined && failed.every((id) => requested.has(id))) return undefined;
    for (const id of failed) requested.add(id);
    return resetDirective(member, failed, own?.since ?? clock.wall());
  }

  function resetDirective(member: Member, failed: readonly string[], since: Millis): DirectiveRecord {
    const last = previousReset(member);
    const reboot = {
      target: member.incarnation,
      patience: LONGEST_WAIT_MS,
      reset: `${failed.join(', ')} failed to stop (on_stop_failure="fence")`,
      failedStop: last === undefined ? {} : { lastReset: last },
    };
    const record = { on: true, who: '', since, reboot };
    const why = obstacle(member, since);
    return why === undefined ? record : failing(record, why);
  }

  function check(): void {
    if (stopped) return;
    for (const id of requested) if (services.entry(id)?.state !== 'failed') requested.delete(id);
    for (const member of view.members) {
      const record = wanted(member);
      if (record !== undefined) directives.update(rebootKey(member.id), record);
    }
    timer();
    if (requested.size > 0) timer = clock.after(RECHECK_MS, deps.recheck);
  }

  return {
    check,
    stop() {
      stopped = true;
      timer();
    },
  };
}
