/** Reports backups to the local daemon, for the status. A failure to report never fails a backup. */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { BackupClaim, BackupReport, BackupTurn } from '#src/api/types/backups.ts';
import { createClock } from '#src/host/clock.ts';
import { errorMessage, type Millis, pause } from '#src/host/ports.ts';
import { readProcess } from '#src/host/process-table.ts';

export interface ReporterOptions {
  /** The location of the store. The daemon removes credentials from it and from errors. */
  readonly target: string;
  readonly warn: (message: string) => void;
}

export interface BackupReporter {
  /** Reports the start, progress and result of `work`. `progress` takes 0 to 1, and may be called at any rate. */
  guest<T extends { readonly consistency: string }>(
    name: string,
    work: (progress: (fraction: number) => void) => Promise<T>,
  ): Promise<T>;
  /**
   * Claims the turn of the schedule, and runs `work` with the guests that are still due, unless the turn is taken. The
   * list is empty if only the end of the last run failed, such as its pruning. Rejects only if `work` does.
   */
  scheduled(
    claim: Pick<BackupClaim, 'start' | 'next' | 'guests'>,
    work: (due: readonly string[]) => Promise<void>,
  ): Promise<BackupTurn>;
}

type Report = Omit<BackupReport, 'target' | 'pid' | 'startTicks'>;

const RETRY_MS: Millis = 500;
/** A result is repeated for the duration of a daemon restart, or the backup would be recorded as interrupted. */
const RESULT_ATTEMPTS = 30;
const LONGEST_ERROR = 4_000;

export function createBackupReporter(
  client: Pick<ControlClient, 'backups'>,
  { target, warn }: ReporterOptions,
): BackupReporter {
  const { pid } = process;
  const command = { target, pid, startTicks: readProcess(pid)?.startTicks ?? 0 };
  /** Keeps the reports in order, so that no progress arrives after the result. */
  let last = Promise.resolve();
  let hasWarned = false;
  let scheduled = false;

  async function deliver(report: Report): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await client.backups.report({ ...report, ...command, scheduled });
      } catch (error) {
        if (report.state === 'running' || hasWarned) return;
        hasWarned = attempt === RESULT_ATTEMPTS || !isRestarting(error);
        if (hasWarned) return warn(`picket status will not show this backup: ${errorMessage(error)}`);
        await pause(createClock(), RETRY_MS);
      }
    }
  }

  function send(report: Report): Promise<void> {
    last = last.then(() => deliver(report));
    return last;
  }

  async function reported<T>(
    subject: Pick<Report, 'guest'>,
    work: () => Promise<T>,
    details: (result: T) => Pick<Report, 'consistency'>,
  ): Promise<T> {
    try {
      const result = await work();
      await send({ ...subject, state: 'done', ...details(result) });
      return result;
    } catch (error) {
      // Only whole words are sent, because the daemon could not recognize the password in a truncated URL.
      const message = errorMessage(error);
      const text =
        message.length > LONGEST_ERROR ? message.slice(0, LONGEST_ERROR).replace(/\S*$/, '') : message;
      await send({ ...subject, state: 'failed', error: text });
      throw error;
    }
  }

  return {
    guest(guest, work) {
      let shown = 0;
      let isOver = false;
      function progress(fraction: number): void {
        const percent = Math.min(100, Math.floor(fraction * 100));
        if (isOver || !(percent > shown)) return;
        shown = percent;
        void last.then(() =>
          percent === shown && !isOver ? send({ guest, state: 'running', percent }) : undefined,
        );
      }
      void send({ guest, state: 'running' });
      const run = () =>
        work(progress).finally(() => {
          isOver = true;
        });
      return reported({ guest }, run, ({ consistency }) => ({ consistency }));
    },
    async scheduled({ start, next, guests }, work) {
      const turn = await client.backups
        .claim({ start, next, guests, ...command })
        .catch(
          (error: unknown): BackupTurn => ({ turn: 'unrecorded', guests, message: errorMessage(error) }),
        );
      if (turn.turn === 'taken') return turn;
      if (turn.turn === 'unrecorded') warn(`another node may perform this run too: ${turn.message}`);
      scheduled = true;
      await reported(
        {},
        () => work(turn.guests),
        () => ({}),
      );
      return turn;
    },
  };
}

function isRestarting(error: unknown): boolean {
  return error instanceof ControlError && (error.kind === 'no-daemon' || error.kind === 'gone');
}
