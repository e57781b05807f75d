/**
 * Notes on DRBD's calls that must survive a restart of the daemon: whose I/O is frozen, and which fence has been told
 * to which resource. Stored in the run folder, as all of it is over when the host reboots.
 */

import type { DrbdPeerHints } from '#src/api/types/commands.ts';
import type { Files, Log } from '#src/host/ports.ts';

export interface DrbdNote extends DrbdPeerHints {
  readonly resource: string;
}

export interface DrbdNotes {
  /** Reads the calls whose I/O was frozen, also those that handlers noted without a daemon. Never rejects. */
  read(): Promise<readonly DrbdNote[]>;
  /** Notes that the proof has been told for `key`. */
  tell(key: string, proof: string): void;
  told(key: string): string | undefined;
  /** The same, but only what this daemon has told: it knows whether the peer has been connected since. */
  toldHere(key: string): string | undefined;
  /** The peer has been connected since. */
  forgetHere(key: string): void;
  /**
   * Replaces the notes on frozen calls, once those of the last daemon have been read. Never rejects; a note that can't be
   * written costs no answer.
   */
  write(frozen: readonly DrbdNote[]): Promise<void>;
}

/** A handler that finds no daemon leaves its call in a file `drbd-call-RESOURCE.json` of the run folder. */
const CALL_FILE = /^drbd-call-.*\.json$/;

const FORMAT = 1;

export function createDrbdNotes(files: Files, folder: string, log: Log): DrbdNotes {
  const path = `${folder}/drbd.json`;
  const told = new Map<string, string>();
  const toldHere = new Map<string, string>();
  let isRead = false;
  let last = '';
  let writing: Promise<void> = Promise.resolve();

  async function load(file: string): Promise<unknown> {
    try {
      const bytes = await files.read(file);
      return bytes === undefined ? undefined : (JSON.parse(new TextDecoder().decode(bytes)) as unknown);
    } catch (error) {
      log.warn({ file, error: String(error) }, 'a note of a call by DRBD could not be read');
      return undefined;
    }
  }

  return {
    async read() {
      const own = (await load(path)) as Readonly<Record<string, unknown>> | null | undefined;
      const format = own?.['format'] ?? FORMAT;
      if (format !== FORMAT)
        log.warn(
          { file: path, format },
          'the notes about DRBD are of a later version: what is known of them counts',
        );
      for (const [key, proof] of Object.entries(own?.['told'] ?? {}))
        if (typeof proof === 'string') told.set(key, proof);
      const names = await files.list(folder).catch(() => []);
      const left: unknown[] = [];
      for (const name of names.filter((one) => CALL_FILE.test(one))) {
        left.push(await load(`${folder}/${name}`));
        await files.remove(`${folder}/${name}`).catch(() => undefined);
      }
      isRead = true;
      const noted = Array.isArray(own?.['frozen']) ? (own['frozen'] as unknown[]) : [];
      return [...noted, ...left].flatMap(asNote);
    },
    tell(key, proof) {
      told.set(key, proof);
      toldHere.set(key, proof);
    },
    told: (key) => told.get(key),
    toldHere: (key) => toldHere.get(key),
    forgetHere: (key) => void toldHere.delete(key),
    write(frozen) {
      if (!isRead) return writing;
      const text = JSON.stringify({ format: FORMAT, frozen, told: Object.fromEntries(told) });
      if (text === last) return writing;
      last = text;
      writing = writing
        .then(() => files.writeDurably(path, new TextEncoder().encode(text), 0o600))
        .catch((error: unknown) =>
          log.warn({ error: String(error) }, 'the calls of DRBD could not be noted'),
        );
      return writing;
    },
  };
}

function asNote(value: unknown): readonly DrbdNote[] {
  if (typeof value !== 'object' || value === null) return [];
  const { resource, names, address, peerId } = value as Readonly<Record<string, unknown>>;
  if (typeof resource !== 'string' || resource === '' || !Array.isArray(names)) return [];
  const known = typeof peerId === 'number' ? { peerId } : {};
  const texts = names.filter((name) => typeof name === 'string');
  return [{ resource, names: texts, address: typeof address === 'string' ? address : '', ...known }];
}
