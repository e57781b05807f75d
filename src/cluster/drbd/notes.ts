/**
 * State of DRBD calls that must survive a daemon restart: which resources are suspended, and which fence was reported
 * for each. It is stored in the run directory, because a reboot makes all of it obsolete.
 */
import type { DrbdPeerHints } from '#src/api/types/commands.ts';
import type { Files, Log } from '#src/base/ports.ts';
import { createSharedRuns } from '#src/base/queue.ts';

export interface DrbdNote extends DrbdPeerHints {
  readonly resource: string;
}

export interface DrbdNotes {
  /** Reads the calls with suspended I/O, including those recorded by handlers that found no daemon. Never rejects. */
  read(): Promise<readonly DrbdNote[]>;
  /** Records that DRBD was given this proof. `key` identifies the resource and the peer. */
  markReported(key: string, proof: string): void;
  reportedProof(key: string): string | undefined;
  /** Like `reportedProof`, but only for reports by this daemon, which can detect whether the peer has reconnected since. */
  reportedByThisDaemon(key: string): string | undefined;
  /** Called when the peer has reconnected since the report. */
  forgetHere(key: string): void;
  /**
   * Replaces the stored calls, but only after those of the previous daemon have been read. Never rejects, because a
   * write failure must not block an answer.
   */
  write(frozen: readonly DrbdNote[]): Promise<void>;
}

/** A handler that finds no daemon records its call in `drbd-call-RESOURCE.json` in the run directory. */
const CALL_FILE = /^drbd-call-.*\.json$/;

const FORMAT = 1;

export function createDrbdNotes(files: Files, directory: string, log: Log): DrbdNotes {
  const path = `${directory}/drbd.json`;
  const reported = new Map<string, string>();
  const reportedHere = new Map<string, string>();
  let isRead = false;
  let last = '';
  let writing: Promise<void> = Promise.resolve();
  const shareWrite = createSharedRuns<void>();

  async function load(file: string): Promise<unknown> {
    try {
      const bytes = await files.read(file);
      return bytes === undefined ? undefined : (JSON.parse(new TextDecoder().decode(bytes)) as unknown);
    } catch (error) {
      log.warn({ file, error: String(error) }, 'cannot read a stored DRBD fence-peer call');
      return undefined;
    }
  }

  return {
    async read() {
      const own = (await load(path)) as Readonly<Record<string, unknown>> | null | undefined;
      const format = own?.['format'] ?? FORMAT;
      if (format !== FORMAT)
        log.warn({ file: path, format }, 'the DRBD state file has a newer format; ignoring unknown fields');
      for (const [key, proof] of Object.entries(own?.['told'] ?? {}))
        if (typeof proof === 'string') reported.set(key, proof);
      const names = await files.list(directory).catch(() => []);
      const left: unknown[] = [];
      for (const name of names.filter((one) => CALL_FILE.test(one))) {
        left.push(await load(`${directory}/${name}`));
        await files.remove(`${directory}/${name}`).catch(() => undefined);
      }
      isRead = true;
      // A host without DRBD needs no file.
      if (own === undefined) last = JSON.stringify({ format: FORMAT, frozen: [], told: {} });
      const noted = Array.isArray(own?.['frozen']) ? (own['frozen'] as unknown[]) : [];
      return [...noted, ...left].flatMap(asNote);
    },
    markReported(key, proof) {
      reported.set(key, proof);
      reportedHere.set(key, proof);
    },
    reportedProof: (key) => reported.get(key),
    reportedByThisDaemon: (key) => reportedHere.get(key),
    forgetHere: (key) => void reportedHere.delete(key),
    write(frozen) {
      if (!isRead) return writing;
      const text = JSON.stringify({ format: FORMAT, frozen, told: Object.fromEntries(reported) });
      if (text === last) return writing;
      last = text;
      writing = shareWrite(path, () => files.writeDurably(path, new TextEncoder().encode(last), 0o600)).catch(
        (error: unknown) => log.warn({ error: String(error) }, 'cannot save the DRBD fence-peer calls'),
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
