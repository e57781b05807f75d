/**
 * Stores the definitions, snapshot metadata and firmware state of guests on every member. Each of these is a text that
 * is kept in a file named after its digest. The ledger holds only the digest of the current version, and a member that
 * lacks the file fetches it from another member.
 */

import { checksum } from '#src/base/checksum.ts';
import type { Clock, Files, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { guestRecord, PARTS, type Part } from '#src/cluster/ledger/guest-records.ts';
import type { Ledger } from '#src/membership/types.ts';

export interface TextStoreDeps extends Pick<NodeContext, 'ledger' | 'log'> {
  /** A directory that survives a reboot. */
  readonly directory: string;
  readonly files: Pick<Files, 'read' | 'writeDurably' | 'makeDirectory' | 'remove' | 'list'>;
  /** The names of the managed guests. */
  readonly guests: () => Iterable<string>;
  /** Returns a text from another member, or undefined when none has it. Never rejects. */
  readonly fetch: (digest: string) => Promise<string | undefined>;
  readonly clock: Pick<Clock, 'now'>;
}

export interface TextStore {
  /** Writes a text to this node's disk. Rejects when that fails. */
  put(part: Part, text: string): Promise<void>;
  /** Returns a text from this node's disk, or undefined. Never rejects. */
  read(digest: string): Promise<string | undefined>;
  /** Returns a text from this node's disk or from another member, or undefined. Never rejects. */
  obtain(digest: string): Promise<string | undefined>;
  /** Fetches missing files whose digests are in the ledger, and deletes the files that are not. Returns when to repeat that. Never rejects. */
  reconcile(): Promise<Millis>;
}

/** The texts that the ledger refers to, by path. */
type Recorded = ReadonlyMap<string, { readonly part: Part; readonly digest: string }>;

/** How long a file is kept without a ledger record, because the file arrives before its record. */
const GRACE: Millis = 60_000;

export function createTextStore(deps: TextStoreDeps): TextStore {
  const { files, clock } = deps;
  // libvirt's hook reads the definitions, so nothing else may be in their directory.
  const definitions = `${deps.directory}/definitions`;
  const state = `${deps.directory}/state`;
  const pathOf = (part: Part, digest: string): string =>
    part === 'definition' ? `${definitions}/${digest}.xml` : `${state}/${digest}.txt`;
  /** The files on disk, with the time until which each is kept without a record. */
  let stored: Promise<Map<string, Millis>> | undefined;
  /** Several periodic checks read the definitions of all guests. */
  const definitionTexts = new Map<string, string>();
  let last: { readonly ledger: Ledger; readonly names: string; readonly recorded: Recorded } | undefined;

  async function list(): Promise<Map<string, Millis>> {
    const found = new Map<string, Millis>();
    for (const directory of [definitions, state]) {
      await files.makeDirectory(directory, 0o700);
      for (const name of await files.list(directory))
        if (/^[0-9a-f]{64}\.\w+$/.test(name)) found.set(`${directory}/${name}`, clock.now() + GRACE);
    }
    return found;
  }

  function index(): Promise<Map<string, Millis>> {
    stored ??= list().catch((error: unknown) => {
      stored = undefined;
      throw error;
    });
    return stored;
  }

  async function read(digest: string): Promise<string | undefined> {
    if (definitionTexts.has(digest)) return definitionTexts.get(digest);
    if (!/^[0-9a-f]{64}$/.test(digest)) return undefined;
    for (const path of [pathOf('definition', digest), pathOf('firmware', digest)]) {
      const bytes = await files.read(path).catch(() => undefined);
      const text = bytes === undefined ? undefined : Buffer.from(bytes).toString('utf8');
      if (text === undefined || checksum(text) !== digest) continue;
      if (path.startsWith(definitions)) definitionTexts.set(digest, text);
      return text;
    }
    return undefined;
  }

  async function obtain(digest: string): Promise<string | undefined> {
    const text = (await read(digest)) ?? (await deps.fetch(digest));
    return text !== undefined && checksum(text) === digest ? text : undefined;
  }

  async function put(part: Part, text: string): Promise<void> {
    const have = await index();
    const path = pathOf(part, checksum(text));
    if (have.has(path)) have.set(path, clock.now() + GRACE);
    await files.writeDurably(path, Buffer.from(text), 0o600);
    have.set(path, clock.now() + GRACE);
  }

  function recorded(): Recorded {
    const [ledger, guests] = [deps.ledger(), [...deps.guests()]];
    const names = guests.join('/');
    if (last?.ledger === ledger && last.names === names) return last.recorded;
    const entries = guests.flatMap((guest) =>
      PARTS.flatMap((part) => {
        const record = guestRecord(ledger, guest, part);
        return record === undefined
          ? []
          : [[pathOf(part, record.digest), { part, digest: record.digest }] as const];
      }),
    );
    last = { ledger, names, recorded: new Map(entries) };
    return last.recorded;
  }

  async function reconcile(): Promise<Millis> {
    const have = await index();
    for (const [path, { part, digest }] of recorded()) {
      const text = have.has(path) ? undefined : await obtain(digest);
      if (text !== undefined) await put(part, text);
    }
    const wanted = recorded();
    for (const [path, keptUntil] of have) {
      if (wanted.has(path) || clock.now() < keptUntil) continue;
      have.delete(path);
      await files.remove(path);
      definitionTexts.clear();
    }
    if (wanted.keys().some((path) => !have.has(path))) return clock.now();
    return Math.min(...[...have].flatMap(([path, keptUntil]) => (wanted.has(path) ? [] : keptUntil)));
  }

  return {
    put,
    read,
    obtain,
    reconcile: () =>
      reconcile().catch((error: unknown) => {
        deps.log.warn({ error }, 'cannot store the state of guests');
        return clock.now();
      }),
  };
}
