/**
 * Halts the services of a node that the cluster has recorded as off, because they may be running on another node too.
 * Guests are paused, which writes nothing more to their disks. Other services can only be stopped.
 *
 * The containment lasts until the host reboots, because the memory of a paused guest no longer matches its disks.
 */

import { createBootNotes } from '#src/cluster/base/boot-note.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import { canMoveExternally } from '#src/resources/migratable.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { dependentsOf } from '#src/resources/rules/dependents.ts';

export interface ContainmentDeps extends NodeContext {
  readonly node: NodeDeps;
  readonly local: LocalServices;
}

export interface Containment {
  /** Continues the containment of an earlier daemon in this boot. Must be called before the first heartbeat. */
  begin(): Promise<void>;
  /** Must be called once the local services accept commands. */
  start(): void;
  /** `by` is the peer that has recorded this node as off. */
  contain(by: NodeId): void;
  /** Whether a service that another node can take over is known to be running here. */
  runsServices(): boolean;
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

  async function halt(service: ServiceConfig): Promise<void> {
    const { id } = service;
    if (!mayRun(id)) return void failures.delete(id);
    const hasGuest = canMoveExternally(service, node.agents);
    if (busy.has(id) || (!hasGuest && dependentsOf(config().services, id).some(mayRun))) return;
    busy.add(id);
    // A monitor would advise the operator to resume the guest.
    local.setFrozen(id, true);
    local.breakOff(id);
    const result = await (hasGuest ? local.control(id, 'pause') : local.stop(id));
    if (result.ok) failures.delete(id);
    else failures.set(id, `${id} could not be ${hasGuest ? 'paused' : 'stopped'} (${result.reason})`);
    if (!result.ok && !hasGuest) await pause(clock, STOP_RETRY_MS, stopped.signal);
    busy.delete(id);
  }

  function warning({ by, since }: Note): Condition {
    const facts = { node: node.self.name, by: deps.nodeName(by), failures: [...failures.values()], since };
    return condition('fence.recorded-off', facts);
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
    runsServices: () => movable().some(({ id }) => local.localState(id) === 'running'),
    warnings: () => (note === undefined ? [] : [warning(note)]),
    stop: () => stopped.abort(),
  };
}
