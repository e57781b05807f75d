/** What each target has received, and what it has yet to receive. It is stored, so that a restart neither repeats nor loses an alert. */
import { type Infer, list, number, object, record, text } from '#src/api/types/schema.ts';
import { checksum } from '#src/base/checksum.ts';
import { parseJson } from '#src/base/json.ts';
import { createQueue } from '#src/base/queue.ts';
import { type Announced, Announcements, Problem } from '#src/cluster/base/alert-report.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import type { AlertTarget } from '#src/config/model.ts';
import type { PartContext } from '../part.ts';

type ByKey = Readonly<Record<string, Announced>>;

/** An Occurrence, with the wall-clock times and the length of its series. */
export type Outage = Infer<typeof Outage>;
const Outage = object({
  code: text(),
  subject: text(),
  instance: text(),
  text: text(),
  remedy: text(),
  first: number(),
  at: number(),
  count: number(),
});

type Backlog = Infer<typeof Backlog>;
const Backlog = object({
  /** The outages of the events up to this number have been recorded. */
  sequence: number(),
  outages: list(Outage),
  /** By target, the critical problems that have settled since the alert whose `order` is `after`. */
  unreported: record(object({ after: number(), problems: list(Problem) })),
});

export interface AlertStore {
  /** Never rejects. */
  load(): Promise<void>;
  of(target: AlertTarget): Announced | undefined;
  all(): ByKey;
  /** Adopts the entries that are later than the known ones. */
  merge(entries: ByKey): void;
  /** This and `update` are valid only after `load`. */
  backlog(): Backlog;
  update(changes: Partial<Backlog>): void;
}

const FORMAT = 1;

/** A target with a new destination knows nothing yet. The destination is hashed, because it may be a secret. */
export function keyOf({ kind, target, severity }: AlertTarget): string {
  return checksum(`${kind} ${severity} ${target}`).slice(0, 16);
}

export function createAlertStore({
  ports: { files },
  log,
  config,
  memo,
  events,
  alertsPath: file,
}: Pick<PartContext, 'ports' | 'log' | 'config' | 'memo' | 'events' | 'alertsPath'>): AlertStore {
  /** The file may be unwritable. */
  const remembered = memo<ByKey>('announced');
  const kept = memo<Backlog>('backlog');
  const known = new Map(Object.entries(remembered.get() ?? {}));
  const inTurn = createQueue();
  const backlog = (): Backlog => kept.get() ?? { sequence: 0, outages: [], unreported: {} };

  function adopt(entries: ByKey): boolean {
    const later = Object.entries(entries).filter(([key, { order }]) => order > (known.get(key)?.order ?? -1));
    for (const [key, entry] of later) known.set(key, entry);
    return later.length > 0;
  }

  function ofTargets<T>(entries: Iterable<readonly [string, T]>): Readonly<Record<string, T>> {
    const keys = (config().alerts ?? []).map(keyOf);
    return Object.fromEntries([...entries].filter(([key]) => keys.includes(key)));
  }

  const all = (): ByKey => ofTargets(known);

  async function save(): Promise<void> {
    // A file that has not been read yet must not be replaced.
    if (kept.get() === undefined) return;
    const unreported = ofTargets(Object.entries(backlog().unreported));
    const json = JSON.stringify({ format: FORMAT, announced: all(), backlog: { ...backlog(), unreported } });
    await files
      .writeDurably(file, new TextEncoder().encode(json), 0o600)
      .catch((error: unknown) =>
        log.warn({ file, error: String(error) }, 'cannot save the state of the alerts'),
      );
  }

  async function load(): Promise<void> {
    // Without a file, the targets are new, so they do not receive earlier outages.
    const fresh = { ...backlog(), sequence: events().at(-1)?.sequence ?? 0 };
    const bytes = await files.read(file).catch((error: unknown) => {
      log.warn({ file, error: String(error) }, 'cannot read the state of the alerts');
    });
    const stored = parseJson(new TextDecoder().decode(bytes ?? undefined)) as
      | { readonly announced?: unknown; readonly backlog?: unknown }
      | undefined;
    if (conforms(Announcements, stored?.announced)) adopt(stored.announced);
    if (kept.get() !== undefined) return;
    if (conforms(Backlog, stored?.backlog)) return kept.set(stored.backlog);
    kept.set(fresh);
    void inTurn(save);
  }

  return {
    load: () => inTurn(load),
    of: (target) => known.get(keyOf(target)),
    all,
    merge(entries) {
      if (!adopt(entries)) return;
      remembered.set(all());
      void inTurn(save);
    },
    backlog,
    update(changes) {
      const next = { ...backlog(), ...changes };
      if (JSON.stringify(next) === JSON.stringify(backlog())) return;
      kept.set(next);
      void inTurn(save);
    },
  };
}
