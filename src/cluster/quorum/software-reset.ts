/**
 * Some watchdogs accept feeding, but never reset their host. A node with `<method name="self">` therefore also resets
 * itself in software, two timeouts after its permission to feed has ended. A working watchdog expires after one timeout,
 * and the other nodes wait for three (ledger/watchdog-terms.ts).
 *
 * The time depends only on the permission, so a device that hangs or fails does not cause this reset.
 */
import type { Clock, Millis, ResetTimer } from '#src/base/ports.ts';
import { latestReset } from '#src/cluster/ledger/watchdog-terms.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { WatchdogState } from './watchdog-machine.ts';
import type { WatchdogNote } from './watchdog-note.ts';
import { type FeedingInput, judgeFeeding, leaseEnd } from './watchdog-policy.ts';

export interface SoftwareResetDeps {
  readonly clock: Clock;
  readonly timer: ResetTimer | undefined;
  /** Called when the host is first found running after the time of its reset. */
  readonly missed: () => void;
}

export interface SoftwareReset {
  /** Continues from the note of the previous daemon in this boot. */
  inherit(note: WatchdogNote): void;
  /** Postpones the reset if the watchdog may be fed. */
  postpone(state: WatchdogState, input: FeedingInput): void;
  /** Cancels the reset until the next call of `postpone`. */
  cancel(): void;
  /** Cancels the reset for the rest of this daemon's run. */
  end(): void;
  /** When this host was last found running although it should have been reset, in monotonic ms. */
  overdueAt(): Millis | undefined;
  warnings(): readonly Condition[];
}

/** The time from the end of the permission until the reset. */
export function resetDelay({ device, settings }: WatchdogState): Millis {
  return 2 * (device === undefined ? settings.timeout : latestReset(device));
}

/** Returns undefined if the reset must not be postponed. */
function resetTime(state: WatchdogState, input: FeedingInput): Millis | undefined {
  if (!judgeFeeding(input).feed) return undefined;
  return (state.settings.hasFeeder ? leaseEnd(input) : input.now) + resetDelay(state);
}

export function createSoftwareReset({ clock, timer, missed }: SoftwareResetDeps): SoftwareReset {
  let resetAt: Millis | undefined;
  let overdueAt: Millis | undefined;
  return {
    inherit({ hasMissedReset }) {
      resetAt = timer?.due();
      if (hasMissedReset) overdueAt = clock.now();
    },
    postpone(state, input) {
      const { device, lease, timeout } = state.settings;
      const at = resetTime(state, input);
      // The keeper may have postponed the reset while this daemon was stalled or starting.
      if (resetAt !== undefined && input.now > resetAt) resetAt = timer?.due() ?? resetAt;
      timer?.set(device, at);
      if (input.now > (resetAt ?? Infinity)) {
        const isFirst = overdueAt === undefined;
        overdueAt = input.now;
        if (isFirst) missed();
      }
      // If the previous daemon has left no time behind, the longest one is assumed.
      resetAt = at ?? resetAt ?? input.now + lease + 4 * timeout;
    },
    cancel() {
      timer?.cancel();
      resetAt = undefined;
    },
    end() {
      timer?.cancel();
      timer = undefined;
    },
    overdueAt: () => overdueAt,
    warnings() {
      const cause = timer?.failure();
      return cause === undefined ? [] : [condition('watchdog.no-software-reset', { cause })];
    },
  };
}
