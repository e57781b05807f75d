/** Reports backups to the local daemon, for the status. A failure to report never fails a backup. */
import type { ControlClient } from '#src/api/client.ts';
import { retryTemporary } from '#src/api/client-error.ts';
import type { BackupClaim, BackupDamage, BackupReport } from '#src/api/types/backups.ts';
import { errorMessage, type Millis } from '#src/base/ports.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { createClock } from '#src/host/clock.ts';
import { readProcess } from '#src/host/process-table.ts';
import { fail } from '../storage/node.ts';

type Client = Pick<ControlClient, 'backups'>;

export interface ReporterOptions {
  /** The location of the store. The daemon removes credentials from it and from errors. */
  readonly target: string;
  readonly warn: (message: string) => void;
  /** The work does not begin unless its start is recorded. */
  readonly isRequired?: boolean;
}

export interface BackupReporter {
  /** Reports the start, progress and result of `work`. `progress` takes 0 to 1, and may be called at any rate. */
  guest<T extends { readonly consistency?: string }>(
    name: string,
    work: (progress: (fraction: number) => void) => Promise<T>,
  ): Promise<T>;
  /** Reports that stored backups of the guest cannot be restored. */
  damage(name: string, cause: unknown, damage: BackupDamage): Promise<void>;
  /**
   * Claims the turn of the schedule, and runs `work` with the guests that are still due, unless the turn is taken. The
   * list is empty if only the end of the last run failed, such as its pruning.
   */
  scheduled(
    claim: Pick<BackupClaim, 'start' | 'next' | 'delay' | 'guests' | 'problem'>,
    work: (due: readonly string[], isRetry: boolean) => Promise<void>,
  ): Promise<{ readonly turn: 'granted' | 'taken'; readonly message: string }>;
}

type Report = Omit<BackupReport, 'target' | 'pid' | 'startTicks'>;

/** The interval of picket-backup.timer. */
const HOUR: Millis = 3_600_000;
const LONGEST_ERROR = 4_000;

export function createBackupReporter(
  client: Client,
  { target, warn, isRequired }: ReporterOptions,
): BackupReporter {
  const { pid } = process;
  const command = { target, pid, startTicks: readProcess(pid)?.startTicks ?? 0 };
  const clock = createClock();
  /** Keeps the reports in order, so that no progress arrives after the result. */
  let last = Promise.resolve();
  let hasWarned = false;

  async function deliver(report: Report): Promise<void> {
    const isQuiet = report.state === 'running' || hasWarned;
    try {
      const request = () => client.backups.report({ ...report, ...command });
      await (isQuiet ? request() : retryTemporary(clock, request));
    } catch (error) {
      if (isQuiet) return;
      hasWarned = true;
      warn(`picket status will not show this backup: ${errorMessage(error)}`);
    }
  }

  function send(report: Report): Promise<void> {
    last = last.then(() => deliver(report));
    return last;
  }

  async function reported<T>(
    subject: Pick<Report, 'guest' | 'since'>,
    work: () => Promise<T>,
    details: (result: T) => Pick<Report, 'consistency'> = () => ({}),
  ): Promise<T> {
    try {
      const result = await work();
      await send({ ...subject, state: 'done', ...details(result) });
      return result;
    } catch (error) {
      await send({ ...subject, state: 'failed', error: causeOf(error) });
      throw error;
    }
  }

  return {
    async guest(guest, work) {
      const subject = { guest, since: Math.floor(clock.wall()) };
      let shown = -1;
      let isOver = false;
      function progress(fraction: number): void {
        const percent = Math.min(100, Math.floor(fraction * 100));
        if (isOver || !(percent > shown)) return;
        shown = percent;
        last = last.then(() =>
          percent === shown && !isOver ? deliver({ ...subject, state: 'running', percent }) : undefined,
        );
      }
      // The first report creates the cluster's ID, which the backup records.
      const first = { ...subject, state: 'running' } as const;
      await (isRequired
        ? retryTemporary(clock, () => client.backups.report({ ...first, ...command }))
        : send(first));
      const run = () =>
        work(progress).finally(() => {
          isOver = true;
        });
      return reported(subject, run, ({ consistency }) => (consistency === undefined ? {} : { consistency }));
    },
    damage: (guest, cause, damage) =>
      send({ guest, since: Math.floor(clock.wall()), state: 'failed', error: causeOf(cause), damage }),
    async scheduled(schedule, work) {
      const { start, guests } = schedule;
      const since = Math.floor(clock.wall());
      const claim = () => client.backups.claim({ ...schedule, since, ...command });
      const {
        due,
        isRetry = false,
        message,
      } = await retryTemporary(clock, claim).catch((error: unknown) => {
        const cause = errorMessage(error);
        // Without a record, every hourly run would make new backups, which would displace the older ones.
        if (since - start >= HOUR)
          fail(
            `cannot determine which guests are due: ${cause}. Until that is corrected, a scheduled backup starts only in the hour after its time`,
          );
        warn(`another node may perform this run too: ${cause}`);
        return { due: guests, isRetry: false, message: cause };
      });
      if (due === undefined) return { turn: 'taken', message };
      await reported({ since }, () => work(due, isRetry));
      return { turn: 'granted', message };
    },
  };
}

/** Reports a scheduled run that fails before it can claim its turn. */
export async function reportMisconfigured(client: Client, error: unknown): Promise<void> {
  await client.backups.misconfigured(causeOf(error)).catch(() => {});
}

/** Only whole words are sent, because the daemon could not recognize the password in a truncated URL. */
function causeOf(error: unknown): string {
  return abridgedOutput(errorMessage(error), LONGEST_ERROR).replace(/\S*…/g, '…');
}
