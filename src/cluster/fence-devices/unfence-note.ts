/** Records for later daemons of the same boot that this node has been unfenced. */
import type { Files, Log, Millis } from '#src/base/ports.ts';
import { type BootNotes, createBootNotes } from '#src/cluster/base/boot-note.ts';

export interface UnfenceNote {
  readonly boot: string;
  /** Names of the devices that accepted the command, in configuration order. */
  readonly devices: readonly string[];
  /** Wall-clock ms. */
  readonly at: Millis;
}

export interface UnfenceNotes extends Pick<BootNotes<UnfenceNote>, 'read'> {
  /** Never rejects. If the note is missing, the next daemon simply unfences again. */
  write(note: UnfenceNote): Promise<unknown>;
}

export function createUnfenceNotes(files: Files, path: string, log: Log): UnfenceNotes {
  const isNote = ({ devices, at }: Partial<UnfenceNote>): boolean =>
    Array.isArray(devices) && typeof at === 'number';
  return createBootNotes({ files, path, log, about: '<unfence>' }, isNote);
}
