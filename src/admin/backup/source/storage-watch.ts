/** Detects a stop of the shared storage that a stopped guest is read from. That stop fails if the disks stay open for 10 s. */
import { fail } from '#src/admin/storage/node.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Clock, Millis } from '#src/base/ports.ts';

export const WATCH_MS: Millis = 1_000;
/** The state of the storage may be unknown for this long, as after a restart of the daemon. */
export const UNKNOWN_MS: Millis = 5_000;

/** `storage` has the IDs of services. */
export function storageProblem({ services }: StatusDocument, storage: readonly string[]): string | undefined {
  const found = services.find(
    ({ id, state }) => storage.includes(id) && !['started', 'checking'].includes(state),
  );
  return found && `${found.id} is ${found.state}`;
}

/** Returns a check for the helper, which cannot rely on the command, because that may be suspended or cut off. */
export function storageCheck(
  clock: Pick<Clock, 'now'>,
  readStatus: () => Promise<StatusDocument>,
  storage: readonly string[],
): () => Promise<void> {
  let checkedAt = -Infinity;
  let knownAt = clock.now();
  return async () => {
    if (storage.length === 0 || clock.now() - checkedAt < WATCH_MS) return;
    checkedAt = clock.now();
    const status = await readStatus().catch(() => undefined);
    const isKnown = status?.view?.quorate === true;
    if (isKnown || status === undefined) knownAt = clock.now();
    const problem = status && storageProblem(status, storage);
    if (problem !== undefined && (isKnown || clock.now() - knownAt > UNKNOWN_MS))
      fail(`the backup was aborted because ${problem}. Run it again`);
  };
}
