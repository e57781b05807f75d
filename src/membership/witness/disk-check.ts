/**
 * Tracks whether the witness can store a vote. A renewal needs no write, so a failed disk would otherwise go unnoticed until
 * a failover needs it.
 */
import { type Clock, HostError, type Log, type Millis } from '#src/base/ports.ts';

export interface DiskCheckDeps {
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  /** Writes the current vote again. Rejects with HostError. */
  readonly probe: () => Promise<void>;
  /** How long a write may take. */
  readonly limit: () => Millis;
}

export interface DiskCheck {
  /** Runs a write, and resolves with whether it succeeded. */
  write(work: () => Promise<void>): Promise<boolean>;
  /** Why the next vote may not be stored in time. Starts a test write if one is due, without waiting for it. */
  fault(): string | undefined;
}

/** The nodes learn of a fault within a minute, including two slow writes. A flash card gets about 2,000 small writes per day. */
const INTERVAL_MS: Millis = 40_000;
/** A fault suspends self-fencing, so its end must be detected soon. */
const RETRY_MS: Millis = 10_000;

export function createDiskCheck({ clock, log, probe, limit }: DiskCheckDeps): DiskCheck {
  let fault: string | undefined;
  let probeAt: Millis = -Infinity;
  let wasSlow = false;
  /** Set during a test write. */
  let overdueAt: Millis | undefined;
  const slow = (): string => `a write takes longer than ${limit() / 1_000} s`;

  function record(next: string | undefined): void {
    if (next !== undefined && next !== fault) log.error({ reason: next }, 'cannot store a vote');
    if (next === undefined && fault !== undefined) log.info({}, 'can store a vote again');
    fault = next;
  }

  async function write(work: () => Promise<void>): Promise<boolean> {
    const began = clock.now();
    try {
      await work();
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      record(error.message);
      probeAt = clock.now() + RETRY_MS;
      return false;
    }
    const isSlow = clock.now() - began > limit();
    // A healthy flash card stalls now and then, so only an immediate second write proves that the disk is slow.
    if (wasSlow || !isSlow) record(isSlow ? slow() : undefined);
    probeAt = clock.now() + (isSlow ? (wasSlow ? RETRY_MS : 0) : INTERVAL_MS);
    wasSlow = isSlow;
    return true;
  }

  return {
    write,
    fault() {
      if (overdueAt !== undefined) {
        if (clock.now() > overdueAt) record(slow());
      } else if (clock.now() >= probeAt) {
        overdueAt = clock.now() + (wasSlow ? 1 : 2) * limit();
        void write(probe).then(() => {
          overdueAt = undefined;
        });
      }
      return fault;
    },
  };
}
