/**
 * Gives DRBD's fence-peer handler advance notice of the peers that are off while a resource is being promoted here. The
 * shell handler reads a file, because starting Node.js for each of thirty disks would take longer than the failover.
 */
import { type Files, HostError, type Log } from '#src/base/ports.ts';

export interface ProvenOff {
  /** Writes the peers that are currently confirmed off for the resource, if any. Never rejects. */
  notify(resource: string): Promise<void>;
  /** Removes the notice. Never rejects. */
  over(resource: string): Promise<void>;
}

export interface ProvenOffDeps {
  readonly files: Files;
  readonly runDirectory: string;
  /** Nodes confirmed off for the resource, if the local data is up to date. They are then treated as reported. */
  readonly names: (resource: string) => Promise<readonly string[]>;
  readonly log: Log;
}

/**
 * How long a notice is valid, in seconds. A killed daemon may leave the file behind, but no host can boot and be lost
 * again within this time.
 */
const VALID_S = 10;
const UPTIME = '/proc/uptime';

export function createProvenOff({ files, runDirectory, names, log }: ProvenOffDeps): ProvenOff {
  const path = (resource: string): string => `${runDirectory}/drbd-off-${resource}`;

  async function attempt(work: Promise<void>): Promise<void> {
    await work.catch((error: unknown) => {
      if (!(error instanceof HostError)) throw error;
      log.warn(
        { error: error.message },
        "cannot notify DRBD's handler in advance; it will query the daemon instead",
      );
    });
  }

  async function write(resource: string): Promise<void> {
    // A daemon that was killed during a start may have left a file, and the peer may have returned since.
    await files.remove(path(resource));
    const off = await names(resource);
    const uptime = off.length === 0 ? undefined : await files.read(UPTIME);
    if (uptime === undefined) return;
    const until = Math.floor(Number.parseFloat(new TextDecoder().decode(uptime))) + VALID_S;
    const text = `${until} ${off.join(' ')}\n`;
    await files.writeDurably(path(resource), new TextEncoder().encode(text), 0o600);
  }

  return {
    notify: (resource) => attempt(write(resource)),
    over: (resource) => attempt(files.remove(path(resource))),
  };
}
