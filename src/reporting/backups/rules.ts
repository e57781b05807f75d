/** How updates change the backup records. An update may be applied twice, because its confirmation can be lost. */
import type { Millis } from '#src/base/ports.ts';
import type { BackupRun, BackupUpdate, Period } from '#src/cluster/base/backup-update.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import {
  type Backups,
  type GuestBackups,
  isSnapshot,
  type Schedule,
  type ScheduledGuest,
} from './records.ts';

type Update<Kind extends BackupUpdate['kind']> = Extract<BackupUpdate, { readonly kind: Kind }>;

/** The service of each guest in cluster.xml. */
export type Services = ReadonlyMap<string, string>;

/** The backup of a guest, or without `guest`, a whole scheduled run. */
export type Activity = Pick<Update<'result'>, 'run' | 'guest'>;

const TIMER_INTERVAL: Millis = 3_600_000;
/** This allows for one failed attempt. */
const LEAST_GRACE: Millis = 2 * TIMER_INTERVAL;
/** This allows for the accuracy of the timer, and for the retries of a claim. */
const START_GRACE: Millis = 5 * 60_000;

/** Clocks that differ by less than this are treated as equal. */
const SKEW: Millis = 30 * 60_000;

const MOST_DAMAGED = 64;

function sameProcess(a: BackupRun, b: BackupRun): boolean {
  return a.node === b.node && a.boot === b.boot && a.pid === b.pid && a.startTicks === b.startTicks;
}

export function activities({ guests, schedules }: Backups): readonly Activity[] {
  return [
    ...[...guests].flatMap(([guest, { running }]) => running.map((run) => ({ run, guest }))),
    ...[...schedules.values()].flatMap(({ run, isRunning }) => (isRunning ? { run } : [])),
  ];
}

/** The run of another process that is still in progress. */
export function rivalOf(schedule: Schedule | undefined, run: BackupRun): BackupRun | undefined {
  return schedule?.isRunning && !sameProcess(schedule.run, run) ? schedule.run : undefined;
}

/** The guests that the claim may back up, or undefined if it must not run. */
export function dueGuests(
  schedule: Schedule | undefined,
  { run, period, guests }: Update<'claim'>,
): readonly string[] | undefined {
  if (rivalOf(schedule, run) !== undefined) return undefined;
  const due = guests.filter((guest) => !isDone(entryOf(schedule, guest), period, run.since));
  return due.length > 0 || schedule?.error !== undefined ? due : undefined;
}

/** Whether an earlier run has saved a guest in this period, even if that backup has since been found damaged. */
export function isRetry(schedule: Schedule | undefined, { start }: Period): boolean {
  return Object.values(schedule?.guests ?? {}).some(({ goodFor }) => goodFor === start);
}

export function applyUpdates(before: Backups, updates: readonly BackupUpdate[], services: Services): Backups {
  const guests = new Map(before.guests);
  const schedules = new Map(before.schedules);
  for (const update of updates) {
    if (update.kind === 'end-schedule') {
      schedules.delete(update.target);
      continue;
    }
    const { target } = update.run;
    let schedule = schedules.get(target);
    if (update.kind === 'claim') schedule = claimed(schedule, update, services);
    else if (update.guest !== undefined) {
      const { guest } = update;
      const service = services.get(guest);
      if (update.kind === 'result' && isKnownDamage(guests.get(guest), update)) continue;
      if (service) guests.set(guest, reported({ running: [], ...guests.get(guest), service }, update));
    }
    // A manual backup must hide no failure, so other processes than that of the run can only add or replace damage.
    if (update.kind === 'result' && schedule && (update.damage || sameProcess(schedule.run, update.run)))
      schedule = credited(schedule, update);
    else if (update.kind === 'result' && schedule) schedule = withoutDamage(schedule, update);
    if (schedule !== undefined) schedules.set(target, schedule);
  }
  return { guests, schedules };
}

/** The guests in `held` are out of cluster.xml only for a rollback. */
export function withoutRemovedGuests(
  { guests, schedules }: Backups,
  services: Services,
  held: readonly string[] = [],
): Backups {
  const kept = <T>(entries: Iterable<[string, T]>) =>
    [...entries].filter(([guest]) => services.has(guest) || held.includes(guest));
  return {
    guests: new Map(kept(guests)),
    schedules: new Map(
      [...schedules].map(([target, one]) => [
        target,
        { ...one, guests: Object.fromEntries(kept(Object.entries(one.guests))) },
      ]),
    ),
  };
}

function entryOf(schedule: Schedule | undefined, guest: string): ScheduledGuest | undefined {
  return schedule !== undefined && Object.hasOwn(schedule.guests, guest) ? schedule.guests[guest] : undefined;
}

/**
 * A node whose clock is slightly ahead may have reached the next period. Any later period results from a wrong clock, and
 * must not suppress the backups until then.
 */
function isDone(entry: ScheduledGuest | undefined, { start }: Period, now: Millis): boolean {
  const { goodFor = -1, error } = entry ?? {};
  return error === undefined && goodFor >= start && goodFor <= now + SKEW;
}

/**
 * Nodes whose clocks disagree about the period would repeat each other's backups every hour, so the coordinator's clock
 * decides. Any node may lead a run that has been missed.
 */
export function isSkewed(schedule: Schedule | undefined, { since }: BackupRun, now: Millis): boolean {
  return schedule !== undefined && Math.abs(since - now) > SKEW && !isMissed(schedule, now);
}

/**
 * Only picket-backup.service reports a `delay`. Once cluster.xml has the schedule, that unit serves one target at most,
 * so its other records would only become overdue.
 */
export function withoutEndedSchedules(
  backups: Backups,
  { backup }: Pick<ClusterConfig, 'backup'>,
  update: BackupUpdate | undefined,
): Backups {
  const target =
    update?.kind === 'claim' && update.period.delay !== undefined ? update.run.target : undefined;
  if (backup === undefined || (backup.enabled && target === undefined)) return backups;
  const isKept = ([key, { delay }]: [string, Schedule]): boolean =>
    delay === undefined || (backup.enabled && key === target);
  return { ...backups, schedules: new Map([...backups.schedules].filter(isKept)) };
}

/** A backup from the future has an unknown age, and its deadline would hide a timer that has stopped. */
export function isOverdue({ deadline, goodFor = 0 }: ScheduledGuest, period: Period, now: Millis): boolean {
  return now > deadline || goodFor > now + (period.next - period.start);
}

/** Whether no node has started the run that is due. */
export function isMissed({ next, delay, isRunning }: Schedule, now: Millis): boolean {
  return !isRunning && delay !== undefined && now > next + delay + START_GRACE;
}

/** Half a period after the next backup is expected. A guest that comes late in a long run is expected as late again. */
function deadlineAfter({ start, next }: Period, finished: Millis): Millis {
  return Math.max(next, finished + next - start) + Math.max((next - start) / 2, LEAST_GRACE);
}

function claimed(
  before: Schedule | undefined,
  claim: Update<'claim'>,
  services: Services,
): Schedule | undefined {
  const { run, period } = claim;
  if (rivalOf(before, run) !== undefined) return before;
  const first = { deadline: run.since + Math.max(period.next - period.start, LEAST_GRACE) };
  const guests = Object.fromEntries(
    claim.guests
      .filter((guest) => services.has(guest))
      .map((guest) => {
        const entry = entryOf(before, guest) ?? first;
        // An operator may have changed the schedule to a longer period.
        const least = isDone(entry, period, run.since) ? deadlineAfter(period, period.start) : 0;
        // A later deadline comes from a longer period, or from a clock that was ahead.
        const most = deadlineAfter(period, run.since);
        return [guest, { ...entry, deadline: Math.min(Math.max(entry.deadline, least), most) }];
      }),
  );
  if (dueGuests(before, claim) !== undefined) return { ...before, ...period, run, isRunning: true, guests };
  return before && { ...before, ...period, guests };
}

/** A damaged backup stays in the target. Once it has been replaced, finding it again is no further failure. */
function isKnownDamage(before: GuestBackups | undefined, { damage }: Update<'result'>): boolean {
  return damage !== undefined && !damage.isNewest && damage.ids.every((id) => before?.damaged?.includes(id));
}

function withDamage(before: GuestBackups, { run, damage }: Update<'result'>): GuestBackups {
  if (damage === undefined) return before;
  const { good, damaged = [], ...rest } = before;
  const ids = [...damaged.filter((id) => !damage.ids.includes(id)), ...damage.ids];
  const isStillGood = good !== undefined && !(damage.isNewest && good.target === run.target);
  // A report that is stored only in part would be new again after every run.
  const count = Math.max(MOST_DAMAGED, damage.ids.length);
  return { ...rest, ...(isStillGood && { good }), damaged: ids.slice(-count) };
}

/** A deletion reports success without a process, after which the end of the stopped copy is no failure. */
function snapshotReported(before: GuestBackups, update: Update<'start' | 'result'>): GuestBackups {
  const { snapshotError: _, ...rest } = before;
  const running = before.running.filter((other) => !isSnapshot(other));
  if (update.kind === 'start') return { ...rest, running: [...running, update.run] };
  if (update.run.pid !== 0 && !before.running.some((other) => sameProcess(other, update.run))) return before;
  return { ...rest, running, ...(update.error !== undefined && { snapshotError: update.error }) };
}

function reported(before: GuestBackups, update: Update<'start' | 'result'>): GuestBackups {
  const { run } = update;
  if (isSnapshot(run)) return snapshotReported(before, update);
  const running = before.running.filter((other) => !sameProcess(other, run));
  if (update.kind === 'start') return { ...before, running: [...running, run] };
  const { at, error, consistency } = update;
  const { node, target, since } = run;
  if (error !== undefined)
    return { ...withDamage(before, update), running, failure: { at, node, target, error } };
  const { failure: _, ...rest } = before;
  const took = Math.max(0, at - since);
  return { ...rest, running, good: { at: since, took, node, target, ...(consistency && { consistency }) } };
}

function credited(schedule: Schedule, { guest, at, error, damage }: Update<'result'>): Schedule {
  if (guest === undefined) {
    const { error: _, ...rest } = schedule;
    // The timers could not start the next run while this one was in progress.
    const overran = rest.delay !== undefined && at > rest.next && { delay: at - rest.next + TIMER_INTERVAL };
    return { ...rest, ...overran, isRunning: false, ...(error !== undefined && { error }) };
  }
  const entry = entryOf(schedule, guest);
  if (entry === undefined) return schedule;
  const good = { goodFor: schedule.start, deadline: deadlineAfter(schedule, at) };
  const { isDamaged: wasDamaged = entry.error === undefined, ...rest } = entry;
  const next =
    error === undefined ? good : { ...rest, error, ...(damage && wasDamaged && { isDamaged: true }) };
  return { ...schedule, guests: { ...schedule.guests, [guest]: next } };
}

/** A manual backup replaces a damaged one, but does not take the place of a scheduled one that is due. */
function withoutDamage(schedule: Schedule, { guest = '', error }: Update<'result'>): Schedule {
  const entry = entryOf(schedule, guest);
  if (error !== undefined || !entry?.isDamaged) return schedule;
  const { error: _, isDamaged: __, ...rest } = entry;
  return { ...schedule, guests: { ...schedule.guests, [guest]: rest } };
}
