/**
 * Executes service commands on the coordinator. Each command is passed to the service's state machine, and its outcome
 * is reported with clusvcadm's result codes. A command waits while its service is in transition.
 */
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import { durationText } from '#src/base/elapsed-time.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import { noSuchNode, result as plainResult } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { copiesFound, needsCleanup, whyOf } from '#src/cluster/services/clean-up.ts';
import { findCopies } from '#src/cluster/services/copies.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { inState, mentions } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { noSuchService, serviceId } from '#src/config/services/no-service.ts';
import type { NodeId } from '#src/membership/types.ts';
import { afterLateShutdown, canceledStop } from '#src/resources/rules/canceled-move.ts';
import { failureReason } from '#src/resources/rules/failed-starts.ts';
import { isMigrating } from '#src/resources/rules/migrating.ts';
import { downtimeText, type MoveEffects, moveEffects } from '#src/resources/rules/move-effects.ts';
import { best } from '#src/resources/rules/placement.ts';
import type { OperatorEvent, Refusal, StepResult } from '#src/resources/rules/service-events.ts';
import { migrationPause, needsEnable } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { directiveObjection } from './directive-check.ts';
import { followers, migrationTarget, migrationWaits } from './migration-plan.ts';
import { findObjection } from './objections.ts';
import { type Overruled, VIEW_CHANGED } from './queue.ts';
import type { RefusedTargets } from './refused-targets.ts';

export interface ServiceCommandsDeps {
  readonly coordinator: Coordinator;
  readonly nodes: () => readonly { readonly id: NodeId; readonly name: string }[];
  readonly clock: Clock;
}

export interface ServiceCommands {
  run(command: ServiceCommand, overruled: Overruled, unfit?: RefusedTargets): Promise<CommandResult>;
  /**
   * Returns a refusal that applies before the command is queued. A guest that is migrating to one node must not be
   * migrated to another node as soon as it arrives.
   */
  refusal(command: ServiceCommand): CommandResult | undefined;
  /** Resolves with the first result of `poll`, which runs after each change, or with that of `late` after a timeout. */
  wait(poll: () => CommandResult | undefined, late: () => CommandResult): Promise<CommandResult>;
  /** Must be called when an entry is committed, because a command may be waiting for it. */
  check(): void;
  /** Resolves all waiting commands because the view has ended. */
  stop(): void;
}

/**
 * How long a command waits for a service to finish a transition, and then for its own completion. This is longer than
 * the default agent timeouts. The second wait is extended while the service or its group is migrating.
 */
const COMMAND_TIMEOUT_MS: Millis = 15 * 60_000;

/** A command that the service has accepted. */
interface Accepted {
  /** For a migration, this includes the chosen target. */
  readonly event: OperatorEvent;
  /** The owner at that time. */
  readonly from: NodeId;
  /** The services that migrate with it. */
  readonly group: readonly string[];
  /** For a move, its effects on other services. */
  readonly effects?: MoveEffects;
}

export function createServiceCommands(deps: ServiceCommandsDeps): ServiceCommands {
  const { services } = deps.coordinator;
  /** For each waiting command, the function that ends it and the one that polls its result. */
  const waiters = new Map<(value: CommandResult) => void, () => CommandResult | undefined>();
  /** Aborted when the view ends. */
  const over = new AbortController();

  function nameOf(id: NodeId): string | null {
    return deps.nodes().find((node) => node.id === id)?.name ?? null;
  }

  /** 0 means any node. */
  const targetOf = (node: string | undefined): NodeId | undefined =>
    node === undefined ? 0 : deps.nodes().find(({ name }) => name === node)?.id;

  function result(code: ResultCode, message: string | Advice, entry?: ServiceEntry): CommandResult {
    return { ...plainResult(code, message), owner: nameOf(entry?.owner ?? 0) };
  }

  function wait(
    poll: () => CommandResult | undefined,
    late: () => CommandResult,
    ids: readonly string[] = [],
  ): Promise<CommandResult> {
    const now = poll() ?? (over.signal.aborted ? VIEW_CHANGED : undefined);
    if (now !== undefined) return Promise.resolve(now);
    const { promise, resolve } = Promise.withResolvers<CommandResult>();
    const end = (value: CommandResult): void => {
      cancel();
      waiters.delete(end);
      resolve(value);
    };
    const expire = (): void => {
      if (ids.some((id) => isMigrating(services.entry(id))))
        cancel = deps.clock.after(COMMAND_TIMEOUT_MS, expire);
      else end(late());
    };
    let cancel = deps.clock.after(COMMAND_TIMEOUT_MS, expire);
    waiters.set(end, poll);
    return promise;
  }

  async function run(
    command: ServiceCommand,
    overruled: Overruled,
    unfit: RefusedTargets = new Map(),
  ): Promise<CommandResult> {
    const id = serviceId(command.service);
    const instances = services.index.instances(id);
    if (instances.length > 0) return runOnInstances({ ...command, service: id }, instances, overruled);
    if (services.entry(id) === undefined)
      return result('NOSERVICE', noSuchService(id, services.index.services));
    const target = targetOf(command.node);
    if (target === undefined) return noSuchNode(command.node);
    const event = toEvent(command, target);
    const copies = await copiesObjection(id, command);
    if (copies !== undefined) return copies;
    // The operator may have fixed the cause of an earlier failure, and only another attempt can show that.
    if ('target' in event && directiveObjection(deps.coordinator, command) === undefined)
      services.retry(id, target);
    const taken = await submit(id, command, event, overruled, unfit);
    if ('code' in taken) return taken;
    if (event.type === 'convalesce') return convalesce(id);
    services.evaluate();
    const done = await wait(
      () => groupOutcome(id, taken),
      () =>
        result(
          'AGAIN',
          `the command on ${id} has not finished after ${COMMAND_TIMEOUT_MS / 60_000} min; see picket status`,
          services.entry(id),
        ),
      [id, ...taken.group],
    );
    // A command is done only when every member has stored its result (S8).
    if (done.code !== 'SUCCESS') return done;
    for (const each of [id, ...taken.group]) if (!(await services.committed(each))) return VIEW_CHANGED;
    return taken.effects === undefined
      ? done
      : { ...done, message: done.message + downtimeText('. The move', taken.effects) };
  }

  /**
   * Passes the event to the service, waiting while the service is in transition. Resolves when it is accepted
   * or refused. Each attempt rechecks all objections, because the situation may have changed.
   */
  async function submit(
    id: string,
    command: ServiceCommand,
    requested: OperatorEvent,
    overruled: Overruled,
    unfit: RefusedTargets,
  ): Promise<CommandResult | Accepted> {
    let from = services.entry(id)?.owner ?? 0;
    let accepted: Accepted | undefined;
    const attempt = (): CommandResult | undefined => {
      const entry = services.entry(id);
      if (entry !== undefined && entry.owner !== 0) from = entry.owner;
      const against = overruled() ?? directiveObjection(deps.coordinator, command);
      if (against !== undefined) return against;
      const joined = requested.type === 'migrate' ? joinMigration(id, entry, requested.target) : undefined;
      if (joined !== undefined) {
        if (joined.code === 'SUCCESS') accepted = { event: requested, from, group: [] };
        return joined;
      }
      const event = withTarget(id, requested, unfit);
      if (event.type === 'migrate' && migrationWaits(services, id, event.target)) return undefined;
      const objection = findObjection(services, id, event, from);
      if (objection !== undefined) return { ...objection, owner: nameOf(entry?.owner ?? 0) };
      const group = event.type === 'migrate' ? followers(services, id, event.target) : [];
      const aimed = withRelocationTarget(id, event, from, unfit);
      const isMove = aimed.type === 'migrate' || aimed.type === 'relocate';
      const cause =
        isMove && entry?.state === 'started' && !entry.frozen ? unfit.get(aimed.target) : undefined;
      // rgmanager returns this code if the service ends up on its original owner.
      if (cause !== undefined)
        return result('RELO', `${id} was not moved and keeps running on ${nameOf(from)}. ${cause}`, entry);
      const effects = isMove && moveEffects(services.index, [id], aimed.type, aimed.target);
      const { refusal } = applyEvent(id, aimed);
      if (refusal === undefined) {
        for (const other of group) services.apply(other, event);
        accepted = { event, from, group, ...(effects && { effects }) };
        return result('SUCCESS', '', entry);
      }
      const isStuck = entry !== undefined && needsCleanup(entry);
      return refusal.code === 'AGAIN' && !isStuck ? undefined : refused(id, refusal, entry);
    };
    const late = (): CommandResult =>
      result('AGAIN', `${id} is still in transition; try again`, services.entry(id));
    const first = await wait(attempt, late);
    return accepted ?? first;
  }

  function withTarget(id: string, event: OperatorEvent, unfit: RefusedTargets): OperatorEvent {
    return event.type === 'migrate' && event.target === 0
      ? { ...event, target: migrationTarget(services, id, unfit) || migrationTarget(services, id) }
      : event;
  }

  /**
   * By enabling or disabling a failed service, an operator states that it is not running anywhere. This probes all
   * members and refuses the command if the service may still be running on one of them.
   */
  async function copiesObjection(id: string, command: ServiceCommand): Promise<CommandResult | undefined> {
    const { verb, althoughUnclear = false } = command;
    const entry = services.entry(id);
    if (entry === undefined || !needsCleanup(entry) || entry.frozen) return undefined;
    if (verb !== 'disable' && verb !== 'enable') return undefined;
    if (directiveObjection(deps.coordinator, command) !== undefined) return undefined;
    const { perform, view } = deps.coordinator;
    const members = view.members.map((member) => member.id);
    const copies = await findCopies({ perform, members, clock: deps.clock, over: over.signal }, id);
    if (over.signal.aborted) return VIEW_CHANGED;
    const isOverridden = althoughUnclear && copies.running.length === 0;
    const found = isOverridden ? undefined : copiesFound(id, copies, deps.nodes());
    return found && result('ABORT', found, entry);
  }

  function refused(id: string, refusal: Refusal, entry: ServiceEntry | undefined): CommandResult {
    // The ledger shows the service as started until its lost owner is fenced, but it is probably down.
    if (
      refusal.code === 'RUN' &&
      entry !== undefined &&
      deps.coordinator.fences.lost().includes(entry.owner)
    ) {
      const owner = nameOf(entry.owner) ?? '';
      const why = advise`${id} is waiting for ${owner} to be fenced, because ${owner} is lost and may still be running it. For details, run: ${picket('why', owner)}`;
      return result('FENCE', why, entry);
    }
    const isStuck = entry !== undefined && needsCleanup(entry) && refusal.code !== 'FROZEN';
    if (!isStuck) return { ...refusal, owner: nameOf(entry?.owner ?? 0) };
    return result(refusal.code, advise`${refusal.message}: ${whyOf(id, entry, deps.nodes())}`, entry);
  }

  /** A target of 0 means any other node. */
  function withRelocationTarget(
    id: string,
    event: OperatorEvent,
    from: NodeId,
    unfit: RefusedTargets,
  ): OperatorEvent {
    if (event.type !== 'relocate' || event.target !== 0) return event;
    const ranks = services.ranks(id, { avoid: from, withGroup: true });
    // Even a node where the service recently failed is preferred to the node that it must leave.
    const others = ranks.filter(({ node }) => node !== from);
    return { ...event, target: best(others.filter(({ node }) => !unfit.has(node))) || best(others) };
  }

  /** Applies the event. A relocation also moves the services that must run together with this one. */
  function applyEvent(id: string, event: OperatorEvent): StepResult {
    if (event.type !== 'relocate') return services.apply(id, event);
    const companions = services.companions(id);
    const taken = services.apply(id, event);
    const why = `kept together with ${id}`;
    if (taken.refusal === undefined) for (const other of companions) services.apply(other, { ...event, why });
    return taken;
  }

  /** Combines the outcomes of a group once all are known. Relocation reunites a group that a failure has split. */
  function groupOutcome(id: string, { event, from, group }: Accepted): CommandResult | undefined {
    const own = outcome(id, event, from);
    if (own === undefined || group.length === 0) return own;
    const others = group.flatMap((other) => outcome(other, event, from) ?? []);
    if (others.length < group.length) return undefined;
    const all = [own, ...others];
    const failed = all.find(({ code }) => code !== 'SUCCESS');
    if (failed === undefined) return { ...own, message: `${own.message}, together with ${group.join(', ')}` };
    const isSplit = failed.code === 'RELO' && all.some(({ code }) => code === 'SUCCESS');
    const next = isSplit ? `. The rest of the group will migrate back to ${nameOf(from)} if possible` : '';
    return { ...failed, message: all.map(({ message }) => message).join('; ') + next, owner: own.owner };
  }

  /** Returns the outcome of the command, or undefined while it is in progress. */
  function outcome(id: string, event: OperatorEvent, ownerBefore: NodeId): CommandResult | undefined {
    const { type: verb } = event;
    const entry = services.entry(id);
    if (entry === undefined) return result('NOSERVICE', `there is no ${id} in cluster.xml`);
    if (verb === 'freeze') return result('SUCCESS', `${id} is frozen${freezeWarning(id, entry)}`, entry);
    if (verb === 'thaw') return result('SUCCESS', `${id} is thawed`, entry);
    if (needsCleanup(entry))
      return result('ABORT', advise`${id} ${inState(entry.state)}: ${whyOf(id, entry, deps.nodes())}`, entry);
    const slow = verb === 'enable' || verb === 'convalesce' ? undefined : canceledStop(entry);
    if (slow !== undefined) return leftRunning(id, event, entry, slow);
    switch (event.type) {
      case 'disable':
        return entry.state === 'disabled' ? result('SUCCESS', `${id} is disabled`, entry) : undefined;
      case 'stop':
        return entry.owner === 0 ? result('SUCCESS', `${id} is stopped`, entry) : undefined;
      case 'convalesce':
        return undefined;
      case 'migrate':
        return entry.state === 'started'
          ? migrated(id, event.target, entry, ownerBefore)
          : notStarted(id, entry);
      case 'enable':
      case 'restart':
      case 'relocate':
        return entry.state === 'started' ? started(id, verb, entry, ownerBefore) : notStarted(id, entry);
    }
  }

  function leftRunning(id: string, event: OperatorEvent, entry: ServiceEntry, why: string): CommandResult {
    const node = 'target' in event ? nameOf(event.target) : null;
    const isMove = event.type === 'migrate' || event.type === 'relocate';
    const force = picket(isMove ? 'relocate' : event.type, id, ...(node === null ? [] : [node]), '--force');
    const late =
      afterLateShutdown(id, entry, deps.clock.wall()) === 'disable'
        ? 'If it shuts down within an hour, it stays disabled'
        : 'If it shuts down later, Picket recovers it';
    const message = advise`${why}. ${late}. To power it off, which loses its unsaved data, run: ${force}`;
    return result(isMove ? 'RELO' : 'FAIL', message, entry);
  }

  function freezeWarning(id: string, { owner }: ServiceEntry): string {
    const { index } = services;
    const blocked = index.important.filter((one) => index.yielders(one.id).some((other) => other.id === id));
    if (owner === 0 || blocked.length === 0) return '';
    return `. Warning: it cannot yield until it is thawed, so ${blocked.map((one) => one.id).join(', ')} cannot fail over to ${nameOf(owner)}`;
  }

  function migrated(id: string, target: NodeId, entry: ServiceEntry, ownerBefore: NodeId): CommandResult {
    const where = nameOf(entry.owner);
    if (entry.owner === target) {
      const message = `${id} is now running on ${where}`;
      const pauseMs = ownerBefore === target ? undefined : migrationPause(entry);
      if (pauseMs === undefined) return result('SUCCESS', message, entry);
      return { ...result('SUCCESS', `${message} after a pause of ${durationText(pauseMs)}`, entry), pauseMs };
    }
    const code = entry.owner === ownerBefore ? 'RELO' : 'FAIL';
    return result(
      code,
      `${id} did not migrate to ${nameOf(target)} and is running on ${where}: ${entry.why}`,
      entry,
    );
  }

  /**
   * If the service is already migrating to `target`, the command shares the result of that migration. Returns a refusal
   * if it is migrating elsewhere or cannot migrate now, and undefined if a new migration may start.
   */
  function joinMigration(
    id: string,
    entry: ServiceEntry | undefined,
    target: NodeId,
  ): CommandResult | undefined {
    if (entry?.migration !== undefined && entry.state === 'migrating') {
      if (entry.migration.to === target) return result('SUCCESS', '', entry);
      const to = nameOf(entry.migration.to);
      return result('AGAIN', `${id} is migrating to ${to}; try again when the migration has finished`, entry);
    }
    const blocked = deps.coordinator.startsBlocked();
    if (blocked === undefined || entry?.state !== 'started') return undefined;
    return result('FENCE', `${id} cannot migrate now: ${blocked}`, entry);
  }

  function started(id: string, verb: string, entry: ServiceEntry, ownerBefore: NodeId): CommandResult {
    const where = nameOf(entry.owner);
    if (verb === 'relocate' && entry.owner === ownerBefore) {
      const last = entry.failedOn.at(-1);
      const why =
        last === undefined ? entry.why : `it failed on ${nameOf(last.node)}: ${failureReason(last)}`;
      return result('RELO', `${id} could not be moved and is running on ${where} again: ${why}`, entry);
    }
    return result('SUCCESS', `${id} is now running on ${where}`, entry);
  }

  function notStarted(id: string, entry: ServiceEntry): CommandResult | undefined {
    if (needsEnable(entry)) return result('FAIL', `${id} is ${entry.state}: ${entry.why}`, entry);
    if (entry.owner === 0 && entry.frozen)
      return result('FROZEN', `${id} is ${entry.state}: ${entry.why}`, entry);
    const blocked = services.unplaced(id);
    if (blocked === undefined || services.isPassing(id)) return undefined;
    const restricted = deps.coordinator.directives.startsBlocked();
    if (restricted !== undefined) return result('AGAIN', `${id} was not started: ${restricted}`, entry);
    const pending = deps.coordinator.startsBlocked() !== undefined;
    const last = entry.failedOn.at(-1);
    const why = pending || last === undefined ? blocked : `${failureReason(last)}; ${blocked}`;
    return result(pending ? 'FENCE' : 'FAIL', `${id} was not started: ${why}`, entry);
  }

  /**
   * Asks the owner to start the stopped resources of a running service, once the state machine has accepted the command.
   * The other resources are not touched, and a concurrent stop takes precedence.
   */
  async function convalesce(id: string): Promise<CommandResult> {
    const entry = services.entry(id);
    if (entry === undefined) return result('NOSERVICE', `there is no ${id} in cluster.xml`);
    const performed = await deps.coordinator.perform(entry.owner, id, 'convalesce');
    if (performed.kind === 'unknown')
      return result('AGAIN', `the result is unknown (${performed.reason}); see picket status`, entry);
    if (!performed.ok) return result('FAIL', `still down: ${performed.reason}`, entry);
    services.apply(id, { type: 'parts', node: entry.owner, partial: [] });
    return (await services.committed(id))
      ? result('SUCCESS', `all resources of ${id} are running on ${nameOf(entry.owner)}`, entry)
      : result('AGAIN', 'the view changed during the command; see picket status', entry);
  }

  /** Executes one command per instance of a service with instances="all", or only for the node that the command names. */
  async function runOnInstances(
    { node, ...rest }: ServiceCommand,
    instances: readonly ServiceConfig[],
    overruled: Overruled,
  ): Promise<CommandResult> {
    if (rest.verb === 'relocate' || rest.verb === 'migrate')
      return result('INVAL', `${rest.service} has an instance on every node and cannot be moved`);
    const picked = instances.filter(({ only }) => node === undefined || nameOf(only ?? 0) === node);
    if (picked.length === 0) return result('NODE', `${rest.service} has no instance on ${node}`);
    const results = await Promise.all(
      picked.map(async (instance) => {
        const result = await run({ ...rest, service: instance.id }, overruled);
        const isMember = deps.coordinator.view.members.some(({ id }) => id === instance.only);
        return { instance, result, good: isGood(result, isMember) };
      }),
    );
    const owners = results.flatMap(({ result }) => result.owner ?? []);
    const owner = owners.length === 0 ? null : owners.join(', ');
    const failed = results.filter(({ good }) => !good);
    const [first] = failed;
    if (first === undefined) {
      const running = results.every(({ result }) => result.code === 'RUN');
      const message = results.map(({ result }) => result.message).join('; ');
      return { code: running ? 'RUN' : 'SUCCESS', message, owner };
    }
    const count =
      failed.length === results.length ? '' : `${failed.length} of ${results.length} instances failed: `;
    const messages = failed.map(({ instance, result }) =>
      mentions(result.message, instance.id) ? result.message : `${instance.id}: ${result.message}`,
    );
    return { code: first.result.code, message: `${count}${messages.join('; ')}`, owner };
  }

  return {
    run,
    wait,
    refusal({ verb, service, node }) {
      const id = serviceId(service);
      const entry = services.entry(id);
      const target = targetOf(node);
      if (verb !== 'migrate' || target === undefined || entry?.state !== 'migrating') return undefined;
      const joined = joinMigration(id, entry, target);
      return joined?.code === 'SUCCESS' ? undefined : joined;
    },
    check() {
      for (const [end, poll] of [...waiters]) {
        const now = poll();
        if (now !== undefined) end(now);
      }
    },
    stop() {
      over.abort();
      for (const end of waiters.keys()) end(VIEW_CHANGED);
    },
  };
}

function toEvent({ verb, who = '', force = false }: ServiceCommand, target: NodeId): OperatorEvent {
  return verb === 'enable' || verb === 'relocate' || verb === 'migrate'
    ? { type: verb, target, who, graceful: !force }
    : { type: verb, who, graceful: !force };
}

/** Whether the result is acceptable. That includes an instance that is already running or whose node is offline. */
function isGood({ code }: CommandResult, isMember: boolean): boolean {
  return code === 'SUCCESS' || code === 'RUN' || (!isMember && ['FAIL', 'NODE', 'FENCE'].includes(code));
}
