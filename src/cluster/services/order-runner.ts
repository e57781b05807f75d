/**
 * Sends the commands that result from the services' entries to the members, and determines their outcome. A reply is
 * accepted only while its command is the latest for that service. A stop waits for the service's dependents on that
 * node. A start or a migration waits for the services that yield the node, and until no other member may be running the
 * service. That is checked here because a restart in place skips placement.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { Doubt } from '#src/cluster/ledger/merge-view.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Order, ServiceEvent } from '#src/resources/rules/service-events.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { DUPLICATE_ATTEMPTS } from './duplicates.ts';
import {
  acceptOnTarget,
  createMigrationRunner,
  type MigrationRunnerDeps,
  withRetries,
} from './migration-runner.ts';
import { oncePerBurst } from './once-per-burst.ts';
import { type PlainOrder, readOutcome } from './order-outcome.ts';
import { createStartBatches } from './start-batches.ts';

export interface OrderRunnerDeps extends MigrationRunnerDeps {
  /** Whether the service is in cluster.xml. */
  readonly known: (service: string) => boolean;
  readonly entry: (service: string) => ServiceEntry | undefined;
  readonly maintenance: () => boolean;
  readonly canMoveExternally: (service: string) => boolean;
  /** The services that must stop on the node before this one, as text. */
  readonly stopsFirst: (service: string, node: NodeId) => readonly string[];
  /** The services that must leave the node before this one arrives, and why that is impossible, if it is. */
  readonly yielders: (
    service: string,
    node: NodeId,
  ) => { readonly ids: readonly string[]; readonly stuck: string | undefined };
  readonly apply: (service: string, event: ServiceEvent) => void;
  /** Called when a command has completed or a doubt is resolved, because other services may be waiting for that. */
  readonly evaluate: () => void;
  readonly doubts: readonly Doubt[];
  readonly settled: () => void;
}

export interface OrderRunner {
  /** Assigns a number to the next command. A later command for the same service voids its reply. */
  announce(service: string): number;
  /** Executes the command. Must be called only after all members have stored its entry. */
  carryOut(service: string, order: Order, number: number): void;
  begin(): void;
  /** Records that a member may be running a service that it does not own, and starts probing it. */
  doubt(doubt: Doubt): void;
  /** Stops the resources that a migrated service has left on the member, once `stored` has resolved. */
  leftOn(rest: Doubt, stored: Promise<unknown>): void;
  /** Drops the service's doubts, because an operator has verified that it is stopped, or it is no longer managed. */
  dropDoubts(service: string): void;
  /** Sends the held commands that no longer have to wait. */
  release(): void;
  /** Why the service's stop or start command is being held. Undefined if none is. */
  waits(service: string): string | undefined;
  /** Describes the members that block a start because they may still be running the service, if any. */
  doubtAbout(service: string): string | undefined;
  mayRunOn(service: string | undefined, node: NodeId): boolean;
  stop(): void;
}

/** The delay before a member that did not reply is asked for the outcome of a command. */
const RETRY_MS = 500;

/**
 * How long a member is probed again if it cannot determine the guest's state. The limit keeps a hung libvirt on one
 * node from blocking the guests of all other nodes.
 */
const UNCLEAR_TIMEOUT_MS: Millis = 10_000;
const PROBE_RETRY_MS: Millis = 500;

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
    const refused = refusal(id, order);
    if (refused !== undefined) {
      deps.apply(id, refused);
      return evaluate();
    }
    const work = execute(id, order, () => isCurrent(id, number));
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
      if (doubt !== undefined) return `waiting to be ${what}: ${doubt}`;
      const node = order.to ?? order.node;
      const { ids } = deps.yielders(id, node);
      if (ids.length === 0 || refusal(id, order) !== undefined) return undefined;
      return `waiting to be ${what}: ${ids.join(', ')} must leave ${deps.nodeName(node)} first`;
    }
    const first = order.type === 'stop' ? waitsFor(id, order) : [];
    return first.length === 0 ? undefined : `will stop after ${first.join(', ')}`;
  }

  /** The outcome of a start or a migration that is never sent, because it cannot wait for the yielders. */
  function refusal(id: string, { type, node, to = node }: Order): ServiceEvent | undefined {
    if (type !== 'start' && type !== 'migrate') return undefined;
    const { ids, stuck } = deps.yielders(id, to);
    const isCanceled = ids.length > 0 && deps.entry(id)?.migration?.canceled !== undefined;
    const reason = isCanceled ? 'canceled' : stuck;
    if (reason === undefined || !deps.known(id)) return undefined;
    return type === 'start'
      ? { type: 'start-failed', node, reason }
      : { type: 'migrated', node, to, outcome: 'refused', reason };
  }

  function doubtAbout(id: string): string | undefined {
    const nodes = [...doubts].filter(({ service }) => service === id).map(({ node }) => deps.nodeName(node));
    return nodes.length === 0 ? undefined : `checking whether it is still running on ${nodes.join(', ')}`;
  }

  /** The services that must stop first, on each node that the command involves. */
  function waitsFor(id: string, { node, to }: Order): readonly string[] {
    return [node, ...(to === undefined ? [] : [to])].flatMap((one) => deps.stopsFirst(id, one));
  }

  async function execute(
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

  /** Stops the service on its node. If that fails because it was moved without Picket, locates it instead. */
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

  /** Stops a migrating service on both nodes. The source goes first, so that it sends nothing more to the target. */
  async function stopBoth(
    id: string,
    node: NodeId,
    to: NodeId,
    current: () => boolean,
  ): Promise<ServiceEvent | undefined> {
    const here = await outcomeOf(id, { type: 'stop', node }, current);
    if (here === undefined || here.type === 'stop-canceled') return here;
    // A guest that has already arrived must run in order to shut down cleanly.
    const perform = withRetries(deps, Infinity, () => current() && deps.members.has(to));
    const source = await perform(node, id, 'probe');
    if (current()) await acceptOnTarget(perform, id, to, source);
    if (!current()) return undefined;
    const there = await outcomeOf(id, { type: 'stop', node: to }, current);
    if (there === undefined) return undefined;
    if (here.type === 'stopped' && there.type === 'stop-canceled') return { ...there, node };
    if (here.type !== 'stopped' || there.type !== 'stop-failed') return here;
    return { type: 'stop-failed', node, reason: `on ${deps.nodeName(to)}: ${there.reason}` };
  }

  /** Executes the command, and keeps asking until its outcome is known. */
  async function outcomeOf(
    id: string,
    order: PlainOrder,
    current: () => boolean,
  ): Promise<ServiceEvent | undefined> {
    let operation = order.type;
    // A node outside the view accepts no commands. The outcome is then determined when it is fenced or rejoins.
    while (deps.members.has(order.node)) {
      const performed = await deps.perform(order.node, id, operation);
      if (!current()) return undefined;
      if (performed.kind === 'done') return readOutcome(order, operation, performed);
      const fields = { service: id, node: order.node, reason: performed.reason };
      if (performed.isRefused) log.info(fields, 'a command was refused; querying the service');
      else log.warn(fields, 'no reply to a command; querying its outcome');
      operation = order.type === 'stop' ? 'stop' : 'probe';
      await pause(clock, RETRY_MS);
      if (!current()) return undefined;
    }
    return undefined;
  }

  /** Probes the member until it confirms that the service is stopped. A copy that may be running there is stopped. */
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
        'the service may be running on a member that does not own it',
      );
      const stopFailed = operation === 'stop' && performed.kind === 'done';
      const isUnstoppable =
        performed.kind === 'done' && (performed.stillRuns ?? performed.partlyRuns) === true;
      const isUnowned = entry?.owner === 0 && entry.state !== 'error';
      if (isUnowned && (isUnstoppable || (stopFailed && !wantsStart(entry)))) {
        // The stop failed although the entry shows stopped. Recording this member lets an operator clean up.
        doubts.delete(doubt);
        deps.apply(service, { type: 'reported', node, state: 'may-run', reason: performed.reason });
        return;
      }
      if (isRunning && isUnowned && (deps.canMoveExternally(service) || entry.frozen || deps.maintenance())) {
        deps.apply(service, { type: 'reported', node, state: 'running' });
        break;
      }
      if (!isUnowned && (isRunning || isUnstoppable)) {
        // There are two copies, so an operator must decide. The member is probed until one of them is gone.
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
      await pause(clock, RETRY_MS);
      if (!doubts.has(doubt)) return;
    }
    doubts.delete(doubt);
    deps.evaluate();
    // A leaving member may have waited for this.
    deps.settled();
  }

  /** Stops the resources that a migration has left on the member, retrying until that succeeds. */
  async function clearAway(rest: Doubt): Promise<void> {
    while (!stopped && doubts.has(rest)) {
      const performed = await deps.perform(rest.node, rest.service, 'stop');
      if (performed.kind === 'done' && performed.ok) break;
      log.warn(
        { ...rest, reason: performed.reason },
        'cannot yet stop the resources left over from a migration',
      );
      await pause(clock, RETRY_MS);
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
 * Probes all other members for a guest before it is started. An operator may have moved it without Picket (`virsh
 * migrate`), in which case it is stopped on its node and the other members' reports predate the move. Returns the
 * member that runs the service, or undefined if there is none or `current` returns false. Never rejects.
 */
export async function findMovedExternally(
  { perform, members, clock }: Pick<MigrationRunnerDeps, 'perform' | 'members' | 'clock'>,
  service: string,
  node: NodeId,
  current: () => boolean,
): Promise<NodeId | undefined> {
  const { promise, resolve } = Promise.withResolvers<NodeId | undefined>();
  const over = new AbortController();

  const end = clock.now() + UNCLEAR_TIMEOUT_MS;

  async function probeOn(member: NodeId): Promise<void> {
    while (!over.signal.aborted && current()) {
      const probe = await perform(member, service, 'probe');
      // A member that did not run the probe is asked again without a time limit, because its silence proves nothing.
      if (probe.kind === 'done' && (probe.state !== 'may-run' || clock.now() >= end)) {
        // With `active`, the guest's process exists there, although its libvirt does not respond.
        if (probe.state === 'running' || probe.active) resolve(member);
        return;
      }
      await pause(clock, PROBE_RETRY_MS, over.signal);
    }
  }

  const others = [...members].filter((member) => member !== node);
  void Promise.all(others.map(probeOn)).then(() => resolve(undefined));
  const found = await promise;
  over.abort();
  return found;
}
