/**
 * Tells DRBD's fence-peer handler in advance which peers are off, while a resource is promoted here: the handler's
 * shell reads a file, as a start of Node.js for each of thirty disks would take longer than the whole failover.
 */
import { type Files, HostError, type Log } from '#src/host/ports.ts';

export interface ProvenOff {
  /** Writes down what is proven for the resource now, if anything. Never rejects. */
  tell(resource: string): Promise<void>;
  /** Takes it back. Never rejects. */
  over(resource: string): Promise<void>;
}

export interface ProvenOffDeps {
  readonly files: Files;
  readonly runFolder: string;
  /** Names of the nodes that are proven off for that resource, if all its data is here. They count as told from then on. */
  readonly names: (resource: string) => Promise<readonly string[]>;
  readonly log: Log;
}

/** The handler may find the file of a daemon that was killed: no host boots and is lost again in that time. */
const VALID_S = 10;
const UPTIME = '/proc/uptime';

export function createProvenOff({ files, runFolder, names, log }: ProvenOffDeps): ProvenOff {
  const path = (resource: string): string => `${runFolder}/drbd-off-${resource}`;

  async function attempt(work: Promise<void>): Promise<void> {
    await work.catch((error: unknown) => {
      if (!(error instanceof HostError)) throw error;
      log.warn({ error: error.message }, "DRBD's handler could not be told in advance: it asks instead");
    });
  }

  async function write(resource: string): Promise<void> {
    // A daemon that was killed during a start has left its own, and the peer may have come back since.
    await files.remove(path(resource));
    const off = await names(resource);
    const uptime = off.length === 0 ? undefined : await files.read(UPTIME);
    if (uptime === undefined) return;
    const until = Math.floor(Number.parseFloat(new TextDecoder().decode(uptime))) + VALID_S;
    const text = `${until} ${off.join(' ')}\n`;
    await files.writeDurably(path(resource), new TextEncoder().encode(text), 0o600);
  }

  return {
    tell: (resource) => attempt(write(resource)),
    over: (resource) => attempt(files.remove(path(resource))),
  };
}
