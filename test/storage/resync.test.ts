/** The storage commands wait for a resync that is queued behind others. */
import { expect, test } from 'vitest';
import { followResync } from '#src/admin/storage/resync.ts';

const MINUTE = 60_000;

/** r1 is paused for ten minutes, while r0 makes progress until `stallsAt`. */
function follow(stallsAt: number): Promise<void> {
  let now = 0;
  const after = (delay: number, work: () => void) => {
    now += delay;
    queueMicrotask(work);
    return () => {};
  };
  const status = (name: string, disk: string, replication: string): string =>
    `${name} role:Secondary\n  disk:${disk}\n  peer role:Primary\n    peer-disk:UpToDate replication:${replication}\n`;
  const run = async (): Promise<string> =>
    now < 10 * MINUTE
      ? status('r0', 'Inconsistent', `SyncTarget done:${(Math.min(now, stallsAt) / MINUTE).toFixed(2)}`) +
        status('r1', 'Inconsistent', 'PausedSyncT done:0.00')
      : status('r1', 'UpToDate', 'Established');
  const copy = { name: 'n2', run, text: async () => '' };
  return followResync({ clock: { now: () => now, after } } as never, copy as never, 'r1', [1], () => {});
}

test('a resync may wait for as long as another one makes progress', async () => {
  await expect(follow(Infinity)).resolves.toBeUndefined();
  await expect(follow(MINUTE)).rejects.toThrow('the resync is making no progress');
});
