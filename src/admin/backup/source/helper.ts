/** The work of `picket backup-helper`: exports one guest until the command has finished or is gone. */
import { fail } from '#src/admin/storage/node.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { lockGuest } from './context.ts';
import { type Export, type ExportRequest, runFile } from './protocol.ts';
import { release } from './release.ts';
import { exportRunning } from './running.ts';
import { exportStopped } from './stopped.ts';
import { storageCheck } from './storage-watch.ts';

const POLL_MS: Millis = 100;
/** After this time, the helper reports the failure, and the guard keeps trying. */
const RELEASE_MS: Millis = 30_000;
/** The guard of the previous backup may hold the lock briefly. */
const LOCK_SECONDS = 10;

export interface Command {
  /** Aborted when the command is gone or has requested the end. */
  readonly ended: AbortSignal;
  hasFinished(): boolean;
  exported(result: Export): void;
}

/** Resolves only if the export has shown one point in time until the command finished. */
export async function exportGuest(
  request: ExportRequest,
  command: Command,
  readStatus: () => Promise<StatusDocument>,
  lock: typeof lockGuest = lockGuest,
): Promise<void> {
  const { guest, stopped, storage = [], dryRun } = request;
  const context =
    (await lock(guest, LOCK_SECONDS)) ??
    fail(
      'a snapshot or another backup of the guest is in progress, or is still waiting to thaw it. Try again when picket status no longer shows it',
    );
  await release(context, RELEASE_MS);
  const over = new AbortController();
  try {
    const source = await (stopped === undefined
      ? exportRunning(context, request)
      : exportStopped(context, stopped, dryRun, AbortSignal.any([over.signal, command.ended])));
    if (!dryRun) await context.relay(runFile(guest, 'nbd'), source.socket, over.signal, request.rate);
    command.exported(source.export);
    const checkStorage = storageCheck(context.clock, readStatus, storage);
    for (; !command.ended.aborted; await pause(context.clock, POLL_MS, command.ended)) {
      await source.poll();
      await checkStorage();
    }
    if (!command.hasFinished())
      fail('the backup helper was terminated, or lost its connection to the command');
    if (!dryRun) await source.verify();
  } finally {
    over.abort();
    await release(context, RELEASE_MS);
  }
}
