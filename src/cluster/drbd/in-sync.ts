/**
 * Records when each resource was last seen in sync with its peer, in a file that survives a power loss. An operator who
 * has to choose between two copies needs to know how old this one may be.
 */
import { type Millis, readText } from '#src/base/ports.ts';
import type { DrbdContext } from './context.ts';

const FORMAT = 1;

export function createInSync({ files, inSyncPath: file, known, clock, log }: DrbdContext): {
  load(): Promise<void>;
  /** Records the resources that are in sync now. Never rejects. */
  save(): Promise<void>;
  /** Wall-clock ms, at most a minute early; undefined if the resource was never seen in sync. */
  last(resource: string): Millis | undefined;
} {
  const times = new Map<string, Millis>();
  const inSync = (): readonly string[] => known().flatMap(({ ready, name }) => (ready ? name : []));
  let isSaving = false;

  return {
    async load() {
      try {
        const text = file === undefined ? undefined : await readText(files, file);
        const stored = JSON.parse(text ?? '{}') as { readonly inSync?: object };
        for (const [resource, at] of Object.entries(stored.inSync ?? {}))
          if (typeof at === 'number') times.set(resource, at);
      } catch (error) {
        log.warn({ file, error: String(error) }, 'cannot read the last DRBD sync times');
      }
    },
    async save() {
      if (file === undefined || isSaving || inSync().length === 0) return;
      for (const resource of inSync()) times.set(resource, clock.wall());
      const text = JSON.stringify({ format: FORMAT, inSync: Object.fromEntries(times) });
      isSaving = true;
      await files
        .writeDurably(file, new TextEncoder().encode(text), 0o600)
        .catch((error: unknown) =>
          log.warn({ file, error: String(error) }, 'cannot save the last DRBD sync times'),
        );
      isSaving = false;
    },
    last: (resource) => (inSync().includes(resource) ? clock.wall() : times.get(resource)),
  };
}
