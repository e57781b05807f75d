/**
 * Remembers, across reboots, what this node last exchanged with the cluster for each guest. The baseline distinguishes
 * a local copy that is outdated from one that an operator has edited.
 */
import { parseJson } from '#src/base/json.ts';
import type { Files } from '#src/base/ports.ts';
import type { Part } from '#src/cluster/ledger/guest-records.ts';

interface PartBaseline {
  readonly cluster: string;
  /**
   * The digest of the local copy. It differs from `cluster` if the local libvirt version formats the XML differently.
   */
  readonly local: string;
  /** The digest of the version that was replaced when this node published its own. */
  readonly replaces?: string | undefined;
}

export type Baseline = { readonly [part in Part]?: PartBaseline | undefined } & {
  /**
   * Set while this node is the last one known to have run the guest. The value identifies the usage record that was in
   * the ledger when the guest ran here.
   */
  readonly ranHere?: string | undefined;
  /**
   * The snapshots that the cluster had at the last exchange. Only these are removed here when they disappear from it.
   */
  readonly snapshotIds?: readonly string[];
};

export interface Baselines {
  /** Rejects when the disk cannot be read. */
  get(guest: string): Promise<Baseline>;
  /** Rejects when the disk cannot be written. The change then lasts until the daemon exits. */
  update(guest: string, change: Baseline): Promise<void>;
  /** Saves a copy of a definition or other state that is about to be overwritten. Rejects when that fails. */
  saveReplaced(guest: string, part: Part, text: string): Promise<void>;
  replacedPath(guest: string, part: Part): string;
  /** Removes the baseline of a guest that is no longer managed. Never rejects. */
  forget(guest: string): Promise<void>;
}

export function createBaselines(
  files: Pick<Files, 'read' | 'writeDurably' | 'makeDirectory' | 'remove'>,
  directory: string,
): Baselines {
  const cache = new Map<string, Baseline>();
  const pathOf = (guest: string): string => `${directory}/baselines/${encodeURIComponent(guest)}.json`;
  const replacedPath = (guest: string, part: Part): string =>
    `${directory}/replaced/${encodeURIComponent(guest)}.${part === 'definition' ? 'xml' : part}`;

  async function write(path: string, text: string): Promise<void> {
    await files.makeDirectory(path.slice(0, path.lastIndexOf('/')), 0o700);
    await files.writeDurably(path, Buffer.from(text), 0o600);
  }

  async function get(guest: string): Promise<Baseline> {
    const baseline = cache.get(guest) ?? parse(await files.read(pathOf(guest)));
    cache.set(guest, baseline);
    return baseline;
  }

  return {
    get,
    async update(guest, change) {
      const before = await get(guest);
      const after = { ...before, ...change };
      cache.set(guest, after);
      if (JSON.stringify(after) !== JSON.stringify(before)) await write(pathOf(guest), JSON.stringify(after));
    },
    saveReplaced: (guest, part, text) => write(replacedPath(guest, part), text),
    replacedPath,
    async forget(guest) {
      cache.delete(guest);
      await files.remove(pathOf(guest)).catch(() => undefined);
    },
  };
}

/** A missing or damaged baseline is safe: the cluster's state then takes precedence. */
function parse(bytes: Uint8Array | undefined): Baseline {
  return parseJson<Baseline | null>(new TextDecoder().decode(bytes)) ?? {};
}
