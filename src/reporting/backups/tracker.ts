/**
 * Tracks the backups that commands perform. The ledger gets only starts and results, and a command repeats a report that
 * cannot be stored. While a backup runs, every member polls its node. A backup excludes no other operation.
 */
import { sameJson } from '#src/base/json.ts';
import type { Cancel, Millis } from '#src/base/ports.ts';
import { abridged, oneLine } from '#src/base/safe-text.ts';
import type { BackupRun, BackupUpdate } from '#src/cluster/base/backup-update.ts';
import type { ReplyOf } from '#src/cluster/base/calls.ts';
import { result } from '#src/cluster/base/result.ts';
import { isBackupKey } from '#src/cluster/ledger/reporting-keys.ts';
import { listed } from '#src/conditions/format.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { omittedGuests } from '#src/config/backup.ts';
import { type HeldGuest, heldGuests } from '#src/config/edit/held-guests.ts';
import { withDescendants } from '#src/config/resources/order.ts';
import { publicTarget, withoutCredentials } from '#src/config/secrets/backup-credentials.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { Part, PartContext } from '../part.ts';
import { followRecords } from '../record-events.ts';
import { backupEvents } from './events.ts';
import { type Backups, isSnapshot, readBackups } from './records.ts';
import { type Activity, activities, applyUpdates, type Services } from './rules.ts';
import { backupsStatus, backupWarnings, snapshotConditions } from './status.ts';
import { storeUpdate } from './store.ts';

const LONGEST_ERROR = 300;
/** A shorter password would also match ordinary text. */
const SHORTEST_SECRET = 4;

interface Failure {
  readonly at: Millis;
  readonly error: string;
}

const POLL_MS: Millis = 2_000;
/** The timer repeats the report every hour, so the warning ends after a timer has been disabled. */
const MISCONFIGURED_MS: Millis = 90 * 60_000;

export function createBackupTracker(deps: PartContext): Part<'backups'> {
  const { self, boot, clock, nodeName, state: core } = deps;
  const { alive } = deps.ports.commands;
  /** By activity. A failure is kept until it is stored. */
  const polled = new Map<string, { readonly percent?: number | undefined; readonly failure?: Failure }>();
  const emitChanges = followRecords(deps, isBackupKey, (key, before, after) =>
    backupEvents(before.get(key), after.get(key), nodeName),
  );
  let misconfigured: Failure | undefined;
  let settings = deps.config().backup;
  let timer: Cancel | undefined;
  let stopped = false;
  let parsed = { text: '', guests: [] as readonly HeldGuest[] };

  function held(): readonly HeldGuest[] {
    const text = core.configText;
    if (text !== parsed.text) parsed = { text, guests: heldGuests(text) };
    return parsed.guests;
  }

  function services(): Services {
    const { guestType = 'vm' } = deps;
    const entries = deps
      .config()
      .services.flatMap(({ id, resources }) =>
        resources
          .flatMap(withDescendants)
          .flatMap(({ type, name }) => (type === guestType ? [[name, id] as const] : [])),
      );
    return new Map(entries);
  }

  /** The failure of a lost node's backup is shown but not stored, because the backup may continue until the fence. */
  function failureOf(activity: Activity, ledger: Ledger, withLost: boolean): Failure | undefined {
    const { run } = activity;
    const { standing, incarnation, since } = nodeRecord(ledger, run.node);
    const isPresent = standing === 'member' || standing === 'held';
    if ((isPresent && incarnation?.boot === run.boot) || (standing === 'lost' && !withLost))
      return polled.get(keyOf(activity))?.failure;
    const cause = isPresent ? 'rebooted' : standing === 'left' ? 'left the cluster' : 'stopped responding';
    return {
      at: Math.max(since, run.since),
      error: `${nodeName(run.node)} ${cause} during the ${isSnapshot(run) ? 'copy' : 'backup'}`,
    };
  }

  /** The records, with a failure for each backup that can no longer report its result. */
  function current(ledger = deps.ledger(), withLost = core.mayAct): Backups {
    const stored = readBackups(ledger);
    const results = activities(stored).flatMap((activity) => {
      const failure = failureOf(activity, ledger, withLost);
      return failure === undefined ? [] : [{ kind: 'result', ...activity, ...failure } as const];
    });
    return applyUpdates(stored, results, services());
  }

  const store = (update?: BackupUpdate) =>
    storeUpdate(deps, (ledger) => current(ledger, false), services(), update);

  async function submit(update: BackupUpdate): Promise<ReplyOf<'backup'>> {
    if (core.isCoordinator) return store(update);
    const reply = await deps.rpc().forward('backup', update);
    // The coordinator's part may be restarting, and an update can be applied twice.
    return reply.code === 'FAIL' ? { ...reply, code: 'AGAIN' } : reply;
  }

  async function poll(activity: Activity): Promise<void> {
    const node = nodeName(activity.run.node);
    const reply = await deps.rpc().ask(activity.run.node, 'backup-running', activity);
    const fail = (error: string) => polled.set(keyOf(activity), { failure: { at: clock.wall(), error } });
    if (reply instanceof Error) return;
    if (!reply.isRunning) fail(`the command on ${node} exited without a recorded result`);
    else if (activity.run.node !== self) polled.set(keyOf(activity), reply);
  }

  const isUsed = (): boolean => [...deps.ledger().keys()].some(isBackupKey);
  const recordedKeys = (): readonly string[] => activities(readBackups(deps.ledger())).map(keyOf);
  const percentOf = (activity: Activity): number | undefined => polled.get(keyOf(activity))?.percent;

  /** There is no timer unless a backup is running. */
  function follow(): void {
    if (stopped || !isUsed()) return;
    if (core.isCoordinator) void store();
    const recorded = recordedKeys();
    for (const key of polled.keys()) if (!recorded.includes(key)) polled.delete(key);
    if (timer !== undefined || activities(current()).length === 0) return;
    timer = clock.after(POLL_MS, () => {
      void Promise.all(activities(current()).map(poll)).then(() => {
        timer = undefined;
        follow();
      });
    });
  }

  function runOf({ pid, startTicks, since, target }: Omit<BackupRun, 'node' | 'boot'>): BackupRun {
    return { node: self, boot, pid, startTicks, since, target: publicTarget(target) };
  }

  /** The guests that a rollback has taken out of cluster.xml, unless its command is still running. */
  function interruptedRollbacks(): readonly Condition[] {
    return held()
      .filter(
        ({ name, pid }) =>
          !services().has(name) && !core.operations.some((one) => one.kind === 'storage' && one.pid === pid),
      )
      .map(({ name, service, args }) => condition('restore.interrupted', { resource: name, service, args }));
  }

  const failureFor = (error: string): Failure => ({ at: clock.now(), error: publicError(error, '') });

  const methods: Part<'backups'>['methods'] = {
    async report(report) {
      const { guest, state, percent, consistency, damage, error = 'the cause is unknown' } = report;
      const activity = { run: runOf(report), ...(guest !== undefined && { guest }) };
      if (state !== 'running') {
        const details =
          state === 'failed'
            ? { error: publicError(error, report.target), ...(damage && { damage }) }
            : consistency && { consistency };
        return submit({ kind: 'result', ...activity, at: clock.wall(), ...details });
      }
      // The end of a process in another PID namespace could not be detected, so only its result is recorded.
      if (guest === undefined || !alive(report)) return result('SUCCESS', 'ignored');
      const reply = recordedKeys().includes(keyOf(activity))
        ? result('SUCCESS', 'recorded')
        : await submit({ kind: 'start', run: activity.run, guest });
      if (reply.code === 'SUCCESS') polled.set(keyOf(activity), { percent });
      return reply;
    },
    claim({ start, next, delay, guests, problem, ...command }) {
      misconfigured = problem === undefined ? undefined : failureFor(problem);
      const period = { start, next, ...(delay !== undefined && { delay }) };
      return submit({ kind: 'claim', run: runOf(command), period, guests });
    },
    misconfigured(error) {
      misconfigured = failureFor(error);
    },
    async endSchedule(given) {
      const target = publicTarget(given);
      const targets = [...readBackups(deps.ledger()).schedules.keys()];
      if (!targets.includes(target)) {
        const known = targets.length === 0 ? '' : `. The recorded targets are: ${listed(targets)}`;
        return result('INVAL', `no backup schedule is recorded for ${target}${known}`);
      }
      const reply = await submit({ kind: 'end-schedule', target });
      if (reply.code !== 'SUCCESS') return reply;
      return result('SUCCESS', `scheduled backups to ${target} are no longer expected`);
    },
    shown() {
      const now = clock.wall();
      const records = isUsed() ? current() : undefined;
      const input = () => ({
        services: services(),
        omitted: omittedGuests(deps.config()),
        now,
        nodeName,
        percentOf,
      });
      const backups = records && backupsStatus(records, input());
      // Without quorum, the records may be outdated.
      if (!core.mayAct) return { backups, warnings: [] };
      const snapshots = records ? snapshotConditions(records, input()) : [];
      return {
        backups,
        warnings: [...backupWarnings(backups, now), ...snapshots, ...interruptedRollbacks()],
      };
    },
    backup: store,
    'backup-running': (activity) => ({
      isRunning: activity.run.boot === boot && alive(activity.run),
      percent: percentOf(activity),
    }),
  };

  return {
    methods,
    warnings: () =>
      misconfigured === undefined || clock.now() > misconfigured.at + MISCONFIGURED_MS
        ? []
        : [condition('backup.misconfigured', { node: nodeName(self), error: misconfigured.error })],
    follow() {
      emitChanges();
      follow();
    },
    reloaded() {
      // The next run reports the problem again if it remains.
      if (!sameJson(settings, deps.config().backup)) misconfigured = undefined;
      settings = deps.config().backup;
      follow();
    },
    stop() {
      stopped = true;
      timer?.();
    },
  };
}

function keyOf({ run: { node, boot, pid, startTicks }, guest }: Activity): string {
  return [node, boot, pid, startTicks, guest].join(' ');
}

export function publicError(error: string, target: string): string {
  const password = /:\/\/[^:]*:(.*)@/s.exec(target)?.[1] ?? '';
  const text = password.length < SHORTEST_SECRET ? error : error.replaceAll(password, '***');
  return abridged(oneLine(withoutCredentials(text)).trim(), LONGEST_ERROR);
}
