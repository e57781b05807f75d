/** Decides from libvirt's job statistics whether a migration has stopped making progress. */
import { durationText } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import type { JobInfo } from '#src/libvirt/readings.ts';

/** The target allocates the guest's memory before the transfer, and completes the migration afterward. */
const SETUP_MS: Millis = 10 * 60_000;
/** libvirt does not respond while QEMU frees the guest's memory, which takes about a second per GiB. */
const SILENCE_MS: Millis = 30 * 60_000;
const STALL_MS: Millis = 2 * 60_000;
/** This is long enough for a burst of activity in the guest to end. */
const CONVERGE_MS: Millis = 5 * 60_000;
/** A large guest needs longer than CONVERGE_MS for one pass, and a single larger pass proves nothing. */
const FUTILE_PASSES = 3;

export interface Stall {
  /** `transfer`: no memory is being sent. `convergence`: the guest changes it as fast as it is sent. */
  readonly kind: 'transfer' | 'convergence';
  readonly message: string;
}

export interface StallDetector {
  sample(job: JobInfo, now: Millis): void;
  stall(now: Millis): Stall | undefined;
}

/**
 * The remaining memory falls to almost zero in every pass, so its minimum means nothing. A migration converges if a pass
 * begins with less memory than all earlier passes, or if auto-converge has throttled the guest further.
 */
export function createStallDetector(begun: Millis): StallDetector {
  let last: JobInfo | undefined;
  let sampledAt = begun;
  let sentAt = begun;
  let smallestPass = Infinity;
  let strongestThrottle = 0;
  let improved = { at: begun, pass: 1 };

  return {
    sample(job, now) {
      const { processed, remaining, total, iteration: pass = 1, throttle = 0 } = job;
      if (processed > (last?.processed ?? 0) || remaining < (last?.remaining ?? 0)) sentAt = now;
      if (total > 0 && processed > 0) {
        const isSmaller = pass > 1 && pass !== last?.iteration && remaining < smallestPass;
        if (isSmaller) smallestPass = remaining;
        if (isSmaller || throttle > strongestThrottle) improved = { at: now, pass };
        strongestThrottle = Math.max(strongestThrottle, throttle);
      }
      last = job;
      sampledAt = now;
    },
    stall(now) {
      if (now - sampledAt >= SILENCE_MS)
        return { kind: 'transfer', message: `libvirt reported no progress for ${durationText(SILENCE_MS)}` };
      const isTransferring = last !== undefined && last.processed > 0 && last.remaining > 0;
      const limit = isTransferring ? STALL_MS : SETUP_MS;
      if (sampledAt - sentAt >= limit)
        return { kind: 'transfer', message: `the migration sent no memory for ${durationText(limit)}` };
      const futile = (last?.iteration ?? 1) - improved.pass;
      if (!isTransferring || futile < FUTILE_PASSES || sampledAt - improved.at < CONVERGE_MS)
        return undefined;
      const message = `the migration does not converge: in the last ${futile} passes, the guest changed its memory as fast as it was transferred`;
      return { kind: 'convergence', message };
    },
  };
}
