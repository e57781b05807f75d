/** Note for the next daemon of the same boot: the unfencing of this node is done. */

import { type BootNotes, createBootNotes } from '#src/cluster/base/boot-note.ts';
import type { Files, Log, Millis } from '#src/host/ports.ts';

export interface UnfenceNote {
  readonly boot: string;
  /** Names of the devices that took the order, in the order of the file. */
  readonly devices: readonly string[];
  /** Wall-clock ms. */
  readonly at: Millis;
}

export interface UnfenceNotes extends Pick<BootNotes<UnfenceNote>, 'read'> {
  /** Writes the note. Never rejects: without it the next daemon only unfences again. */
  write(note: UnfenceNote): Promise<unknown>;
}

export function createUnfenceNotes(files: Files, path: string, log: Log): UnfenceNotes {
  const isNote = ({ devices, at }: Partial<UnfenceNote>): boolean =>
    Array.isArray(devices) && typeof at === 'number';
  return createBootNotes({ files, path, log, about: '<unfence>' }, isNote);
}
