/**
 * Tracks each service that a drain has moved until it runs again and the drain is complete, on the coordinator. If no
 * other node can start the service, it returns to its node despite the standby, with all services that must share its
 * node. The state is part of the service's entry, so it depends neither on a waiting client nor on this coordinator.
 * Only the verification of a start is not stored, so a new coordinator repeats it.
 */
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { NodeId } from '#src/membership/types.ts';
import { colocated } from '#src/resources/rules/dependents.ts';
import { isOnItsWay } from '#src/resources/rules/relations.ts';
import { needsEnable, wantsStart } from '#src/resources/rules/service-record.ts';
import { yieldsOn } from '#src/resources/rules/yielding.ts';
import type { Evacuation, ServiceEntry } from '#src/resources/service-entry.ts';
import type { ServiceController } from './controller.ts';
import { type Perform, withRetries } from './migration-runner.ts';

export interface EvacuationDeps extends Pick<NodeContext, 'config' | 'clock'> {
  readonly services: Pick<
    ServiceController,
    'entry' | 'apply' | 'move' | 'ranks' | 'unplaced' | 'companions' | 'evaluate' | 'index' | 'retry'
  >;
  readonly directives: Directives;
  /** Why no service may start now; undefined when starts are allowed. */
  readonly startsBlocked: () => string | undefined;
  readonly members: ReadonlySet<NodeId>;
  readonly perform: Perform;
  /** Called when a verification has finished. */
  readonly changed: () => void;
}

/** A program with a bad configuration often starts successfully and exits a moment later. */
const VERIFY_AFTER_MS: Millis = 5_000;
const PROBE_ATTEMPTS = 3;

/** The verification of the run that began on `owner` at `since`. */
interface Verification extends Pick<ServiceEntry, 'owner' | 'since'> {
  readonly cancel: Cancel;
  isDone: boolean;
}

type Progress = { readonly kind: 'moving' } | { readonly kind: 'returned' | 'down'; readonly why: string };

export interface Evacuations {
  /** Must be called before the drain moves the service. */
  begin(service: ServiceConfig, from: NodeId): void;
  /** Undefined if the service has not left the node, has arrived elsewhere, or was stopped on an operator's request. */
  progress(service: ServiceConfig, from: NodeId): Progress | undefined;
  /** Lets the node's services move immediately despite earlier failures, because an operator has asked for it. */
  retry(from: NodeId): void;
  /** Moves services back, and ends the evacuations that are over. Must be called after any change. */
  check(): void;
  stop(): void;
}

/**
 * `isQueued` returns whether the drain is going to move a service that still runs on the node. `isDraining` returns
 * whether any service is moving off the node, or is about to.
 */
export function createEvacuations(
  deps: EvacuationDeps,
  isQueued: (service: ServiceConfig, node: NodeId) => boolean,
  isDraining: (node: NodeId) => boolean,
): Evacuations {
  const { services, directives } = deps;
  const verifications = new Map<string, Verification>();

  function record(id: string, evacuation: Evacuation | undefined): void {
    services.apply(id, { type: 'evacuation', evacuation });
  }

  /** `--stop` permits services to stay down, and a node that needs a reset cannot run them. */
  function takesBack(node: NodeId): boolean {
    const standby = directives.standby(node);
    return standby?.stop !== true && standby?.reboot?.reset === undefined;
  }

  function applies(id: string, entry: ServiceEntry, from: NodeId): boolean {
    if (entry.evacuation?.from !== from || needsEnable(entry) || !takesBack(from)) return false;
    // A service that yields is meant to stay down, so it does not move back.
    const ranks = wantsStart(entry) ? services.ranks(id) : [];
    return ranks.some(({ eligible, passing }) => eligible || passing) || !ranks.some(yieldsOn);
  }

  function verificationOf(id: string): Verification | undefined {
    const [entry, known] = [services.entry(id), verifications.get(id)];
    const isSameRun =
      entry?.state === 'started' && entry.owner === known?.owner && entry.since === known.since;
    return isSameRun ? known : undefined;
  }

  function hasArrived(id: string, entry: ServiceEntry, from: NodeId): boolean {
    // A service that has migrated live has no `choice`, because it was not started on its owner.
    return runsElsewhere(entry, from) && (entry.choice === undefined || verificationOf(id)?.isDone === true);
  }

  function scheduleVerification(id: string, { owner, since }: ServiceEntry): void {
    if (verificationOf(id) !== undefined) return;
    verifications.get(id)?.cancel();
    const cancel = deps.clock.after(VERIFY_AFTER_MS, () => void verify(id, verification));
    const verification: Verification = { owner, since, cancel, isDone: false };
    verifications.set(id, verification);
  }

  /**
   * A missing reply is not a failure, and the node reports `running` if a check is inconclusive. Any other result must
   * be acted on, because the node then stops monitoring the service.
   */
  async function verify(id: string, verification: Verification): Promise<void> {
    const node = verification.owner;
    const isCurrent = (): boolean => verificationOf(id) === verification;
    if (!isCurrent()) return;
    const isManaged = services.entry(id)?.frozen === false && directives.maintenance() === undefined;
    const probe = isManaged
      ? await withRetries(deps, PROBE_ATTEMPTS, isCurrent)(node, id, 'probe')
      : undefined;
    if (!isCurrent()) return;
    if (probe?.kind === 'done' && probe.state !== 'running') {
      const reason = probe.reason || 'no longer running shortly after its start';
      // The failure is rejected if the service was frozen during the probe.
      if (!services.apply(id, { type: 'resource-failed', node, reason }).accepted)
        services.apply(id, { type: 'reported', node, state: probe.state, reason });
      services.evaluate();
    }
    verification.isDone = true;
    deps.changed();
  }

  /** Whether the service is in transition, or will be started without an operator. */
  function isPending({ id }: ServiceConfig): boolean {
    const entry = services.entry(id);
    if (entry === undefined) return false;
    if (!wantsStart(entry)) return isOnItsWay(entry);
    if (deps.startsBlocked() !== undefined) return directives.startsBlocked() === undefined;
    if (services.ranks(id).some(({ eligible, passing }) => eligible || passing)) return true;
    // A keep_together group moves on as a whole if another node can run all of it.
    const [next] = services.companions(id).length === 0 ? [] : services.ranks(id, { withGroup: true });
    return next?.eligible === true && !next.lastResort;
  }

  function mustReturn(entry: ServiceEntry, from: NodeId): boolean {
    const isPossible = deps.members.has(from) && deps.startsBlocked() === undefined;
    return isPossible && wantsStart(entry) && entry.evacuation?.failed === undefined;
  }

  function progress(service: ServiceConfig, from: NodeId): Progress | undefined {
    const entry = services.entry(service.id);
    if (entry === undefined || !applies(service.id, entry, from) || hasArrived(service.id, entry, from))
      return undefined;
    if (runsElsewhere(entry, from)) return { kind: 'moving' };
    const failed = entry.evacuation?.failed;
    if (entry.owner === from && (failed === undefined || entry.state !== 'started')) return undefined;
    if (mustReturn(entry, from) || colocated(services.index, service).some(isPending))
      return { kind: 'moving' };
    return entry.owner === from
      ? { kind: 'returned', why: `moved back because ${failed}` }
      : { kind: 'down', why: services.unplaced(service.id) ?? entry.why };
  }

  function failureIn(group: readonly ServiceConfig[], from: NodeId): string | undefined {
    for (const { id } of group) {
      const failure = services
        .entry(id)
        ?.failedOn.findLast(({ node, atStart, worthATry }) => node !== from && atStart && !worthATry);
      if (failure !== undefined)
        return `${id} failed to start on ${nameOfNode(deps.config().nodes, failure.node)}: ${failure.why}`;
    }
    return undefined;
  }

  function moveBack(service: ServiceConfig, from: NodeId): void {
    const group = colocated(services.index, service);
    if (group.some((one) => isPending(one) || isQueued(one, from))) return;
    const failed =
      failureIn(group, from) ?? `no other node can start ${service.id}: ${services.unplaced(service.id)}`;
    for (const { id } of group) {
      const entry = services.entry(id);
      if (entry?.state === 'started' || entry?.evacuation !== undefined) record(id, { from, failed });
    }
    for (const { id } of group) {
      const entry = services.entry(id);
      if (entry?.state === 'started' && entry.owner !== from)
        services.move(id, { target: from, why: `moving back because ${failed}`, graceful: true });
    }
    services.evaluate();
  }

  return {
    begin(service, from) {
      if (!takesBack(from)) return;
      for (const { id } of colocated(services.index, service))
        if (services.entry(id)?.owner === from) record(id, { from });
    },
    progress,
    retry(from) {
      for (const { id } of services.index.where(
        (one) => one.evacuation?.from === from || one.owner === from,
      )) {
        const entry = services.entry(id);
        const hasReturned = entry?.owner === from && entry.evacuation?.failed !== undefined;
        if (hasReturned) record(id, { from });
        if (entry?.owner === from || entry?.evacuation?.from === from) services.retry(id, 0);
      }
    },
    check() {
      const evacuated = services.index.where(({ evacuation }) => evacuation !== undefined);
      if (evacuated.length === 0) return;
      for (const service of evacuated) {
        const entry = services.entry(service.id);
        if (entry?.evacuation === undefined) continue;
        const { from } = entry.evacuation;
        // A move that is in progress when the standby ends may still need to be undone.
        const isMoving = (): boolean => isOnItsWay(entry) || progress(service, from)?.kind === 'moving';
        if (!applies(service.id, entry, from) || (directives.standby(from) === undefined && !isMoving()))
          record(service.id, undefined);
        else if (mustReturn(entry, from)) moveBack(service, from);
        else if (runsElsewhere(entry, from) && !hasArrived(service.id, entry, from))
          scheduleVerification(service.id, entry);
      }
      // A service that has arrived can still fail while others are moving, and must then move back too.
      for (const { id: from } of deps.config().nodes) {
        const arrived = services.index.where(
          (entry, { id }) => entry.evacuation?.from === from && hasArrived(id, entry, from),
        );
        if (arrived.length > 0 && !isDraining(from)) for (const { id } of arrived) record(id, undefined);
      }
    },
    stop() {
      for (const { cancel } of verifications.values()) cancel();
      verifications.clear();
    },
  };
}

function runsElsewhere({ state, owner }: ServiceEntry, from: NodeId): boolean {
  return state === 'started' && owner !== from;
}
