/**
 * Gives the orders that follow from the services' entries to the members, and finds out what came of them. An answer
 * counts only while its order is the last one for that service. A stop waits for the services that depend on it there.
 * A start waits until no other member may run the service; placement has not checked that for a restart in place.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Doubt } from '#src/cluster/ledger/merge-view.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Order, ServiceEvent } from '#src/resources/rules/service-events.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { DUPLICATE_ATTEMPTS } from './duplicates.ts';
import { acceptOnTarget, createMigrationRunner, type Perform, withRetries } from './migration-runner.ts';
import { oncePerBurst } from './once-per-burst.ts';
import { type PlainOrder, readOutcome } from './order-outcome.ts';
import { createStartBatches } from './start-batches.ts';

export interface OrderRunnerDeps extends Pick<NodeContext, 'clock' | 'log' | 'nodeName'> {
  readonly perform: Perform;
  /** Notes for status what keeps a migration from ending. */
  readonly saidOnTheWay: (service: string, words: string) => void;
  readonly members: ReadonlySet<NodeId>;
  /** Whether the service is in cluster.xml. */
  readonly known: (service: string) => boolean;
  readonly entry: (service: string) => ServiceEntry | undefined;
  readonly maintenance: () => boolean;
  readonly canMoveExternally: (service: string) => boolean;
  readonly mustLend: (service: string) => boolean;
  /** Services that must have stopped on the node before this one is stopped there, in words. */
  readonly stopsFirst: (service: string, node: NodeId) => readonly string[];
  readonly apply: (service: string, event: ServiceEvent) => void;
  /** Called when an order or a doubt is over: others may have waited for it. */
  readonly evaluate: () => void;
  readonly doubts: readonly Doubt[];
  readonly settled: () => void;
}

export interface OrderRunner {
  /** The order's number: a later one for the same service makes its answer void. */
  announce(service: string): number;
  /** Carries out the order; call it when the entry behind it is in force. */
  carryOut(service: string, order: Order, number: number): void;
  begin(): void;
  /** Adds a doubt that came up during the view, and begins to settle it. */
  doubt(doubt: Doubt): void;
  /** The member has the rest of a service that has migrated away: that is stopped there, once `stored` has resolved. */
  leftOn(rest: Doubt, stored: Promise<unknown>): void;
  /** Drops the service's doubts: an operator has made sure that it runs nowhere, or it is no longer Picket's. */
  dropDoubts(service: string): void;
  /** Gives the orders that had to wait, and need not any more. */
  release(): void;
  /** Why the service's stop or start is not ordered yet, in words; undefined when it is, or none is due. */
  waits(service: string): string | undefined;
  /** Members that may still run the service, in words: it may not start now; undefined when there are none. */
  doubtAbout(service: string): string | undefined;
  mayRunOn(service: string | undefined, node: NodeId): boolean;
  stop(): void;
}

/** Pause before a member that did not answer is asked what came of an order. */
const ASK_AGAIN_MS = 500;

interface ExternalMovesDeps {
  readonly perform: Perform;
  readonly members: ReadonlySet<NodeId>;
  readonly clock: Clock;
}

/**
 * How long a member is asked again if it cannot determine the guest's state, so that a libvirt that hangs on one node does
 * not keep the guests of the others down.
 */
const PATIENCE_MS: Millis = 10_000;
const LOOK_AGAIN_MS: Millis = 500;

export function createOrderRunner(deps: OrderRunnerDeps): OrderRunner {
  const { clock, log } = deps;
  const last = new Map<string, number>();
  const held = new Map<string, { readonly order: Order; readonly number: number }>();
  const doubts = new Set(deps.doubts);
  const migrations = createMigrationRunner(deps);
  const starts = createStartBatches(clock);
  const evaluate = oncePerBurst(deps.evaluate);
  let orders = 0;
  let stopped = false;

  function isCurrent(id: string, number: number): boolean {
    return !stopped && last.get(id) === number;
  }

  async function carryOut(id: string, order: Order, number: number): Promise<void> {
    if (!isCurrent(id, number)) return;
    if (whyHeld(id, order) !== undefined) {
      held.set(id, { order, number });
      return;
    }
    const work = carriedOut(id, order, () => isCurrent(id, number));
    const outcome = await (order.type === 'start'
      ? starts.take(work, (one) => one?.type === 'started')
      : work);
    if (outcome === undefined || !isCurrent(id, number) || !deps.known(id)) return;
    deps.apply(id, outcome);
    evaluate();
  }

  function whyHeld(id: string, order: Order): string | undefined {
    if (order.type === 'start' || order.type === 'migrate') {
      const doubt = doubtAbout(id);
      const what = order.type === 'start' ? 'started' : 'migrated';
      return doubt === undefined ? undefined : `waits to be ${what}: ${doubt}`;
    }
    const first = order.type === 'stop' ? waitsFor(id, order) : [];
    return first.length === 0 ? undefined : `stops after ${first.join(', ')}`;
  }

  function doubtAbout(id: string): string | undefined {
    const nodes = [...doubts].filter(({ service }) => service === id).map(({ node }) => deps.nodeName(node));
    return nodes.length === 0 ? undefined : `${nodes.join(', ')} may still run it: being checked`;
  }

  /** Services that must have stopped first, on each node of the order. */
  function waitsFor(id: string, { node, to }: Order): readonly string[] {
    return [node, ...(to === undefined ? [] : [to])].flatMap((one) => deps.stopsFirst(id, one));
  }

  async function carriedOut(
    id: string,
    { type, node, to }: Order,
    current: () => boolean,
  ): Promise<ServiceEvent | undefined> {
    switch (type) {
      case 'start': {
        const there = deps.canMoveExternally(id)
          ? await findMovedExternally(deps, id, node, current)
          : undefined;
        if (!current()) return undefined;
        return there === undefined
          ? outcomeOf(id, { type, node }, current)
          : { type: 'found-elsewhere', node: there };
      }
      case 'probe':
        return outcomeOf(id, { type, node }, current);
      case 'stop':
        return to === undefined ? stopOne(id, node, current) : stopBoth(id, node, to, current);
      case 'migrate':
      case 'judge':
        return to === undefined ? undefined : migrations[type](id, { node, to }, current);
    }
  }

  /** Stops the service on its node. One that was moved away without Picket can't be: then finds where it runs. */
  async function stopOne(
    id: string,
    node: NodeId,
    current: () => boolean,
  ): Promise<ServiceEvent | undefined> {
    const outcome = await outcomeOf(id, { type: 'stop', node }, current);
    if (outcome?.type !== 'stop-failed' || !deps.canMoveExternally(id)) return outcome;
    const here = await deps.perform(node, id, 'probe');
    if (here.kind !== 'done' || here.state !== 'stopped' || !current()) return outcome;
    const there = await findMovedExternally(deps, id, node, current);
    if (!current()) return undefined;
    return there === undefined ? outcome : { type: 'found-elsewhere', node: there };
  }

  /** Stops a migrating service on both nodes. The source first: then it sends nothing to the target any more. */
  async function stopBoth(
    id: string,
    node: NodeId,
    to: NodeId,
    current: () => boolean,
  ): Promise<ServiceEvent | undefined> {
    const here = await outcomeOf(id, { type: 'stop', node }, current);
    if (here === undefined) return undefined;
    // A guest that has already arrived must run in order to shut down cleanly.
    const perform = withRetries(deps, Infinity, () => current() && deps.members.has(to));
    const source = await perform(node, id, 'probe');
    if (current()) await acceptOnTarget(perform, id, to, source);
    if (!current()) return undefined;
    const there = await outcomeOf(id, { type: 'stop', node: to }, current);
    if (there === undefined) return undefined;
    if (here.type !== 'stopped' || there.type !== 'stop-failed') return here;
    return { type: 'stop-failed', node, reason: `on ${deps.nodeName(to)}: ${there.reason}` };
  }

  /** Carries the order out and asks until it is known what came of it. */
  async function outcomeOf(
    id: string,
    order: PlainOrder,
    current: () => boolean,
  ): Promise<ServiceEvent | undefined> {
    let operation = order.type;
    // A node outside the view obeys no order; its fence or the next view settles the outcome.
    while (deps.members.has(order.node)) {
      const performed = await deps.perform(order.node, id, operation);
      if (!current()) return undefined;
      if (performed.kind === 'done') return readOutcome(order, operation, performed);
      log.warn(
        { service: id, node: order.node, reason: performed.reason },
        'no answer to an order; asking what came of it',
      );
      operation = order.type === 'stop' ? 'stop' : 'probe';
      await pause(clock, ASK_AGAIN_MS);
      if (!current()) return undefined;
    }
    return undefined;
  }

  /** Asks the member until it confirms that it does not run the service; a copy that may run there is stopped. */
  async function settleDoubt(doubt: Doubt): Promise<void> {
    const { service, node } = doubt;
    let operation: PlainOrder['type'] = 'probe';
    while (!stopped) {
      const performed = await deps.perform(node, service, operation);
      if (stopped || !doubts.has(doubt)) return;
      const entry = deps.entry(service);
      const isRunning = performed.kind === 'done' && performed.state === 'running';
      // A guest that was migrated without Picket has now been adopted on that node.
      if (isRunning && entry?.owner === node && entry.state === 'started') break;
      if (
        performed.kind === 'done' &&
        (performed.state === 'stopped' || (operation === 'stop' && performed.ok))
      )
        break;
      log.warn(
        { service, node, reason: performed.reason },
        'a member that does not own the service may run it',
      );
      const stopFailed = operation === 'stop' && performed.kind === 'done';
      const isUnstoppable =
        performed.kind === 'done' && (performed.stillRuns ?? performed.partlyRuns) === true;
      const isUnowned = entry?.owner === 0 && entry.state !== 'error';
      if (isUnowned && (isUnstoppable || (stopFailed && !wantsStart(entry)))) {
        // The stop failed, but the entry says stopped: now it will name this member, and a person can see to it.
        doubts.delete(doubt);
        deps.apply(service, { type: 'reported', node, state: 'may-run', reason: performed.reason });
        return;
      }
      if (isRunning && isUnowned && (deps.canMoveExternally(service) || entry.frozen || deps.maintenance())) {
        deps.apply(service, { type: 'reported', node, state: 'running' });
        break;
      }
      if (!isUnowned && (isRunning || isUnstoppable)) {
        // Two copies: an operator has to decide. The member is asked again until one is gone.
        if (deps.known(service))
          deps.apply(service, { type: 'probed', node, state: 'running', reason: performed.reason });
        operation = 'probe';
      } else {
        // A second copy of a guest must not shut down or save its memory, because both write to shared storage.
        const isGuest = deps.canMoveExternally(service);
        const mayStop =
          deps.stopsFirst(service, node).length === 0 && (performed.kind === 'done' || !isGuest);
        operation = operation === 'probe' && mayStop ? 'stop' : 'probe';
        const isSecondCopy =
          isGuest && entry?.state === 'started' && performed.kind === 'done' && performed.active;
        const perform = withRetries(deps, DUPLICATE_ATTEMPTS, () => !stopped && doubts.has(doubt));
        if (operation === 'stop' && isSecondCopy) await perform(node, service, 'pause');
      }
      await pause(clock, ASK_AGAIN_MS);
      if (!doubts.has(doubt)) return;
    }
    doubts.delete(doubt);
    deps.evaluate();
    // A leaving member may have waited for this.
    deps.settled();
  }

  /** Stops what a migration has left on the member, until that succeeds. */
  async function clearAway(rest: Doubt): Promise<void> {
    while (!stopped && doubts.has(rest)) {
      const performed = await deps.perform(rest.node, rest.service, 'stop');
      if (performed.kind === 'done' && performed.ok) break;
      log.warn(
        { ...rest, reason: performed.reason },
        'what a migration has left behind can not be stopped yet',
      );
      await pause(clock, ASK_AGAIN_MS);
    }
    if (stopped || !doubts.delete(rest)) return;
    deps.evaluate();
    deps.settled();
  }

  return {
    announce(id) {
      orders += 1;
      last.set(id, orders);
      return orders;
    },
    carryOut: (id, order, number) => void carryOut(id, order, number),
    begin() {
      for (const doubt of deps.doubts) void settleDoubt(doubt);
    },
    doubt(doubt) {
      doubts.add(doubt);
      void settleDoubt(doubt);
    },
    leftOn(rest, stored) {
      doubts.add(rest);
      void stored.then(() => clearAway(rest));
    },
    dropDoubts(id) {
      for (const doubt of doubts) if (doubt.service === id) doubts.delete(doubt);
    },
    release() {
      for (const [id, { order, number }] of held) {
        const isOver = !isCurrent(id, number);
        if (!isOver && whyHeld(id, order) !== undefined) continue;
        held.delete(id);
        if (!isOver) void carryOut(id, order, number);
      }
    },
    waits(id) {
      const waiting = held.get(id);
      if (waiting === undefined || !isCurrent(id, waiting.number)) return undefined;
      return whyHeld(id, waiting.order);
    },
    doubtAbout,
    mayRunOn: (service, node) =>
      [...doubts].some(
        (doubt) => doubt.node === node && (service === undefined || doubt.service === service),
      ),
    stop() {
      stopped = true;
    },
  };
}

/**
 * Looks for a guest on all other members before it is started. Somebody may have moved it without Picket (`virsh
 * migrate`): then it is stopped on its node, and the reports of the others are older than the move. Finds another member
 * that runs the service; undefined when none does, or `current` is over. Never rejects.
 */
export async function findMovedExternally(
  { perform, members, clock }: ExternalMovesDeps,
  service: string,
  node: NodeId,
  current: () => boolean,
): Promise<NodeId | undefined> {
  const { promise, resolve } = Promise.withResolvers<NodeId | undefined>();
  const over = new AbortController();

  const end = clock.now() + PATIENCE_MS;

  async function lookOn(member: NodeId): Promise<void> {
    while (!over.signal.aborted && current()) {
      const look = await perform(member, service, 'probe');
      // A member that has not probed proves nothing, however long that takes.
      if (look.kind === 'done' && (look.state !== 'may-run' || clock.now() >= end)) {
        // With `active`, the guest's process exists there, although its libvirt does not answer.
        if (look.state === 'running' || look.active) resolve(member);
        return;
      }
      await pause(clock, LOOK_AGAIN_MS, over.signal);
    }
  }

  const others = [...members].filter((member) => member !== node);
  void Promise.all(others.map(lookOn)).then(() => resolve(undefined));
  const found = await promise;
  over.abort();
  return found;
}
