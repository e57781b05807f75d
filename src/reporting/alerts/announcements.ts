/** What each target has received. It is stored, so that a restart neither repeats an alert nor loses an open incident. */

import { type Announced, Announcements } from '#src/cluster/base/alert-report.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import type { AlertTarget } from '#src/config/model.ts';
import { parseJson } from '#src/host/json.ts';
import { createQueue } from '#src/host/queue.ts';
import { checksum } from '#src/wire/checksum.ts';
import type { PartContext } from '../part.ts';

type ByKey = Readonly<Record<string, Announced>>;

export interface AnnouncementStore {
  /** Never rejects. */
  load(): Promise<void>;
  of(target: AlertTarget): Announced | undefined;
  all(): ByKey;
  /** Adopts the entries that are later than the known ones. */
  merge(entries: ByKey): void;
}

const FORMAT = 1;

/** A target with a new destination knows nothing yet. The destination is hashed, because it may be a secret. */
export function keyOf({ kind, target, severity }: AlertTarget): string {
  return checksum(`${kind} ${severity} ${target}`).slice(0, 16);
}

export function createAnnouncementStore({
  ports: { files },
  log,
  config,
  memo,
  path,
}: Pick<PartContext, 'ports' | 'log' | 'config' | 'memo'> & {
  readonly path: string | undefined;
}): AnnouncementStore {
  /** The file may be unwritable. */
  const remembered = memo<ByKey>('announced');
  const known = new Map(Object.entries(remembered.get() ?? {}));
  const writes = createQueue();

  function adopt(entries: ByKey): boolean {
    const later = Object.entries(entries).filter(([key, { order }]) => order > (known.get(key)?.order ?? -1));
    for (const [key, entry] of later) known.set(key, entry);
    return later.length > 0;
  }

  function all(): ByKey {
    const keys = (config().alerts ?? []).map(keyOf);
    return Object.fromEntries([...known].filter(([key]) => keys.includes(key)));
  }

  async function save(file: string): Promise<void> {
    const text = JSON.stringify({ format: FORMAT, announced: all() });
    await files
      .writeDurably(file, new TextEncoder().encode(text), 0o600)
      .catch((error: unknown) =>
        log.warn({ file, error: String(error) }, 'cannot save the delivered alerts'),
      );
  }

  return {
    async load() {
      if (path === undefined) return;
      try {
        const bytes = await files.read(path);
        const stored = parseJson(new TextDecoder().decode(bytes)) as
          | { readonly announced?: unknown }
          | undefined;
        if (conforms(Announcements, stored?.announced)) adopt(stored.announced);
      } catch (error) {
        log.warn({ file: path, error: String(error) }, 'cannot read the delivered alerts');
      }
    },
    of: (target) => known.get(keyOf(target)),
    all,
    merge(entries) {
      if (!adopt(entries)) return;
      remembered.set(all());
      if (path !== undefined) void writes(() => save(path));
    },
  };
}
