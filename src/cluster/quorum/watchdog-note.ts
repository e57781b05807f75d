/** A note for the next daemon of the same boot, about the watchdog that keeps running across the restart. */

import { type BootNotes, createBootNotes } from '#src/cluster/base/boot-note.ts';
import type { WatchdogTerms } from '#src/cluster/ledger/watchdog-terms.ts';
import type { Files, Log } from '#src/host/ports.ts';

export interface WatchdogNote
  extends Pick<WatchdogTerms, 'boot' | 'timeout' | 'patience' | 'strict' | 'guardsDisks'> {
  readonly device: string;
  /**
   * Whether a majority has acknowledged this node's heartbeats since the watchdog was last opened. If so, a node of
   * a two-node cluster may open it once more without quorum.
   */
  readonly heard: boolean;
}

export type WatchdogNotes = BootNotes<WatchdogNote>;

export function createWatchdogNotes(files: Files, path: string, log: Log): WatchdogNotes {
  const isNote = ({ device }: Partial<WatchdogNote>): boolean => typeof device === 'string';
  return createBootNotes({ files, path, log, about: 'the watchdog' }, isNote);
}
