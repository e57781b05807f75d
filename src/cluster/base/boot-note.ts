/** State that a daemon passes to its successor within one boot: files in the run directory, tagged with the boot ID. */
import type { Files, Log } from '#src/base/ports.ts';

export interface BootNotes<T extends { readonly boot: string }> {
  /** Resolves with undefined if no daemon has written a note during this boot. Never rejects. */
  read(boot: string): Promise<T | undefined>;
  /** Resolves with whether the note was written. Never rejects. */
  write(note: T): Promise<boolean>;
  /** Never rejects. */
  forget(): Promise<void>;
}

export type NoteFiles = Pick<Files, 'read' | 'writeDurably' | 'remove'>;

const FORMAT = 1;

/** `about` names the subject of the notes in log messages. `isNote` validates the fields other than `boot`. */
export function createBootNotes<T extends { readonly boot: string }>(
  {
    files,
    path,
    log,
    about,
  }: { readonly files: NoteFiles; readonly path: string; readonly log: Log; readonly about: string },
  isNote: (note: Partial<T>) => boolean,
): BootNotes<T> {
  return {
    async read(boot) {
      try {
        const bytes = await files.read(path);
        if (bytes === undefined) return undefined;
        const value = JSON.parse(new TextDecoder().decode(bytes)) as
          | (Partial<T> & { format?: number })
          | null;
        if (value?.boot !== boot) return undefined;
        const { format = FORMAT, ...note } = value;
        if (format > FORMAT)
          log.warn(
            { file: path, format },
            `the state file for ${about} has a newer format; ignoring unknown fields`,
          );
        return isNote(note as Partial<T>) ? (note as unknown as T) : undefined;
      } catch (error) {
        log.warn({ error: String(error) }, `cannot read the state file for ${about}`);
        return undefined;
      }
    },
    async write(note) {
      try {
        await files.writeDurably(path, new TextEncoder().encode(JSON.stringify({ format: FORMAT, ...note })));
        return true;
      } catch (error) {
        log.warn({ error: String(error) }, `cannot write the state file for ${about}`);
        return false;
      }
    },
    async forget() {
      await files.remove(path).catch(() => undefined);
    },
  };
}
