/**
 * Halts the services of a node that the cluster has recorded as off, because they may be running on another node too.
 * Guests are paused, which writes nothing more to their disks. Other resources can only be stopped, so a guest that
 * uses any is then destroyed.
 *
 * The containment lasts until the host reboots, because the memory of a paused guest no longer matches its disks.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import { createBootNotes, type NoteFiles } from '#src/cluster/base/boot-note.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { NodeId } from '#src/membership/types.ts';
import { canMoveExternally } from '#src/resources/migratable.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { dependentsOf } from '#src/resources/rules/dependents.ts';

export interface ContainmentDeps extends Pick<NodeContext, 'clock' | 'config' | 'log' | 'nodeName' | 'emit'> {
  readonly node: Pick<NodeDeps, 'runDirectory' | 'incarnation' | 'agents'> & {
    readonly self: { readonly name: string };
    readonly ports: { readonly files: NoteFiles };
  };
  readonly membership: () => Pick<Membership, 'state' | 'contain'>;
  readonly local: Pick<
    LocalServices,
    'localState' | 'hasBegun' | 'startedAt' | 'setFrozen' | 'breakOff' | 'dropQueued' | 'control' | 'stop'
  >;
}

export interface Containment {
  /** Continues the containment of an earlier daemon in this boot. Must be called before the first heartbeat. */
  begin(): Promise<void>;
  /** Must be called once the local services accept commands. */
  start(): void;
  /** `by` is the peer that has recorded this node as off. */
  contain(by: NodeId): void;
  /** Whether the service is contained. See Operation.isOutdated. */
  covers(service: string): boolean;
  /**
   * Whether any service may be running here. Every instance counts, because even a script may use shared storage, which is
   * outdated after a false proof.
   */
  mayRunServices(): boolean;
  /** Like `mayRunServices`, but an inconclusive probe of a service that was not started here is no evidence. */
  hasActiveServices(): boolean;
  /** Whether a service was found running at startup, and is still running. */
  runsInheritedServices(): boolean;
  /** Reports the services that were started before `before` (monotonic ms) instead of halting them. */
  report(by: NodeId, before: Millis): void;
  warnings(): readonly Condition[];
  stop(): void;
}

interface Note {
  readonly boot: string;
  readonly by: NodeId;
  /** Wall-clock ms. */
  readonly since: Millis;
}

/** A pause is repeated, because a start or a migration that was in progress can leave the guest running. */
const REPEAT_MS: Millis = 1_000;
const STOP_RETRY_MS: Millis = 5_000;

export function createContainment(deps: ContainmentDeps): Containment {
  const { node, local, clock, config, membership, log } = deps;
  const notes = createBootNotes<Note>(
    { files: node.ports.files, path: `${node.runDirectory}/contained.json`, log, about: 'a false fence' },
    ({ by, since }) => typeof by === 'number' && typeof since === 'number',
  );
  const busy = new Set<string>();
  const failures = new Map<string, string>();
  let note: Note | undefined;
  let reported:
    | { readonly by: NodeId; readonly before: Millis; readonly services: readonly string[] }
    | undefined;
  let isStarted = false;
  const stopped = new AbortController();

  /** An instance that is bound to one node has no second copy. */
  const movable = (): readonly ServiceConfig[] => config().services.filter(({ only }) => only === undefined);
  const mayRun = (id: string): boolean => local.localState(id) !== 'stopped';

  async function haltAll(): Promise<void> {
    if (note === undefined || !isStarted) return;
    while (!stopped.signal.aborted) {
      for (const service of movable()) void halt(service);
      await pause(clock, REPEAT_MS, stopped.signal);
    }
  }

  /** Whether the service consists only of guests, and does not prevent the stop of another service. */
  function isPauseEnough(service: ServiceConfig): boolean {
    if (service.dependMode === 'hard' && movable().some(({ id }) => service.depend.includes(id)))
      return false;
    const resources = startOrder(service);
    return (
      resources.length > 0 && resources.every(({ type }) => node.agents.find(type)?.migration !== undefined)
    );
  }

  async function halt(service: ServiceConfig): Promise<void> {
    const { id } = service;
    if (!mayRun(id)) return void failures.delete(id);
    const hasGuest = canMoveExternally(service, node.agents);
    const stops = !isPauseEnough(service) && !dependentsOf(config().services, id).some(mayRun);
    if (busy.has(id) || !(hasGuest || stops)) return;
    busy.add(id);
    // A monitor would advise the operator to resume the guest.
    local.setFrozen(id, true);
    local.breakOff(id);
    // The stop may have to wait for another operation.
    if (hasGuest && stops) await local.control(id, 'pause');
    const result = await (stops ? local.stop(id) : local.control(id, 'pause'));
    if (result.ok) failures.delete(id);
    else failures.set(id, `${id} could not be ${stops ? 'stopped' : 'paused'} (${result.reason})`);
    if (!result.ok && stops) await pause(clock, STOP_RETRY_MS, stopped.signal);
    busy.delete(id);
  }

  function warning({ by, since }: Note): Condition {
    const facts = { node: node.self.name, by: deps.nodeName(by), failures: [...failures.values()], since };
    return condition('fence.recorded-off', facts);
  }

  function ranTwice(): readonly Condition[] {
    if (reported === undefined) return [];
    const { by, before } = reported;
    const services = reported.services.filter((id) => mayRun(id) && local.startedAt(id) < before);
    if (services.length === 0) return [];
    return [condition('fence.ran-twice', { node: node.self.name, by: deps.nodeName(by), services })];
  }

  return {
    async begin() {
      note = await notes.read(node.incarnation.boot);
      if (note !== undefined) membership().contain();
    },
    start() {
      isStarted = true;
      void haltAll();
    },
    contain(by) {
      if (note !== undefined || membership().state === 'left') return;
      note = { boot: node.incarnation.boot, by, since: clock.wall() };
      void notes.write(note);
      membership().contain();
      local.dropQueued();
      void haltAll();
      deps.emit({ name: 'fence.recorded-off', node: node.self.name, message: warning(note).text });
    },
    covers: (service) => note !== undefined && movable().some(({ id }) => id === service),
    mayRunServices: () => config().services.some(({ id }) => mayRun(id)),
    hasActiveServices: () =>
      config().services.some(
        ({ id }) => local.localState(id) === 'running' || (mayRun(id) && local.hasBegun(id)),
      ),
    runsInheritedServices: () =>
      config().services.some(
        ({ id }) => local.localState(id) === 'running' && local.startedAt(id) === -Infinity,
      ),
    report(by, before) {
      if (note !== undefined || reported?.before === before) return;
      reported = {
        by,
        before,
        services: movable()
          .map(({ id }) => id)
          .filter(mayRun),
      };
      for (const { text } of ranTwice())
        deps.emit({ name: 'fence.ran-twice', node: node.self.name, message: text });
    },
    warnings: () => (note === undefined ? ranTwice() : [warning(note)]),
    stop: () => stopped.abort(),
  };
}
