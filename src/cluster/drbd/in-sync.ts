/**
 * Records when each resource was last seen in sync with its peer, in a file that survives a power loss. An operator who
 * has to choose between two copies needs to know how old this one may be.
 */
import type { Files, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';

export interface InSyncDeps extends Pick<NodeContext, 'clock' | 'log'> {
  readonly files: Files;
  /** File in the state directory; undefined if nothing is stored. */
  readonly path: string | undefined;
  /** The resources in cluster.xml that are currently in sync with their peers. */
  readonly now: () => readonly string[];
}

export interface InSync {
  start(): Promise<void>;
  /** Wall-clock ms, at most a minute early; undefined if the resource was never seen in sync. */
  last(resource: string): Millis | undefined;
  stop(): void;
}

const FORMAT = 1;
const FIRST_MS: Millis = 10_000;
const EVERY_MS: Millis = 60_000;

export function createInSync({ files, path, now, clock, log }: InSyncDeps): InSync {
  const times = new Map<string, Millis>();
  const loop = createLoop(clock, note, FIRST_MS);

  async function load(file: string): Promise<void> {
    const bytes = await files.read(file);
    if (bytes === undefined) return;
    const { inSync } = JSON.parse(new TextDecoder().decode(bytes)) as { readonly inSync?: object };
    for (const [resource, at] of Object.entries(inSync ?? {}))
      if (typeof at === 'number') times.set(resource, at);
  }

  async function note(): Promise<Millis> {
    const resources = now();
    for (const resource of resources) times.set(resource, clock.wall());
    const text = JSON.stringify({ format: FORMAT, inSync: Object.fromEntries(times) });
    if (path !== undefined && resources.length > 0)
      await files
        .writeDurably(path, new TextEncoder().encode(text), 0o600)
        .catch((error: unknown) =>
          log.warn({ file: path, error: String(error) }, 'cannot save the last DRBD sync times'),
        );
    return EVERY_MS;
  }

  return {
    async start() {
      if (path === undefined) return;
      await load(path).catch((error: unknown) =>
        log.warn({ file: path, error: String(error) }, 'cannot read the last DRBD sync times'),
      );
      loop.start();
    },
    last: (resource) => (now().includes(resource) ? clock.wall() : times.get(resource)),
    stop: loop.stop,
  };
}
