/** Guards and named actions of the state machine in service-machine.ts. */
import { assign, setup } from 'xstate';
import { pausedUntil } from '#src/resources/flapping.ts';
import { fallsBack } from '#src/resources/migratable.ts';
import { afterLateShutdown } from './canceled-move.ts';
import type { MigrationOutcome, Order } from './service-events.ts';
import type { Context, MachineEvent, Patch } from './service-updates.ts';

interface Moment {
  readonly context: Context;
  readonly event: MachineEvent;
}

function ofOwner({ context, event }: Moment): boolean {
  return context.owner !== 0 && 'node' in event && event.node === context.owner;
}

function ofAnother({ context, event }: Moment): boolean {
  if (context.owner === 0 || !('node' in event)) return false;
  return event.node !== context.owner && event.node !== context.migration?.to;
}

/** Returns the state of the service on a node, from its report or a probe. */
function found({ event }: Moment): string {
  return 'state' in event ? event.state : '';
}

/** Whether the event proves that the owner no longer runs the service. */
function proven(moment: Moment): boolean {
  const { type } = moment.event;
  // During a migration either node may run the service, so only a stop on both is proof.
  if (moment.context.migration !== undefined && type !== 'stopped') return false;
  return ofOwner(moment) && (type === 'stopped' || type === 'owner-fenced' || found(moment) === 'stopped');
}

/** Whether the event comes from one of the two nodes of a live migration. */
function ofPair({ context, event }: Moment): boolean {
  if (context.migration === undefined || !('node' in event)) return false;
  return event.node === context.owner || event.node === context.migration.to;
}

function outcome(...outcomes: readonly MigrationOutcome[]): (moment: Moment) => boolean {
  return (moment) => {
    const { event, context } = moment;
    if (event.type !== 'migrated' || !ofOwner(moment) || event.to !== context.migration?.to) return false;
    return outcomes.includes(event.outcome);
  };
}

export const serviceSetup = setup({
  types: {
    // These only carry types. xstate never reads the values.
    context: {} as Context,
    events: {} as MachineEvent,
  },
  guards: {
    ofOwner,
    ranAway: (moment) =>
      ofOwner(moment) && moment.event.type === 'stop-failed' && moment.event.outside === true,
    proven,
    provenThenDisable: (moment) => proven(moment) && moment.context.after === 'disable',
    provenThenRestart: (moment) =>
      proven(moment) && moment.context.after === 'restart' && !moment.context.frozen,
    provenThenPause: (moment) => {
      const { context, event } = moment;
      const until = pausedUntil(context, context.owner, event.by.now);
      return proven(moment) && context.after === 'restart' && !context.frozen && until !== undefined;
    },
    provenThenRelocate: (moment) => proven(moment) && moment.context.after === 'relocate',
    mayStart: ({ context, event }) =>
      context.owner === 0 && !context.frozen && !context.held && 'node' in event && event.node > 0,
    ownedByOne: ({ context }) => context.owner !== 0 && context.migration === undefined,
    notFrozen: ({ context }) => context.owner !== 0 && !context.frozen,
    restartsInPlace: ({ context }) => context.owner !== 0 && context.after === 'restart' && !context.frozen,
    startsWithoutTarget: ({ context: { owner, after, target } }) =>
      owner !== 0 && (after === 'restart' || (after === 'relocate' && target === 0)),
    failsUnfrozen: (moment) => ofOwner(moment) && !moment.context.frozen,
    staysOff: (moment) =>
      ofOwner(moment) &&
      !moment.context.frozen &&
      'poweredOff' in moment.event &&
      afterLateShutdown(moment.event.by.service.id, moment.context, moment.event.by.now) !== 'recover',
    ownerRuns: (moment) => ofOwner(moment) && found(moment) === 'running',
    ownerRunsUnwanted: (moment) =>
      ofOwner(moment) &&
      found(moment) === 'running' &&
      moment.context.after === 'disable' &&
      !moment.context.frozen,
    ownerUnclear: (moment) => ofOwner(moment) && found(moment) === 'may-run',
    ownerUnclearFrozen: (moment) => ofOwner(moment) && found(moment) === 'may-run' && moment.context.frozen,
    ownerNotStopped: (moment) => ofOwner(moment) && found(moment) !== 'stopped',
    unownedRuns: (moment) => moment.context.owner === 0 && found(moment) === 'running',
    unownedRunsFrozen: (moment) =>
      moment.context.owner === 0 && found(moment) === 'running' && moment.context.frozen,
    unownedUnclear: (moment) => moment.context.owner === 0 && found(moment) === 'may-run',
    anotherRuns: (moment) => ofAnother(moment) && found(moment) === 'running',
    anotherUnclear: (moment) => ofAnother(moment) && found(moment) === 'may-run',
    graceful: ({ context }) => context.graceful === true,
    cancelsStop: (moment) => ofOwner(moment) && moment.context.graceful === true,
    cancelsStopOfPair: (moment) => ofOwner(moment) && ofPair(moment) && moment.context.graceful === true,
    unowned: ({ context }) => context.owner === 0,
    mayMigrate: ({ context, event }) =>
      event.type === 'migrate' && event.target > 0 && event.target !== context.owner && !context.frozen,
    ofPair,
    sourceStopped: (moment) => ofOwner(moment) && ofPair(moment) && found(moment) === 'stopped',
    moved: outcome('moved'),
    stayed: outcome('stayed', 'refused', 'interrupted'),
    stayedUnwanted: (moment) =>
      outcome('stayed')(moment) &&
      fallsBack(moment.event.by.service) &&
      moment.context.migration?.liveOnly !== true &&
      moment.context.migration?.canceled === undefined &&
      !moment.context.frozen &&
      // The return after a standby is not worth a restart, unless the current node is being drained too.
      (moment.context.home?.node !== moment.context.migration?.to || moment.context.evacuation !== undefined),
    gone: outcome('gone'),
    goneFrozen: (moment) => outcome('gone')(moment) && moment.context.frozen,
    unclear: outcome('unclear'),
    unclearFrozen: (moment) => outcome('unclear')(moment) && moment.context.frozen,
    twice: outcome('twice'),
    disableWasHeldBack: ({ context }) => context.after === 'disable',
    probeWasDeferred: ({ context }) => context.after === 'look',
    wantsAutostart: ({ event }) => event.by.service.autostart,
  },
  actions: {
    /** Changes the entry. */
    set: assign((_, patch: Patch) => patch),
    /** Does nothing here. The coordinator reads the commands from the result of a step and executes them. */
    order: (_, _order: Order) => {},
  },
});

type Action<Type, Input, Params> = { readonly type: Type; readonly params: (moment: Input) => Params };

/** Updates the entry with a function from service-updates.ts. */
export function set<E extends MachineEvent>(
  change: (entry: Context, event: E) => Patch,
): Action<'set', { context: Context; event: E }, Patch> {
  return { type: 'set', params: ({ context, event }) => change(context, event) };
}

/** Creates a command for the owner and any migration target, as they are after this step's changes. */
export function order(type: Order['type']): Action<'order', { context: Context }, Order> {
  return {
    type: 'order',
    params: ({ context: { owner, migration } }) =>
      migration === undefined ? { type, node: owner } : { type, node: owner, to: migration.to },
  };
}

/** Creates a command for the event's node, regardless of the owner. */
export function orderThere(type: Order['type']): Action<'order', { event: { node: number } }, Order> {
  return { type: 'order', params: ({ event }) => ({ type, node: event.node }) };
}
