/**
 * The changes that each event makes to a service's entry, apart from the state that service-machine.ts sets. Every
 * function takes the current entry and returns the fields that change.
 */
import type { Millis } from '#src/base/ports.ts';
import { by as byWhom } from '#src/conditions/format.ts';
import { anotherFailure } from '#src/resources/flapping.ts';
import { chooseRecovery } from '#src/resources/restart-history.ts';
import type { Cancellation, Failure, ServiceEntry } from '#src/resources/service-entry.ts';
import { afterLateShutdown } from './canceled-move.ts';
import { diskConflict, failureReason, unrefutedFailures } from './failed-starts.ts';
import type { ServiceEvent, StepContext } from './service-events.ts';
import { byGuest, byOperator, causeOf, isPoweredOff, pausedOn, withoutOwnId } from './service-record.ts';

/** The entry without its state, which the machine itself holds. */
export type Context = Omit<ServiceEntry, 'state'>;
export type Patch = Partial<Context>;
/** An event with the current time and configuration. */
export type MachineEvent = ServiceEvent & { readonly by: StepContext };
export type EventOf<T extends ServiceEvent['type']> = Extract<MachineEvent, { readonly type: T }>;

/** This many failures per node are enough to reach the longest retry delay. */
const FAILURES_KEPT = 5;

const WILL_START = '; to be started';
const PHRASES = {
  migrated: 'migrated from',
  failed: 'failed on',
  'start-failed': 'start failed on',
  'stop-failed': 'stop failed on',
} as const;

function because(kind: keyof typeof PHRASES, node: string, detail: string): Patch {
  const why = `${PHRASES[kind]} ${node}${detail}`;
  return { why, whyParts: { of: why, kind, node, detail } };
}

/** Records which operator gave a command, and when. A command that places or stops the service cancels its return. */
export function withOperator(entry: Context, event: ServiceEvent, now: Millis): Context {
  if (!('who' in event) || event.who === undefined) return entry;
  const request = { who: event.who, at: now };
  if (event.type === 'freeze') return { ...entry, frozenBy: entry.frozenBy ?? request };
  if (event.type === 'thaw' || event.type === 'convalesce') return entry;
  // The operator did not request a move that Picket makes to follow another service.
  if ('why' in event && event.why !== undefined) return entry;
  const home = event.type === 'restart' ? entry.home : undefined;
  return { ...entry, home, told: { ...request, verb: event.type } };
}

/** Keeps `cause` only if it describes the new reason. An unchanged reason without one gets none. */
export function withCause(before: Context, after: Context): Context {
  const of = after.stoppedFor ?? after.why;
  const plain = of === (before.stoppedFor ?? before.why) ? undefined : { of };
  return { ...after, cause: [after.cause, before.cause].find((cause) => cause?.of === of) ?? plain };
}

export function placed(entry: Context, event: EventOf<'start'>): Patch {
  const isTarget = entry.target === event.node;
  return {
    owner: event.node,
    // The target is kept until the service runs there, because the view may change first.
    target: isTarget ? event.node : 0,
    targetBy: isTarget ? entry.targetBy : undefined,
    after: undefined,
    choice: event.choice && {
      node: event.node,
      at: event.by.now,
      from: entry.lastOwner,
      ...causeOf(entry),
      ...event.choice,
    },
    why: event.why,
  };
}

/** The service leaves its node instead of running the pending action. Its `target` is kept. */
export function withdrawn(_: Context, event: EventOf<'withdraw'>): Patch {
  return { after: 'relocate', why: event.why };
}

/** A pending `disable` is kept. So is a target, because the owner may only be a node that is being probed. */
export function shuttingDown({ after, owner, target }: Context, { why }: EventOf<'shut-down'>): Patch {
  return after === 'disable' ? { why } : { after: 'relocate', target: target || owner, resumes: true, why };
}

export function running(entry: Context, event: EventOf<'started'>): Patch {
  return { ...worksOn(entry, event.node), why: `started on ${name(event, event.node)}` };
}

/** The service was moved deliberately, so failback does not move it back. */
export function followed(entry: Context, event: EventOf<'found-elsewhere'>): Patch {
  return {
    ...worksOn(entry, event.node),
    owner: event.node,
    lastOwner: entry.lastOwner,
    targetBy: 'operator',
    why: `found running on ${name(event, event.node)} (moved outside Picket)`,
  };
}

/** A service that must stop was found on another node. It is stopped there, and `after` is kept. */
export function pursued(entry: Context, event: EventOf<'found-elsewhere'>): Patch {
  const why = `found running on ${name(event, event.node)}; stopping it there`;
  return { owner: event.node, lastOwner: entry.lastOwner, why };
}

/** The service was found running on its node. A `disable` that a freeze defers stays in `after`. */
export function foundRunning(entry: Context, event: EventOf<'reported' | 'probed'>): Patch {
  const disableLater = entry.frozen && entry.after === 'disable';
  return {
    ...worksOn(entry, event.node),
    after: disableLater ? 'disable' : undefined,
    why: disableLater
      ? `found running on ${name(event, event.node)} although disabled; frozen: unmanaged until thawed`
      : `found running on ${name(event, event.node)}`,
  };
}

/** A frozen service may be running. The node stays the owner, and the stop or probe is deferred until the thaw. */
export function leftAlone(entry: Context, event: EventOf<'probed'>): Patch {
  const after = entry.after === 'disable' ? 'disable' : 'look';
  const why = `may be running on ${name(event, event.node)} (${event.reason}); frozen: unmanaged until thawed`;
  return { after, why };
}

export function partsReported(_: Context, { partial }: EventOf<'parts'>): Patch {
  return { partial: partial.length === 0 ? undefined : partial };
}

export function migrating(_: Context, event: EventOf<'migrate'>): Patch {
  const by = event.why === undefined ? 'operator' : 'picket';
  const why = event.why ?? 'requested by an operator';
  const { target: to, liveOnly } = event;
  return { migration: { to, by, since: event.by.now, why, ...(liveOnly && { liveOnly }) }, why };
}

/** The service is treated as placed by the operator, which prevents failback and the return after a standby. */
function kept({ owner }: Context, request: Cancellation): Patch {
  return { canceled: { ...request, node: owner }, targetBy: 'operator', home: undefined };
}

export function moveCanceled(entry: Context, { request }: EventOf<'cancel-move'>): Patch {
  return kept(entry, request);
}

/** Nothing else changes until the outcome is known, because the migration may still complete. */
export function migrationCanceled({ migration }: Context, { request }: EventOf<'cancel-move'>): Patch {
  return { migration: migration && { ...migration, canceled: migration.canceled ?? request } };
}

/** The service keeps running. If it was migrating, its location is determined again, and no relocation follows. */
export function stopCanceled(entry: Context, { by, dependent, reason }: EventOf<'stop-canceled'>): Patch {
  const service = dependent ?? by.service.id;
  const isFinal = entry.after === 'disable' || entry.after === 'stop';
  const shutdown = { service, reason, ...(isFinal && { isFinal }) };
  const canceled = { who: '', at: by.now, shutdown };
  const why = withoutOwnId(`stop canceled: ${reason}`, by.service.id);
  const migration = entry.migration && { ...entry.migration, canceled };
  return { ...kept(entry, canceled), migration, after: undefined, target: 0, why };
}

export function moved(entry: Context, event: EventOf<'migrated'>): Patch {
  return {
    ...worksOn(entry, event.to),
    owner: event.to,
    lastOwner: entry.owner,
    migration: undefined,
    notTo: undefined,
    ...(event.pause !== undefined && { arrival: { since: event.by.now, pause: event.pause } }),
    targetBy: entry.migration?.by,
    ...(entry.home?.node === event.to && {
      home: undefined,
      ...(entry.home.pinned && { targetBy: 'operator' }),
    }),
    ...because('migrated', name(event, entry.owner), ` (${entry.migration?.why})`),
  };
}

/** The service stays on its owner, and failback temporarily avoids the target of the failed migration. */
export function stayed(entry: Context, event: EventOf<'migrated'>): Patch {
  const canceled = entry.migration?.canceled;
  if (canceled !== undefined)
    return {
      ...kept(entry, { ...canceled, at: event.by.now }),
      migration: undefined,
      why: `migration to ${name(event, event.to)} canceled${byWhom(canceled.who)}`,
    };
  const text = `migration to ${name(event, event.to)} ${event.outcome === 'interrupted' ? 'aborted' : 'failed'}`;
  const notTo =
    event.outcome === 'interrupted'
      ? entry.notTo
      : withFailure(entry.notTo ?? [], event, event.to, event.reason);
  return {
    migration: undefined,
    notTo,
    clearedFailures: unrefutedFailures({ ...entry, failedOn: [], notTo }),
    why: `${text}: ${event.reason}`,
  };
}

/** `migrate="fallback"`: a service that could not migrate is stopped, and started on the target. */
export function fallenBack(entry: Context, event: EventOf<'migrated'>): Patch {
  const { why } = stayed(entry, event);
  return {
    migration: undefined,
    after: 'relocate',
    target: event.to,
    targetBy: entry.migration?.by,
    why: `${why}; relocating instead (migrate="fallback")`,
  };
}

/**
 * Neither node runs the service after a migration. It is recovered as after any failure, but not restarted in place.
 * That would require that only the owner ever ran it (S3), and it may have run on the target. The service therefore
 * goes through normal placement, which may choose the old node again.
 */
export function diedInMigration(entry: Context, event: EventOf<'migrated'>): Patch {
  const choice = chooseRecovery(event.by.service, entry.restarts, event.by.now);
  const isPlaced = choice.after === 'restart';
  return {
    migration: undefined,
    after: isPlaced ? 'next-node' : choice.after,
    target: 0,
    restarts: choice.restarts,
    why: `${died(event)}; ${isPlaced ? 'restarting' : choice.why}`,
  };
}

export function locationUnknown(entry: Context, event: EventOf<'migrated'>): Patch {
  const text = `may be running on ${name(event, event.node)} or ${name(event, event.to)}`;
  const why = `${text} after the migration (${event.reason})`;
  if (entry.frozen) return { why: `${why}; frozen: probed repeatedly, but unmanaged until thawed` };
  return { after: entry.after ?? 'relocate', why: `${why}; stopping it on both nodes` };
}

export function foundTwice(_: Context, event: EventOf<'migrated'>): Patch {
  return { after: undefined, why: twice([name(event, event.node), name(event, event.to)]) };
}

/** One node of the migration no longer runs the service, so the remaining node becomes the owner. */
export function oneLeft(entry: Context, event: EventOf<'owner-fenced' | 'reported'>): Patch {
  const { owner, migration } = entry;
  const left = event.node === owner ? (migration?.to ?? owner) : owner;
  const way = `from ${name(event, owner)} to ${name(event, migration?.to ?? 0)}`;
  const proof = event.type === 'reported' ? 'node rebooted' : event.why;
  const why = `no longer running on ${name(event, event.node)} (${proof}) after the migration ${way}; probing ${name(event, left)}`;
  return { owner: left, lastOwner: event.node, migration: undefined, why };
}

export function startFailed(entry: Context, event: EventOf<'start-failed' | 'resource-failed'>): Patch {
  // A failure for another reason does not show that the disk has been released.
  const isInUse = event.diskInUse ?? diskConflict(entry)?.node === event.node;
  const flags = { atStart: true, ...(isInUse && { diskInUse: true as const }) } as const;
  return {
    after: 'next-node',
    target: 0,
    targetBy: undefined,
    failedOn: withFailure(entry.failedOn, event, event.node, event.reason, flags),
    ...because('start-failed', name(event, event.node), `: ${event.reason}; cleaning up`),
  };
}

export function recovering(entry: Context, event: EventOf<'resource-failed'>): Patch {
  if (event.diskInUse) return startFailed(entry, event);
  // Restarts in place would keep the drain waiting, or let it complete between two failures.
  if (entry.evacuation !== undefined && entry.evacuation.from !== event.node)
    return startFailed(entry, event);
  const { service, now } = event.by;
  const flapping = anotherFailure(entry, { node: event.node, now, why: event.reason });
  const choice = chooseRecovery(service, entry.restarts, now, flapping);
  const { after, restarts } = choice;
  // After a stable run here, the failures on other nodes are old, so those nodes may be retried.
  const elsewhere = flapping.count === 1 ? worthATry(entry.failedOn, event.node) : entry.failedOn;
  const mayReturn = choice.mayReturn === true ? ({ worthATry: true } as const) : {};
  const failed = withFailure(elsewhere, event, event.node, event.reason, mayReturn);
  return {
    after,
    target: 0,
    restarts,
    failedOn: after === 'relocate' ? failed : entry.failedOn,
    unsteady: after === 'disable' ? undefined : flapping,
    ...because('failed', name(event, event.node), `: ${event.reason}; ${choice.why}`),
  };
}

/** The shutdown is not treated as a failure. The stop releases the guest's disks. */
export function poweredOff(entry: Context, event: EventOf<'resource-failed'>): Patch {
  if (afterLateShutdown(event.by.service.id, entry, event.by.now) === 'disable')
    return { ...disabled(), after: 'disable' };
  const why = 'the guest was shut down from inside (on_shutdown="stay")';
  return { ...disabled(), ...byGuest(event.by.now), after: 'disable', why };
}

/** The service restarts in place after a delay, or elsewhere if its node is not eligible. `targetBy` is kept. */
export function pausing(entry: Context): Patch {
  return { owner: 0, lastOwner: entry.owner, after: undefined, held: false, target: entry.owner };
}

/** Removes the retry delay of all nodes except `but`, because conditions may have changed. They stay a last resort. */
function worthATry(failures: readonly Failure[], but: number): readonly Failure[] {
  return failures.map((failure) => (failure.node === but ? failure : { ...failure, worthATry: true }));
}

export function retried({ failedOn, notTo }: Context, { target }: EventOf<'retry'>): Patch {
  const retry = (failure: Failure): Failure =>
    target === 0 || failure.node === target ? { ...failure, worthATry: true } : failure;
  return { failedOn: failedOn.map(retry), notTo: notTo?.map(retry), canceled: undefined };
}

export function evacuating(_: Context, { evacuation }: EventOf<'evacuation'>): Patch {
  return { evacuation };
}

export function homed(_: Context, { home }: EventOf<'home'>): Patch {
  return { home };
}

export function forcedOff(_: Context, event: EventOf<'forced-off'>): Patch {
  return { forcedOff: event.forcedOff };
}

export function stopFailed(_: Context, event: EventOf<'stop-failed'>): Patch {
  return because('stop-failed', name(event, event.node), `: ${event.reason}`);
}

/** The service is proven not to run anywhere, which completes the action in `after`. */
export function released(
  entry: Context,
  event: EventOf<'stopped' | 'owner-fenced' | 'reported' | 'probed' | 'migrated'>,
): Patch {
  // A stop follows a failure on the owner. Every other event means that the owner itself is gone or has restarted.
  const failedOn = event.type === 'stopped' ? entry.failedOn : worthATry(entry.failedOn, entry.owner);
  const [detail, consequence] = whatFollows(entry, event);
  const summary = `${proof(event)}${detail}`;
  const why = `${summary}${consequence}`;
  const kind = event.type === 'stopped' ? 'stopped' : 'found-stopped';
  return {
    owner: 0,
    lastOwner: entry.owner,
    after: undefined,
    failedOn,
    held: entry.after === 'stop',
    stoppedFor: event.type === 'stopped' ? entry.why : undefined,
    cause: { of: why, summary },
    why,
    whyParts: {
      of: why,
      ...(event.type !== 'owner-fenced' && { kind }),
      ...(consequence === WILL_START && { beforeStart: summary }),
    },
  };
}

/** `why` is kept because it explains the restart. */
export function restartingInPlace(entry: Context): Patch {
  return { after: undefined, target: 0, lastOwner: entry.owner };
}

/** A node reports that it may be running a service that has no owner in the ledger. */
export function foundUnclear(_: Context, event: EventOf<'reported'>): Patch {
  const { reason = '' } = event;
  const why = `may be running on ${name(event, event.node)}${reason === '' ? '' : ` (${reason})`}; probing`;
  return { owner: event.node, after: undefined, held: false, why };
}

export function foundRunningUnowned(entry: Context, event: EventOf<'reported'>): Patch {
  return { ...foundRunning(entry, event), owner: event.node, held: false };
}

/** A disabled service is or may be running on a node. `after` preserves the operator's directive. */
export function foundThoughDisabled(_: Context, event: EventOf<'reported'>): Patch {
  const found = event.state === 'running' ? 'found running' : 'may be running';
  return {
    owner: event.node,
    after: 'disable',
    why: `${found} on ${name(event, event.node)} although disabled`,
  };
}

export function stillUnclear(entry: Context, event: EventOf<'probed'>): Patch {
  return {
    after: entry.after ?? 'relocate',
    why: `may be running on ${name(event, event.node)} (${event.reason}); stopping it there first`,
  };
}

export function conflicting(entry: Context, event: EventOf<'conflict'>): Patch {
  const owner = event.nodes.includes(entry.owner) ? entry.owner : (event.nodes[0] ?? entry.owner);
  const why = twice(event.nodes.map((node) => name(event, node)));
  const paused = pausedOn(entry).map((node) => pauseNote(name(event, node)));
  return { owner, after: undefined, why: why + paused.join('') };
}

export function foreignRunning(entry: Context, event: EventOf<'reported' | 'probed'>): Patch {
  return { after: undefined, why: twice([name(event, entry.owner), name(event, event.node)]) };
}

export function copyPaused(entry: Context, event: EventOf<'copy-paused'>): Patch {
  const [kept, paused] = [name(event, event.kept), name(event, event.node)];
  return {
    paused: { since: entry.since, nodes: [...pausedOn(entry), event.node] },
    why: twice([kept, paused]) + pauseNote(paused),
  };
}

function pauseNote(node: string): string {
  return `; Picket paused the copy on ${node}`;
}

export function enabled(entry: Context, event: EventOf<'enable' | 'restart' | 'relocate'>): Patch {
  const target = 'target' in event ? event.target : 0;
  const byPicket = event.type === 'relocate' && event.why !== undefined;
  const targetBy = target === 0 ? undefined : byPicket ? ('picket' as const) : ('operator' as const);
  return {
    target,
    targetBy,
    held: false,
    restarts: [],
    // An operator who names a node overrides a disk conflict.
    failedOn: event.type === 'enable' && target !== 0 ? [] : lastingFailures(entry),
    clearedFailures: unrefutedFailures(entry),
    unsteady: undefined,
    stoppedFor: undefined,
    ...(isPoweredOff(entry) && { told: undefined }),
    ...(byPicket ? { why: event.why } : byOperator(event.type)),
  };
}

/** Sets the action after a current or new stop from the operator's command. `disable` takes precedence over `stop`. */
export function stopFor(entry: Context, event: EventOf<'disable' | 'stop' | 'restart' | 'relocate'>): Patch {
  const move = event.type === 'restart' || event.type === 'relocate';
  const after = entry.after === 'disable' && !move ? 'disable' : event.type;
  return { ...(move ? enabled(entry, event) : { target: 0, ...byOperator(event.type) }), after };
}

/** The members or an operator have confirmed that the service no longer runs anywhere. */
export function cleanedUp(entry: Context): Patch {
  return {
    owner: 0,
    lastOwner: entry.owner === 0 ? entry.lastOwner : entry.owner,
    after: undefined,
    target: 0,
    why: `requested by an operator (was: ${entry.why})`,
  };
}

export function disabled(): Patch {
  return { held: false, target: 0, after: undefined, unsteady: undefined, ...byOperator('disable') };
}

export function heldBack(): Patch {
  return { held: true, target: 0, unsteady: undefined, ...byOperator('stop') };
}

/** A disk conflict outlasts other failures, but its node is retried immediately. */
function lastingFailures(entry: Context): readonly Failure[] {
  const conflict = diskConflict(entry);
  return conflict === undefined ? [] : [{ ...conflict, worthATry: true }];
}

export function triedAgain(entry: Context, event: EventOf<'changed'>): Patch {
  const { held, why, unsteady: flapping } = entry;
  const series = flapping === undefined ? {} : { unsteady: { ...flapping, next: event.by.now } };
  const failures = { failedOn: lastingFailures(entry), clearedFailures: unrefutedFailures(entry) };
  return { held: false, ...failures, ...series, why: held ? event.why : why };
}

export function frozen(): Patch {
  return { frozen: true };
}

export function thawed(entry: Context): Patch {
  const after = entry.after === 'look' ? undefined : entry.after;
  return { frozen: false, after, ...(entry.frozen && byOperator('thaw')) };
}

function worksOn(entry: Context, node: number): Patch {
  const { evacuation } = entry;
  return {
    after: undefined,
    target: 0,
    failedOn: entry.failedOn.filter((failure) => failure.node !== node && failure.diskInUse !== true),
    clearedFailures: entry.clearedFailures?.filter(
      (failure) => failure.node !== node && failure.diskInUse !== true,
    ),
    // The drain ends the evacuation. A service that runs on another node no longer needs to move back.
    evacuation: evacuation === undefined || evacuation.from === node ? evacuation : { from: evacuation.from },
  };
}

function withFailure(
  failures: readonly Failure[],
  event: MachineEvent,
  node: number,
  why: string,
  flags: Pick<Failure, 'atStart' | 'worthATry' | 'diskInUse'> = {},
): readonly Failure[] {
  const there = failures.filter((failure) => failure.node === node);
  const elsewhere = failures.filter((failure) => failure.node !== node);
  const failure = { node, at: event.by.now, why, ...flags };
  return [...elsewhere, ...there.slice(1 - FAILURES_KEPT), failure];
}

function proof(event: EventOf<'stopped' | 'owner-fenced' | 'reported' | 'probed' | 'migrated'>): string {
  switch (event.type) {
    case 'stopped':
      return `stopped on ${name(event, event.node)}`;
    case 'owner-fenced':
      return event.why;
    case 'migrated':
      return died(event);
    case 'reported':
    case 'probed':
      return `found stopped on ${name(event, event.node)}`;
  }
}

function died(event: EventOf<'migrated'>): string {
  const text = `found stopped on both ${name(event, event.node)} and ${name(event, event.to)} after the migration`;
  return event.reason === '' ? text : `${text} (${event.reason})`;
}

function whatFollows(entry: Context, event: MachineEvent): readonly [detail: string, consequence: string] {
  if (entry.after === 'disable') return [isPoweredOff(entry) ? ' after a shutdown from inside' : '', ''];
  if (entry.after === 'stop') return [' by an operator', ''];
  if (entry.frozen) {
    if (event.by.maintenance === true) return ['', '; maintenance: stays stopped until maintenance ends'];
    return ['', `; frozen: stays stopped until thawed (picket thaw ${event.by.service.id})`];
  }
  const last = entry.failedOn.at(-1);
  return [last?.node === entry.owner ? ` (failed: ${failureReason(last)})` : '', WILL_START];
}

function twice(names: readonly string[]): string {
  return `running on ${names.length === 2 ? 'both ' : ''}${names.join(' and ')}`;
}

function name(event: MachineEvent, node: number): string {
  return event.by.nodeName?.(node) ?? `node ${node}`;
}
