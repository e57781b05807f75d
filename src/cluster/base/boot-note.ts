/** Notes that a daemon leaves to the next one of the same boot: files in the run folder that name their boot. */
import type { Files, Log } from '#src/host/ports.ts';

export interface BootNotes<T extends { readonly boot: string }> {
  /** The note; undefined when no daemon of this boot has left one. Never rejects. */
  read(boot: string): Promise<T | undefined>;
  /** Resolves with whether the note is written. Never rejects. */
  write(note: T): Promise<boolean>;
  /** Never rejects. */
  forget(): Promise<void>;
}

const FORMAT = 1;

/** Format of a note; absent in notes of the first release. */
interface Formatted {
  readonly format?: number;
}

/** `about`: subject of the notes, for the log. `isNote`: checks the fields other than `boot`. */
export function createBootNotes<T extends { readonly boot: string }>(
  {
    files,
    path,
    log,
    about,
  }: { readonly files: Files; readonly path: string; readonly log: Log; readonly about: string },
  isNote: (note: Partial<T>) => boolean,
): BootNotes<T> {
  return {
    async read(boot) {
      try {
        const bytes = await files.read(path);
        if (bytes === undefined) return undefined;
        const value = JSON.parse(new TextDecoder().decode(bytes)) as (Partial<T> & Formatted) | null;
        if (value?.boot !== boot) return undefined;
        const { format = FORMAT, ...note } = value;
        if (format > FORMAT)
          log.warn(
            { file: path, format },
            `the note about ${about} is of a later version; what is known counts`,
          );
        return isNote(note as Partial<T>) ? (note as unknown as T) : undefined;
      } catch (error) {
        log.warn({ error: String(error) }, `the note about ${about} can not be read`);
        return undefined;
      }
    },
    async write(note) {
      try {
        await files.writeDurably(path, new TextEncoder().encode(JSON.stringify({ format: FORMAT, ...note })));
        return true;
      } catch (error) {
        log.warn({ error: String(error) }, `the note about ${about} can not be written`);
        return false;
      }
    },
    async forget() {
      await files.remove(path).catch(() => undefined);
    },
  };
}
