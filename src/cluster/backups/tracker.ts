/**
 * Tracks the backups that commands perform. The ledger gets only starts and results. While a backup runs, its node
 * watches the process, and the other members poll that node for the progress. A backup excludes no other operation.
 */
import type { HandlersOf } from '#src/api/operations.ts';
import type { BackupsStatus } from '#src/api/types/backups.ts';
import type { BackupRun, BackupUpdate } from '#src/cluster/base/backup-update.ts';
import type { CallHandlers, ReplyOf } from '#src/cluster/base/calls.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { result } from '#src/cluster/base/result.ts';
import { type Backups, isBackupKey, readBackups } from '#src/cluster/ledger/backup-records.ts';
import { listed } from '#src/conditions/format.ts';
import { withDescendants } from '#src/config/order.ts';
import type { Cancel, Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import { publicError, publicTarget } from './credentials.ts';
import { createOutbox } from './outbox.ts';
import { type Activity, activities, applyUpdates, type Situation, sameProcess } from './rules.ts';
import { backupsStatus } from './status.ts';
import { interruptions, storeUpdates, turnOf } from './store.ts';

export interface BackupTrackerDeps extends NodeContext {
  readonly node: Pick<NodeDeps, 'guestType'>;
  readonly mayAct: () => boolean;
}

export interface BackupTracker extends HandlersOf<'backups'> {
  /** Undefined if the cluster has no record of any backup. */
  status(): BackupsStatus | undefined;
  readonly handlers: CallHandlers<'backups' | 'backups-running'>;
  follow(): void;
  stop(): void;
}

const POLL_MS: Millis = 2_000;
/** How long a claim waits for a coordinator with quorum. This covers a failover. */
const CLAIM_MS: Millis = 30_000;

export function createBackupTracker(deps: BackupTrackerDeps): BackupTracker {
  const { self, boot, clock, nodeName, mayAct } = deps;
  const outbox = createOutbox(deps.epoch, submit);
  /** The last progress of this node's backups. It also keeps their start times while the node is recorded as lost. */
  let own: readonly (Activity & { readonly percent: number | undefined })[] = [];
  /** For each polled node, the activities that it was asked about, and those that it reported. */
  const polled = new Map<NodeId, { asked: readonly Activity[] } & ReplyOf<'backups-running'>>();
  let timer: Cancel | undefined;
  let stopped = false;

  function situation(): Situation {
    const { guestType = 'vm' } = deps.node;
    const services = deps
      .config()
      .services.flatMap(({ id, resources }) =>
        resources
          .flatMap(withDescendants)
          .flatMap(({ type, name }) => (type === guestType ? [[name, id] as const] : [])),
      );
    return { services: new Map(services), now: clock.wall() };
  }

  const store = (updates: readonly BackupUpdate[]) => storeUpdates({ ...deps, situation }, updates);

  function submit(updates: readonly BackupUpdate[]): Promise<ReplyOf<'backups'>> {
    if (deps.membership().agreement.isCoordinator) return store(updates);
    return deps.rpc().forward('backups', { updates });
  }

  const isUsed = (): boolean => outbox.pending().length > 0 || [...deps.ledger().keys()].some(isBackupKey);

  /** The records, including everything that this node knows but the coordinator has not stored. */
  function current(): Backups {
    const now = situation();
    const known = applyUpdates(readBackups(deps.ledger()), outbox.pending(), now);
    return mayAct() ? applyUpdates(known, interruptions(known, deps.ledger(), nodeName, true), now) : known;
  }

  function abort(activity: Activity, error: string): void {
    outbox.add({ kind: 'result', ...activity, at: clock.wall(), error });
  }

  /** Ends the backups whose process has exited, and returns this node's other ones. */
  function checkProcesses(): readonly Activity[] {
    const isAlive = ({ run }: Activity): boolean => deps.ports.commands.alive(run);
    const here = activities(current()).filter(({ run }) => run.node === self && run.boot === boot);
    const alive = here.filter(isAlive);
    for (const activity of here.filter((one) => !alive.includes(one)))
      abort(activity, `the command on ${nodeName(self)} exited without reporting a result`);
    own = own.filter(isAlive);
    return alive;
  }

  async function poll(node: NodeId, asked: readonly Activity[]): Promise<void> {
    const reply = await deps.rpc().ask(node, 'backups-running', {});
    if (!(reply instanceof Error)) polled.set(node, { asked, ...reply });
    else if (reply.kind === 'too-old')
      for (const activity of asked) abort(activity, `${nodeName(node)} was downgraded during the backup`);
  }

  async function check(): Promise<void> {
    checkProcesses();
    const remote = activities(current()).filter(({ run }) => run.node !== self);
    await Promise.all([...Map.groupBy(remote, ({ run }) => run.node)].map(([node, all]) => poll(node, all)));
  }

  /** There is no timer unless a backup is running or an update is waiting. */
  function watch(): void {
    if (stopped || timer !== undefined || (!outbox.isWaiting() && activities(current()).length === 0)) return;
    timer = clock.after(POLL_MS, () => {
      void outbox.flush();
      void check().then(() => {
        timer = undefined;
        watch();
      });
    });
  }

  function progressOf(activity: Activity): { readonly percent?: number | undefined } | undefined {
    const matches = (other: Activity): boolean => isSame(other, activity);
    if (activity.run.node === self) return own.find(matches) ?? {};
    const { asked = [], running = [] } = polled.get(activity.run.node) ?? {};
    // The node may be unable to record the end of a backup.
    return running.find(matches) ?? (asked.some(matches) ? undefined : {});
  }

  function newRun({ pid, startTicks, target }: Pick<BackupRun, 'pid' | 'startTicks' | 'target'>): BackupRun {
    return { node: self, boot, pid, startTicks, since: clock.wall(), target: publicTarget(target) };
  }

  return {
    report(report) {
      const { guest, state, percent, consistency, error = 'the cause is unknown' } = report;
      const backups = current();
      const fresh = newRun(report);
      const claimed = report.scheduled ? backups.schedules.get(fresh.target)?.run : undefined;
      const period = claimed && sameProcess(claimed, fresh) ? claimed.period : undefined;
      const subject = guest === undefined ? {} : { guest };
      const matches = (other: Activity): boolean => isSame(other, { run: fresh, ...subject });
      const recorded = activities(backups).find(matches);
      const run = (own.find(matches) ?? recorded)?.run ?? { ...fresh, ...(period && { period }) };
      own = own.filter((other) => !matches(other));
      if (state !== 'running') {
        const details =
          state === 'failed' ? { error: publicError(error, report.target) } : consistency && { consistency };
        outbox.add({ kind: 'result', run, ...subject, at: clock.wall(), ...details });
      } else if (guest !== undefined && situation().services.has(guest) && deps.ports.commands.alive(run)) {
        // The end of a process in another PID namespace could not be detected, so only its result is recorded.
        own = [...own, { run, guest, percent }];
        if (recorded === undefined) outbox.add({ kind: 'start', run, guest });
      }
      watch();
    },
    async claim({ start, next, guests, ...command }) {
      const period = { start, next };
      const claim = { kind: 'claim', run: { ...newRun(command), period }, period, guests } as const;
      const deadline = clock.now() + CLAIM_MS;
      checkProcesses();
      for (;;) {
        await outbox.flush();
        const { code, message, turn } = await submit([claim]);
        if (turn !== undefined) return turn;
        if (code === 'INVAL' || stopped || clock.now() >= deadline) {
          const local = turnOf(current(), claim, nodeName);
          if (local.turn === 'taken') return local;
          outbox.add(claim);
          watch();
          return { ...local, turn: 'unrecorded', message: code === 'INVAL' ? OLDER_COORDINATOR : message };
        }
        await deps.nextChange();
      }
    },
    async endSchedule(given) {
      const target = publicTarget(given);
      const targets = [...current().schedules.keys()];
      if (!targets.includes(target)) {
        const known = targets.length === 0 ? '' : `. The recorded targets are: ${listed(targets)}`;
        return result('INVAL', `no backup schedule is recorded for ${target}${known}`);
      }
      outbox.dropClaim(target);
      await outbox.flush();
      if (readBackups(deps.ledger()).schedules.has(target)) {
        const { code, message } = await submit([{ kind: 'end-schedule', target }]);
        if (code !== 'SUCCESS') return result(code, code === 'INVAL' ? OLDER_COORDINATOR : message);
      }
      return result('SUCCESS', `scheduled backups to ${target} are no longer expected`);
    },
    status: () => (isUsed() ? backupsStatus(current(), { ...situation(), nodeName, progressOf }) : undefined),
    handlers: {
      backups: ({ updates }) => store(updates),
      'backups-running': () => ({
        running: checkProcesses().map((one) => ({ ...one, percent: progressOf(one)?.percent })),
      }),
    },
    follow() {
      if (stopped || !isUsed()) return;
      if (deps.membership().agreement.isCoordinator) void store([]);
      void outbox.flush();
      watch();
    },
    stop() {
      stopped = true;
      timer?.();
    },
  };
}

const OLDER_COORDINATOR = 'the coordinator runs a version of Picket that does not record backups';

function isSame(a: Activity, b: Activity): boolean {
  return a.guest === b.guest && sameProcess(a.run, b.run);
}
