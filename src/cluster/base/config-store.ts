/**
 * Persistent store of the cluster.xml versions that this node has seen. It holds the content of each version, and who
 * applied it, when and why. This node acknowledges a version only after writing it to disk.
 */

import { checksum } from '#src/base/checksum.ts';
import { type Files, HostError, type Log } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import { LaterFormatError } from '#src/wire/stored.ts';
import { asHistory, HISTORY_FORMAT, type HistoryEntry, historyText } from './config-history.ts';

export interface ConfigStore {
  /** Must be called first. Rejects with LaterFormatError if the history has a newer format. */
  open(): Promise<void>;
  /** Resolves when the text is on disk. Rejects with HostError. */
  put(version: number, digest: string, text: string): Promise<void>;
  /** The text with that digest; undefined when it is missing or damaged. Never rejects. */
  get(digest: string): Promise<string | undefined>;
  /** Path of the file that `put` writes. */
  pathOf(version: number, digest: string): string;
  /**
   * Records that this version became active here, and deletes old versions that are no longer needed. Never rejects.
   */
  note(entry: HistoryEntry): Promise<void>;
  /** Entries, newest first. Never rejects. */
  history(): Promise<readonly HistoryEntry[]>;
}

/** Number of versions to retain. */
const KEPT = 20;
const HISTORY = 'history.json';
const ALTERNATIVE_REMEDY = 'or move the file away, which loses only the record of who applied each version';

export function createConfigStore(files: Files, directory: string, log: Log): ConfigStore {
  const nameOf = (version: number, digest: string): string => `${version}-${digest.slice(0, 32)}.xml`;
  const pathOf = (version: number, digest: string): string => `${directory}/${nameOf(version, digest)}`;
  const enqueue = createQueue();

  async function nameWith(digest: string): Promise<string | undefined> {
    const names = await files.list(directory);
    return names.find((name) => name.endsWith(`-${digest.slice(0, 32)}.xml`));
  }

  async function read(name: string): Promise<string | undefined> {
    const bytes = await files.read(`${directory}/${name}`);
    return bytes === undefined ? undefined : Buffer.from(bytes).toString('utf8');
  }

  async function readHistory(): Promise<readonly HistoryEntry[]> {
    try {
      const found = asHistory(await read(HISTORY));
      if (found.problem !== undefined)
        log.warn({ file: `${directory}/${HISTORY}` }, `the configuration history is ${found.problem}`);
      return found.entries;
    } catch (error) {
      log.warn({ directory, error }, 'cannot read the configuration history');
      return [];
    }
  }

  async function add(entry: HistoryEntry): Promise<void> {
    const before = await readHistory();
    if (before[0]?.digest === entry.digest) return;
    const history = [entry, ...before].slice(0, KEPT);
    await files.makeDirectory(directory, 0o700);
    await files.writeDurably(`${directory}/${HISTORY}`, Buffer.from(historyText(history)), 0o600);
    await forget(entry.version, new Set(history.map(({ version, digest }) => nameOf(version, digest))));
  }

  /**
   * Deletes old versions that the history does not list. Because the history may have been lost, the newest unlisted
   * versions are kept, up to a total of KEPT.
   */
  async function forget(version: number, listed: ReadonlySet<string>): Promise<void> {
    const number = (name: string): number => Number.parseInt(name, 10);
    // A higher version is never deleted, because it may be about to become active.
    const others = (await files.list(directory))
      .filter((name) => name.endsWith('.xml') && !listed.has(name) && number(name) < version)
      .toSorted((a, b) => number(b) - number(a));
    for (const name of others.slice(KEPT - listed.size)) await files.remove(`${directory}/${name}`);
  }

  return {
    pathOf,
    async open() {
      const { later } = asHistory(await read(HISTORY));
      if (later !== undefined)
        throw new LaterFormatError(`${directory}/${HISTORY}`, HISTORY_FORMAT, later, ALTERNATIVE_REMEDY);
    },
    async put(version, digest, text) {
      await files.makeDirectory(directory, 0o700);
      const path = pathOf(version, digest);
      const existing = await read(nameOf(version, digest)).catch(() => undefined);
      if (existing !== text) await files.writeDurably(path, Buffer.from(text), 0o600);
    },
    async get(digest) {
      try {
        const name = await nameWith(digest);
        const text = name === undefined ? undefined : await read(name);
        return text !== undefined && checksum(text) === digest ? text : undefined;
      } catch (error) {
        if (!(error instanceof HostError)) throw error;
        return undefined;
      }
    },
    note: (entry) =>
      enqueue(() => add(entry)).catch((error: unknown) =>
        log.warn({ directory, error }, 'cannot update the configuration history'),
      ),
    history: readHistory,
  };
}
