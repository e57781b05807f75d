/** How updates change the backup records. An update may be applied twice, because its confirmation can be lost. */
import type { BackupRun, BackupUpdate, Period } from '#src/cluster/base/backup-update.ts';
import type { Backups, GuestBackups, Schedule, ScheduledGuest } from '#src/cluster/ledger/backup-records.ts';
import type { Millis } from '#src/host/ports.ts';

export type Update<Kind extends BackupUpdate['kind']> = Extract<BackupUpdate, { readonly kind: Kind }>;

export interface Situation {
  /** The service of each guest in cluster.xml. */
  readonly services: ReadonlyMap<string, string>;
  readonly now: Millis;
}

/** The backup of a guest, or without `guest`, a whole scheduled run. */
export interface Activity {
  readonly run: BackupRun;
  readonly guest?: string;
}

/** The timer polls hourly, so this allows for one failed attempt. */
const LEAST_GRACE: Millis = 2 * 3_600_000;

export function sameProcess(a: BackupRun, b: BackupRun): boolean {
  return a.node === b.node && a.boot === b.boot && a.pid === b.pid && a.startTicks === b.startTicks;
}

export function activities({ guests, schedules }: Backups): readonly Activity[] {
  return [
    ...[...guests].flatMap(([guest, { running }]) => running.map((run) => ({ run, guest }))),
    ...[...schedules.values()].flatMap(({ run, isRunning }) => (isRunning ? { run } : [])),
  ];
}

/** The guests that the claim may back up, or undefined if it must not run. */
export function dueGuests({ schedules }: Backups, { run, period, guests }: Update<'claim'>) {
  const schedule = schedules.get(run.target);
  if (schedule?.isRunning && !sameProcess(schedule.run, run)) return undefined;
  const due = guests.filter((guest) => !isDone(entryOf(schedule, guest), period));
  return due.length > 0 || schedule?.error !== undefined ? due : undefined;
}

export function applyUpdates(
  before: Backups,
  updates: readonly BackupUpdate[],
  situation: Situation,
): Backups {
  const guests = new Map(before.guests);
  const schedules = new Map(before.schedules);
  const after = { guests, schedules };
  for (const update of updates) {
    if (update.kind === 'end-schedule') schedules.delete(update.target);
    if (update.kind === 'claim') {
      const schedule = claimed(after, update, situation);
      if (schedule !== undefined) schedules.set(update.run.target, schedule);
    }
    if (update.kind !== 'start' && update.kind !== 'result') continue;
    const { guest, run } = update;
    const service = guest === undefined ? undefined : situation.services.get(guest);
    if (guest !== undefined && service !== undefined)
      guests.set(guest, reported({ running: [], ...guests.get(guest), service }, update, situation.now));
    const schedule = schedules.get(run.target);
    if (update.kind === 'result' && schedule !== undefined)
      schedules.set(run.target, credited(schedule, update, situation.now));
  }
  return after;
}

export function withoutRemovedGuests({ guests, schedules }: Backups, { services }: Situation): Backups {
  const kept = <T>(entries: Iterable<[string, T]>) => [...entries].filter(([guest]) => services.has(guest));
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
function isDone(entry: ScheduledGuest | undefined, { start, next }: Period): boolean {
  return entry?.goodFor !== undefined && entry.goodFor >= start && entry.goodFor <= next;
}

/** Half a period after the next backup is expected. A guest that comes late in a long run is expected as late again. */
function deadlineAfter({ start, next }: Period, finished: Millis): Millis {
  return Math.max(next, finished + next - start) + Math.max((next - start) / 2, LEAST_GRACE);
}

function claimed(backups: Backups, claim: Update<'claim'>, { services }: Situation): Schedule | undefined {
  const { run, period } = claim;
  const before = backups.schedules.get(run.target);
  if (before?.isRunning && !sameProcess(before.run, run)) return undefined;
  const first = { deadline: run.since + Math.max(period.next - period.start, LEAST_GRACE) };
  const guests = Object.fromEntries(
    claim.guests
      .filter((guest) => services.has(guest))
      .map((guest) => {
        const entry = entryOf(before, guest) ?? first;
        // An operator may have changed the schedule to a longer period.
        const least = isDone(entry, period) ? deadlineAfter(period, period.start) : 0;
        return [guest, { ...entry, deadline: Math.max(entry.deadline, least) }];
      }),
  );
  if (dueGuests(backups, claim) !== undefined) return { ...before, ...period, run, isRunning: true, guests };
  return before && { ...before, ...period, guests };
}

function reported(before: GuestBackups, update: Update<'start' | 'result'>, now: Millis): GuestBackups {
  const { run } = update;
  const running = before.running.filter((other) => !sameProcess(other, run));
  if (update.kind === 'start') return { ...before, running: [...running, run] };
  const { at, error, consistency } = update;
  const { node, target, since } = run;
  if (isLater(before.good?.at, error === undefined ? since : at, now)) return { ...before, running };
  if (error !== undefined)
    return { ...before, running, failure: { at, node, target, scheduled: run.period !== undefined, error } };
  const { failure: _, ...rest } = before;
  const good = {
    at: since,
    took: Math.max(0, at - since),
    node,
    target,
    ...(consistency && { consistency }),
  };
  return { ...rest, running, good };
}

function credited(schedule: Schedule, { run, guest, at, error }: Update<'result'>, now: Millis): Schedule {
  const failure = error === undefined ? {} : { error };
  if (guest === undefined) {
    const { error: _, ...rest } = schedule;
    return sameProcess(schedule.run, run) ? { ...rest, isRunning: false, ...failure } : schedule;
  }
  const { period } = run;
  const entry = entryOf(schedule, guest);
  if (period === undefined || entry === undefined || isLater(entry.goodFor, period.start, now))
    return schedule;
  // A failure that is recorded late must not replace the result of a successful retry, which is never repeated.
  if (error !== undefined && isDone(entry, period)) return schedule;
  const next =
    error === undefined
      ? { goodFor: period.start, deadline: deadlineAfter(period, at) }
      : { ...entry, error };
  return { ...schedule, guests: { ...schedule.guests, [guest]: next } };
}

/** Whether a recorded time shows that a delayed update is outdated. A time in the future results from a wrong clock. */
function isLater(recorded: Millis | undefined, update: Millis, now: Millis): boolean {
  return recorded !== undefined && recorded > update && recorded <= now;
}
