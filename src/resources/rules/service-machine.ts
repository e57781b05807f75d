/**
 * The state machine of one service, and the commands that it sends to nodes. The coordinator runs it on ledger entries.
 * The entry is the machine's snapshot, so the next coordinator can continue from the same point.
 *
 * The owner is only cleared on proof: the stop succeeded, the service was found or reported stopped, the node was
 * fenced, or an operator disabled the failed service. The coordinator must verify that no other node runs the service.
 */
import { getInitialSnapshot, transition } from 'xstate';
import type { Millis } from '#src/base/ports.ts';
import type { ServiceEntry, ServiceState } from '#src/resources/service-entry.ts';
import { refusal } from './accepted-commands.ts';
import type { Order, ServiceEvent, StepContext, StepResult } from './service-events.ts';
import { order, orderThere, serviceSetup, set } from './service-guards.ts';
import { contradiction, establishedState, UNTOUCHED } from './service-record.ts';
import * as update from './service-updates.ts';
import { type Context, withCause, withOperator } from './service-updates.ts';

/** The service is proven stopped on its owner. `after` determines the next state. */
const released = [
  { guard: 'provenThenDisable', target: 'disabled', actions: [set(update.released)] },
  { guard: 'proven', target: 'stopped', actions: [set(update.released)] },
] as const;

/** An operator must intervene. `error` is not cleared by a fence, which would not stop a copy outside the cluster. */
const stopFailed = [
  { guard: 'ranAway', target: 'error', actions: [set(update.stopFailed)] },
  { guard: 'ofOwner', target: 'failed', actions: [set(update.stopFailed)] },
] as const;

/** Like `released`, but the owner may also restart the service in place, immediately or after a delay. */
const stopDone = [
  { guard: 'provenThenPause', target: 'recovering', actions: [set(update.pausing)] },
  {
    guard: 'provenThenRestart',
    target: 'starting',
    actions: [set(update.restartingInPlace), order('start')],
  },
  ...released,
] as const;

/** A report in a new view means that the stop command may have been lost, so it is sent again. */
const reportedWhileStopping = [
  ...stopDone,
  { guard: 'ownerNotStopped', actions: [set(() => ({})), order('stop')] },
] as const;

/** A node's report reveals an owner that the ledger does not record. */
const foundOutside = [
  { guard: 'unownedRuns', target: 'started', actions: [set(update.foundRunningUnowned)] },
  { guard: 'unownedUnclear', target: 'checking', actions: [set(update.foundUnclear), order('probe')] },
] as const;

/** The owner is busy or has not finished its own probe. Its answer depends on `from` (see order-performer.ts). */
const recheck = (from: 'starting' | 'started') =>
  ({
    guard: 'ownerUnclear',
    target: 'checking',
    actions: [
      set(({ after }, { by }) => (after === undefined ? { checked: { since: by.now, from } } : {})),
      order('probe'),
    ],
  }) as const;

/** One node of the migration no longer runs anything, so the requested stop continues on the other. */
const oneIsLeft = { guard: 'ofPair', actions: [set(update.oneLeft), order('stop')] } as const;

const stopNow = { target: 'stopping', actions: [set(update.stopFor), order('stop')] } as const;

const makeWay = {
  guard: 'notFrozen',
  target: 'stopping',
  actions: [set(update.withdrawn), order('stop')],
} as const;

/** The stop is already in progress, so only the restart in place is canceled. */
const makeWayAfterwards = { guard: 'restartsInPlace', actions: [set(update.withdrawn)] } as const;

const shutDown = { target: 'stopping', actions: [set(update.shuttingDown), order('stop')] } as const;
const shutDownAfterwards = { guard: 'startsWithoutTarget', actions: [set(update.shuttingDown)] } as const;

/** `isGraceful` updates the entry, so the event only has to be accepted. */
const force = { guard: 'graceful', actions: [set(() => ({}))] } as const;

/** Events of a service without an owner, which waits for a node or for an operator. */
const waiting = {
  start: { guard: 'mayStart', target: 'starting', actions: [set(update.placed), order('start')] },
  changed: { guard: 'unowned', actions: [set(update.triedAgain)] },
} as const;

export const serviceMachine = serviceSetup.createMachine({
  id: 'service',
  initial: 'uninitialized',
  context: { ...UNTOUCHED, since: 0, why: '' },
  on: {
    conflict: { target: '.error', actions: [set(update.conflicting)] },
    evacuation: { actions: [set(update.evacuating)] },
    home: { actions: [set(update.homed)] },
    'forced-off': { actions: [set(update.forcedOff)] },
    force,
    'shut-down': force,
    retry: { actions: [set(update.retried)] },
    freeze: { actions: [set(update.frozen)] },
    thaw: { actions: [set(update.thawed)] },
    reported: [
      { guard: 'anotherRuns', target: '.error', actions: [set(update.foreignRunning)] },
      { guard: 'anotherUnclear', actions: [set(() => ({})), orderThere('probe')] },
    ],
    probed: [
      { guard: 'anotherRuns', target: '.error', actions: [set(update.foreignRunning)] },
      { guard: 'anotherUnclear', actions: [set(() => ({})), orderThere('stop')] },
    ],
  },
  states: {
    uninitialized: {
      on: {
        changed: [
          { guard: 'wantsAutostart', target: 'stopped' },
          { target: 'disabled', actions: [set(() => ({ why: 'autostart is off' }))] },
        ],
        reported: [...foundOutside],
        enable: { target: 'stopped', actions: [set(update.enabled)] },
        disable: { target: 'disabled', actions: [set(update.disabled)] },
      },
    },
    stopped: {
      on: {
        ...waiting,
        reported: [...foundOutside],
        enable: { actions: [set(update.enabled)] },
        restart: { actions: [set(update.enabled)] },
        relocate: { actions: [set(update.enabled)] },
        stop: { actions: [set(update.heldBack)] },
        disable: { target: 'disabled', actions: [set(update.disabled)] },
      },
    },
    disabled: {
      on: {
        reported: [
          {
            guard: 'unownedRunsFrozen',
            target: 'started',
            actions: [set(update.foundThoughDisabled), set(update.foundRunning)],
          },
          {
            guard: 'unownedRuns',
            target: 'stopping',
            actions: [set(update.foundThoughDisabled), order('stop')],
          },
          {
            guard: 'unownedUnclear',
            target: 'checking',
            actions: [set(update.foundThoughDisabled), order('probe')],
          },
        ],
        enable: { target: 'stopped', actions: [set(update.enabled)] },
        disable: { actions: [set(() => ({}))] },
        stop: { actions: [set(() => ({}))] },
      },
    },
    starting: {
      on: {
        started: { guard: 'ofOwner', target: 'started', actions: [set(update.running)] },
        'found-elsewhere': { target: 'started', actions: [set(update.followed)] },
        'start-failed': {
          guard: 'ofOwner',
          target: 'stopping',
          actions: [set(update.startFailed), order('stop')],
        },
        'resource-failed': {
          guard: 'failsUnfrozen',
          target: 'recovering',
          actions: [set(update.recovering), order('stop')],
        },
        'owner-fenced': [...released],
        reported: [
          ...released,
          { guard: 'ownerRuns', target: 'started', actions: [set(update.foundRunning)] },
          recheck('starting'),
        ],
        withdraw: makeWay,
        'shut-down': shutDown,
        stop: stopNow,
        disable: stopNow,
      },
    },
    started: {
      on: {
        'resource-failed': [
          { guard: 'staysOff', target: 'stopping', actions: [set(update.poweredOff), order('stop')] },
          { guard: 'failsUnfrozen', target: 'recovering', actions: [set(update.recovering), order('stop')] },
        ],
        parts: { guard: 'ofOwner', actions: [set(update.partsReported)] },
        'owner-fenced': [...released],
        reported: [...released, recheck('started')],
        withdraw: makeWay,
        'shut-down': shutDown,
        stop: stopNow,
        disable: stopNow,
        restart: stopNow,
        relocate: stopNow,
        'cancel-move': { actions: [set(update.moveCanceled)] },
        // A configuration change stops a guest while its service stays started.
        'stop-canceled': { guard: 'ofOwner', actions: [set(update.stopCanceled)] },
        migrate: {
          guard: 'mayMigrate',
          target: 'migrating',
          actions: [set(update.migrating), order('migrate')],
        },
        thaw: [
          { guard: 'disableWasHeldBack', target: 'stopping', actions: [set(update.thawed), order('stop')] },
          { guard: 'probeWasDeferred', target: 'checking', actions: [set(update.thawed), order('probe')] },
          { actions: [set(update.thawed)] },
        ],
      },
    },
    /** Either the owner or the target may be running the service. Only probing both nodes shows which one is. */
    migrating: {
      on: {
        'cancel-move': { actions: [set(update.migrationCanceled)] },
        migrated: [
          { guard: 'moved', target: 'started', actions: [set(update.moved)] },
          {
            guard: 'stayedUnwanted',
            target: 'stopping',
            actions: [set(update.fallenBack), order('stop')],
          },
          { guard: 'stayed', target: 'started', actions: [set(update.stayed)] },
          { guard: 'goneFrozen', target: 'stopped', actions: [set(update.released)] },
          { guard: 'gone', target: 'recovering', actions: [set(update.diedInMigration), order('stop')] },
          { guard: 'unclearFrozen', actions: [set(update.locationUnknown), order('judge')] },
          { guard: 'unclear', target: 'stopping', actions: [set(update.locationUnknown), order('stop')] },
          { guard: 'twice', target: 'error', actions: [set(update.foundTwice)] },
        ],
        'owner-fenced': {
          guard: 'ofPair',
          target: 'checking',
          actions: [set(update.oneLeft), order('probe')],
        },
        // The source reports `stopped` only after a reboot, and the service cannot migrate back to it. The same report
        // from the target proves nothing, because the service may still arrive.
        reported: {
          guard: 'sourceStopped',
          target: 'checking',
          actions: [set(update.oneLeft), order('probe')],
        },
        withdraw: makeWay,
        'shut-down': shutDown,
        stop: stopNow,
        disable: stopNow,
        relocate: stopNow,
      },
    },
    checking: {
      on: {
        probed: [
          ...released,
          { guard: 'ownerRunsUnwanted', target: 'stopping', actions: [set(() => ({})), order('stop')] },
          { guard: 'ownerRuns', target: 'started', actions: [set(update.foundRunning)] },
          { guard: 'ownerUnclearFrozen', target: 'started', actions: [set(update.leftAlone)] },
          { guard: 'ownerUnclear', target: 'stopping', actions: [set(update.stillUnclear), order('stop')] },
        ],
        reported: [
          ...released,
          { guard: 'ownerRunsUnwanted', target: 'stopping', actions: [set(() => ({})), order('stop')] },
          { guard: 'ownerRuns', target: 'started', actions: [set(update.foundRunning)] },
          { guard: 'ownerUnclear', actions: [set(() => ({})), order('probe')] },
        ],
        'owner-fenced': [...released],
        'shut-down': shutDown,
        stop: stopNow,
        disable: stopNow,
      },
    },
    stopping: {
      on: {
        stopped: [...stopDone],
        'stop-failed': [...stopFailed],
        'stop-canceled': [
          {
            guard: 'cancelsStopOfPair',
            target: 'migrating',
            actions: [set(update.stopCanceled), order('judge')],
          },
          { guard: 'cancelsStop', target: 'started', actions: [set(update.stopCanceled)] },
          // The stop was forced after the node had given up.
          { guard: 'ofOwner', actions: [set(() => ({})), order('stop')] },
        ],
        'found-elsewhere': { guard: 'ownedByOne', actions: [set(update.pursued), order('stop')] },
        'owner-fenced': [oneIsLeft, ...released],
        reported: [...reportedWhileStopping],
        withdraw: makeWayAfterwards,
        'shut-down': shutDownAfterwards,
        // The stop is in progress, so only the action after it changes.
        stop: { actions: [set(update.stopFor)] },
        disable: { actions: [set(update.stopFor)] },
      },
    },
    /** With an owner, the stop is in progress. Without one, the service is waiting for a node. */
    recovering: {
      on: {
        ...waiting,
        stopped: [{ guard: 'provenThenRelocate', actions: [set(update.released)] }, ...stopDone],
        'stop-canceled': { guard: 'ofOwner', actions: [set(() => ({})), order('stop')] },
        'stop-failed': [...stopFailed],
        'found-elsewhere': { guard: 'ownedByOne', target: 'started', actions: [set(update.followed)] },
        'owner-fenced': [...released],
        reported: [...reportedWhileStopping, ...foundOutside],
        withdraw: makeWayAfterwards,
        'shut-down': shutDownAfterwards,
        enable: { target: 'stopped', actions: [set(update.enabled)] },
        restart: { target: 'stopped', actions: [set(update.enabled)] },
        relocate: { target: 'stopped', actions: [set(update.enabled)] },
        stop: [
          { guard: 'unowned', target: 'stopped', actions: [set(update.heldBack)] },
          { target: 'stopping', actions: [set(update.stopFor)] },
        ],
        disable: [
          { guard: 'unowned', target: 'disabled', actions: [set(update.disabled)] },
          { target: 'stopping', actions: [set(update.stopFor)] },
        ],
      },
    },
    /** A stop failed. `after` keeps the pending action until the owner has been fenced or has rebooted. */
    failed: {
      on: {
        'owner-fenced': [{ ...oneIsLeft, target: 'stopping' }, ...released],
        'owner-booted': { guard: 'ofOwner', target: 'stopping', actions: [order('stop')] },
        disable: { target: 'disabled', actions: [set(update.cleanedUp)] },
      },
    },
    error: {
      on: {
        disable: { target: 'disabled', actions: [set(update.cleanedUp)] },
        'copy-paused': { actions: [set(update.copyPaused)] },
        reported: {},
        probed: {},
      },
    },
  },
});

/** `transition` creates an actor for each call and never reads its initial snapshot, so all calls share one. */
const first = getInitialSnapshot(serviceMachine);
const sharedMachine: typeof serviceMachine = Object.create(serviceMachine, {
  getInitialSnapshot: { value: () => first },
});

/**
 * Applies one event. Returns the new entry, and the commands to execute once that entry is active. An event that does
 * not apply in this state (a stale response or a refused command) changes nothing. An inconsistent entry first moves to
 * `error`. Never throws.
 */
export function step(entry: ServiceEntry, event: ServiceEvent, by: StepContext): StepResult {
  const wrong = contradiction(entry);
  const sound: ServiceEntry =
    wrong === undefined ? entry : { ...entry, state: 'error', after: undefined, since: by.now, why: wrong };
  const refused = refusal(by.service.id, sound, event);
  if (refused !== undefined) {
    return { entry: sound, orders: [], accepted: false, refusal: refused };
  }
  // A newer version wrote this entry, so only an operator's `disable` may overwrite it.
  if (entry.foreignState !== undefined && event.type !== 'disable')
    return { entry, orders: [], accepted: false, refusal: undefined };
  const { state, foreignState: _read, ...context } = sound;
  const before = serviceMachine.resolveState({ value: state, context });
  const [after, actions] = transition(sharedMachine, before, { ...event, by });
  if (after === before) return { entry: sound, orders: [], accepted: false, refusal: undefined };
  const next: ServiceState = after.value;
  return {
    entry: asEntry(
      next,
      {
        ...withOperator(withCause(context, after.context), event, by.now),
        ...(isOutage(sound, event, next) && { cause: { of: after.context.why, isOutage: true } }),
        graceful: isGraceful(sound, event, next) || undefined,
      },
      next === state ? sound.since : by.now,
    ),
    orders: actions.filter((action) => action.type === 'order').map((action) => action.params as Order),
    accepted: true,
    refusal: undefined,
  };
}

/** Whether a fault interrupts the service without a recovery: a failed check of its node, or a migration that ends badly. */
function isOutage({ state, owner }: ServiceEntry, event: ServiceEvent, next: ServiceState): boolean {
  if (event.type === 'relocate') return event.isOutage === true;
  if (state !== 'migrating' || !('node' in event)) return false;
  return event.type === 'migrated' ? next === 'stopping' : next === 'checking' && event.node === owner;
}

/** Only the stop of a running service can be canceled. Once a stop is forced, it stays so. */
function isGraceful(before: ServiceEntry, event: ServiceEvent, next: ServiceState): boolean {
  if (next !== 'stopping' && next !== 'migrating') return false;
  switch (event.type) {
    case 'stop':
    case 'disable':
    case 'restart':
    case 'relocate':
    case 'migrate':
    case 'withdraw': {
      const runs = before.state === 'migrating' || establishedState(before) === 'started';
      return event.graceful === true && (runs || before.graceful === true);
    }
    case 'migrated':
      return event.outcome === 'stayed' && before.graceful === true;
    case 'force':
    case 'shut-down':
    case 'owner-fenced':
    case 'found-elsewhere':
      return false;
    default:
      return next === before.state && before.graceful === true;
  }
}

/** Builds the entry with a fixed field order, so that equal entries serialize identically. */
function asEntry(state: ServiceState, context: Context, since: Millis): ServiceEntry {
  const { owner, migration, lastOwner, after, target, targetBy, held } = context;
  const { frozen, restarts, failedOn, notTo, unsteady, partial, why } = context;
  const onTheWay = state === 'migrating' || state === 'stopping' || state === 'failed';
  const way = onTheWay && migration !== undefined ? { migration } : {};
  const placement = targetBy === undefined ? { target } : { target, targetBy };
  const runs = state === 'started' || state === 'checking';
  const stays = runs || state === 'migrating';
  const failures = stays && notTo !== undefined ? { failedOn, notTo } : { failedOn };
  const parts = runs && partial !== undefined ? { partial } : {};
  const series = unsteady === undefined ? {} : { unsteady };
  const {
    paused,
    checked,
    arrival,
    choice,
    stoppedFor,
    cause,
    whyParts,
    frozenBy,
    told,
    forcedOff,
    graceful,
    canceled,
    evacuation,
    home,
    resumes,
    clearedFailures = [],
  } = context;
  const origin = {
    ...(paused !== undefined && state === 'error' && { paused }),
    ...(checked !== undefined && state === 'checking' && { checked }),
    ...(arrival?.since === since && { arrival }),
    ...(choice !== undefined && choice.node === owner && { choice }),
    ...(stoppedFor !== undefined && owner === 0 && { stoppedFor }),
    ...(cause !== undefined &&
      (owner === 0 || after !== undefined || (cause.isOutage && state === 'checking')) && { cause }),
    ...(whyParts?.of === why && { whyParts }),
    ...(frozenBy !== undefined && frozen && { frozenBy }),
    ...(told !== undefined && { told }),
    ...(forcedOff !== undefined && { forcedOff }),
    ...(graceful && { graceful }),
    ...(runs && canceled?.node === owner && { canceled }),
    ...(evacuation !== undefined && { evacuation }),
    ...(home !== undefined && state !== 'disabled' && !held && { home }),
    ...(resumes !== undefined && target !== 0 && !runs && { resumes }),
    ...(clearedFailures.length > 0 && { clearedFailures }),
  };
  const where = { state, owner, ...way, lastOwner, after, ...placement };
  return { ...where, held, frozen, restarts, ...failures, ...series, ...parts, ...origin, since, why };
}
