/** A note for the next daemon of the same boot, about the watchdog that keeps running across the restart. */
import type { Files, Log, Millis } from '#src/base/ports.ts';
import { type BootNotes, createBootNotes } from '#src/cluster/base/boot-note.ts';
import type { FeedingRules } from '#src/cluster/ledger/watchdog-terms.ts';

export interface WatchdogNote extends FeedingRules {
  readonly boot: string;
  readonly device: string;
  readonly timeout: Millis;
  /** A feeder process holds the device, instead of the daemon. */
  readonly hasFeeder?: true;
  /** The host has kept running although it should have been reset. */
  readonly hasMissedReset?: true;
  /**
   * Whether a majority has acknowledged this node's heartbeats since the watchdog was last opened. If so, a node of
   * a two-node cluster may open it once more without quorum.
   */
  readonly heard: boolean;
}

export type WatchdogNotes = BootNotes<WatchdogNote>;

interface StoredNote extends Omit<WatchdogNote, 'lease'> {
  readonly patience: Millis;
  /** The reset timer of 0.3.0 survives an upgrade. Without this field, it exits instead of resetting the host. */
  readonly hasResetTimer: true;
  /** Without this field, the keeper of 0.3.0 renews no lease. */
  readonly hasKeeper: true;
}

export function createWatchdogNotes(files: Files, path: string, log: Log): WatchdogNotes {
  const isNote = ({ device }: Partial<StoredNote>): boolean => typeof device === 'string';
  const stored = createBootNotes<StoredNote>({ files, path, log, about: 'the watchdog' }, isNote);
  return {
    async read(boot) {
      const found = await stored.read(boot);
      if (found === undefined) return undefined;
      const { patience: lease, ...rest } = found;
      return { ...rest, lease };
    },
    write: ({ lease, ...rest }) =>
      stored.write({ ...rest, patience: lease, hasResetTimer: true, hasKeeper: true }),
    forget: stored.forget,
  };
}
