/**
 * Empties nodes in standby, as coordinator: services that another node can take move there, live if they can, at most
 * max_parallel at a time. Services that no node can take stay, unless their stop was asked for, and so do the node's
 * own instances: what they are the base of (a mirrored disk) is still of use to the others.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { DirectiveRecord } from '#src/cluster/ledger/directive-records.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import { advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { toRun } from '#src/conditions/remedies.ts';
import type { Ending } from '#src/conditions/types.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import { frozenAbove } from '#src/resources/rules/dependents.ts';
import type { NodeRank } from '#src/resources/rules/placement.ts';
import { mayRunOn, wantsStart } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { disableWhenClean, needsCleaning } from './clean-up.ts';
import type { ServiceController } from './controller.ts';

export interface DrainDeps extends Pick<NodeContext, 'clock' | 'config'> {
  readonly services: Pick<
    ServiceController,
    'entry' | 'move' | 'moveRanks' | 'unplaced' | 'companions' | 'evaluate' | 'index'
  >;
  readonly directives: Directives;
  /** Why no service may start now; undefined when starts are allowed. */
  readonly startsBlocked: () => string | undefined;
  readonly members: ReadonlySet<NodeId>;
}

/** Services that are left on a node in standby. */
export interface Left {
  /** Services that are moving away, or about to. */
  readonly moving: readonly string[];
  /** Services that do not move, and why. */
  readonly stays: readonly Stays[];
}

export interface Stays {
  readonly service: string;
  readonly why: string;
  /** Condition under which the service can move, with the command where there is one. */
  readonly ends: Ending;
  /** The service has failed there, so a fence of the node frees it. Absent where an operator has frozen it. */
  readonly isFailed?: true;
}

export interface Drain {
  /** Moves what can move now; call it when anything changed. */
  check(): void;
  left(node: NodeId): Left;
  /**
   * Resolves when no service is moving away from the node any more, or `within` has passed (LONGEST_WAIT_MS at most,
   * and by default); with undefined when the view ended before.
   */
  done(node: NodeId, within?: Millis): Promise<Left | undefined>;
  stop(): void;
}

/** Interval of the checks for what ends by time alone, as a pause after a failed start. */
const LOOK_AGAIN_MS: Millis = 5_000;
/** Longest time that any command waits. */
export const LONGEST_WAIT_MS: Millis = 15 * 60_000;

type Plan =
  | { readonly kind: 'away' | 'busy' | 'move' }
  | ({ readonly kind: 'stays' } & Omit<Stays, 'service'>);

export function createDrain(deps: DrainDeps): Drain {
  const { services, directives, clock } = deps;
  /** Services that are moving away, and from which node. */
  const moves = new Map<string, NodeId>();
  const waiters = new Set<{ readonly node: NodeId; readonly resolve: (left: Left | undefined) => void }>();
  let timer: Cancel = () => {};
  let checking = false;
  let stopped = false;

  function inStandby(): readonly NodeId[] {
    const ids = deps.config().nodes.map(({ id }) => id);
    return ids.filter((id) => deps.members.has(id) && directives.standby(id) !== undefined);
  }

  function nameOf(node: NodeId): string {
    return nameOfNode(deps.config().nodes, node);
  }

  /** Services in the order in which they leave: those that start first leave last. */
  function inTurn(): readonly ServiceConfig[] {
    return deps.config().services.toSorted((a, b) => a.priority - b.priority);
  }

  function planFor(service: ServiceConfig, node: NodeId, word: DirectiveRecord): Plan {
    const entry = services.entry(service.id);
    // A service in `error` may run on any node, and a person chooses the copy that goes on: no reset does.
    const mayBeCopy = entry?.state === 'error' && word.reboot?.reset !== undefined;
    if (entry === undefined || !(mayBeCopy || mayRunOn(entry).includes(node))) return { kind: 'away' };
    if (service.only === node && word.stop !== true) return { kind: 'away' };
    const { id } = service;
    if (needsCleaning(entry)) {
      const cleanUp = disableWhenClean(id, entry, deps.config().nodes);
      const plan = stays(entry.why, { ...advise`run, when it is cleaned up: ${cleanUp}`, manual: true });
      return entry.state === 'failed' && !entry.frozen ? { ...plan, isFailed: true } : plan;
    }
    if (entry.frozen) return stays(`frozen: picket thaw ${id}`, toRun(picket('thaw', id)));
    if (entry.state !== 'started') return { kind: 'busy' };
    const pinned = frozenAbove(services.index, service.id);
    if (pinned !== undefined) return stays(pinned, advise`what depends on it can go, too`);
    const others = services.moveRanks(service.id).filter((rank) => rank.node !== node);
    if (others.some(({ eligible }) => eligible)) return { kind: 'move' };
    if (others.some(({ passing }) => passing)) return { kind: 'busy' };
    if (word.stop === true) return { kind: 'move' };
    const why = `no other node can take it: ${others.map(against).join('; ')}`;
    return stays(why, advise`another node can take it; to stop it: ${picket('disable', id)}`);
  }

  function isOnItsWay(id: string): boolean {
    const entry = services.entry(id);
    if (entry === undefined) return false;
    // A service that no node can take is not moving any more. Blocked starts count as moving, unless an operator
    // blocked them: a fence or a change of view ends by itself.
    if (wantsStart(entry)) {
      const blocked = deps.startsBlocked() !== undefined && directives.startsBlocked() === undefined;
      return blocked || services.unplaced(id) === undefined;
    }
    return isInTransit(entry);
  }

  function move(node: NodeId, word: DirectiveRecord): void {
    const name = nameOf(node);
    for (const service of inTurn()) {
      if ([...moves.values()].filter((from) => from === node).length >= deps.config().maxParallel) return;
      const plan = planFor(service, node, word);
      if (plan.kind !== 'move') continue;
      // Services that are kept together with it move along.
      const group = [service.id, ...services.companions(service.id)];
      services.move(service.id, { why: `${name} is in standby`, must: word.stop === true });
      for (const id of group) if (services.entry(id)?.state !== 'started') moves.set(id, node);
    }
  }

  function check(): void {
    // Each move changes an entry, which calls check() again.
    if (stopped || checking) return;
    checking = true;
    for (const id of [...moves.keys()]) if (!isOnItsWay(id)) moves.delete(id);
    const nodes = inStandby();
    const before = moves.size;
    if (deps.startsBlocked() === undefined) {
      for (const node of nodes) {
        const word = directives.standby(node);
        if (word !== undefined) move(node, word);
      }
    }
    checking = false;
    if (moves.size > before) services.evaluate();
    for (const waiter of [...waiters]) {
      const now = left(waiter.node);
      if (now.moving.length === 0) waiter.resolve(now);
    }
    timer();
    if (nodes.some((node) => left(node).moving.length + left(node).stays.length > 0))
      timer = clock.after(LOOK_AGAIN_MS, check);
  }

  function left(node: NodeId): Left {
    const word = directives.standby(node);
    if (word === undefined || stopped) return { moving: [], stays: [] };
    const moving = [...moves].flatMap(([id, from]) => (from === node && isOnItsWay(id) ? [id] : []));
    const staying: Stays[] = [];
    const blocked = directives.startsBlocked();
    const unblock = directives.maintenance() === undefined ? picket('unlock') : picket('maintenance', 'off');
    for (const service of inTurn()) {
      if (moving.includes(service.id)) continue;
      const plan = planFor(service, node, word);
      if (plan.kind === 'stays') {
        const { kind: _, ...reason } = plan;
        staying.push({ service: service.id, ...reason });
      } else if (plan.kind === 'move' && blocked !== undefined)
        staying.push({ service: service.id, why: blocked, ends: toRun(unblock) });
      else if (plan.kind !== 'away') moving.push(service.id);
    }
    return { moving, stays: staying };
  }

  // An earlier coordinator may have begun these moves.
  for (const { id } of deps.config().services) {
    const entry = services.entry(id);
    if (entry === undefined || directives.standby(entry.lastOwner) === undefined) continue;
    if (entry.state === 'starting' || wantsStart(entry)) moves.set(id, entry.lastOwner);
  }

  return {
    check,
    left,
    done(node, within = LONGEST_WAIT_MS) {
      check();
      const now = left(node);
      if (stopped) return Promise.resolve(undefined);
      if (now.moving.length === 0) return Promise.resolve(now);
      const { promise, resolve } = Promise.withResolvers<Left | undefined>();
      const end = (value: Left | undefined): void => {
        cancel();
        waiters.delete(waiter);
        resolve(value);
      };
      const waiter = { node, resolve: end };
      const cancel = clock.after(Math.min(within, LONGEST_WAIT_MS), () => end(left(node)));
      waiters.add(waiter);
      return promise;
    },
    stop() {
      stopped = true;
      timer();
      for (const waiter of [...waiters]) waiter.resolve(undefined);
    },
  };
}

function stays(why: string, ends: Ending): Extract<Plan, { kind: 'stays' }> {
  return { kind: 'stays', why, ends };
}

function against({ name, reasons }: NodeRank): string {
  return `${name}: ${reasons.join(', ')}`;
}

function isInTransit({ state }: ServiceEntry): boolean {
  return (
    state === 'starting' ||
    state === 'stopping' ||
    state === 'recovering' ||
    state === 'checking' ||
    state === 'migrating'
  );
}
