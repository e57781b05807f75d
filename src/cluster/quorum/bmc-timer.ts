/**
 * Tracks the gaps in feeding the BMC timer, which a peer may read as evidence of a stall.
 *
 * After a long gap between two feedings, this node yields to its peer (fencing/bmc-watchdog.ts). A BMC that hangs or is
 * slow causes such gaps continually, so the node would never fence. It therefore stops announcing the timer in its
 * heartbeats. A peer relies only on the last heartbeat that it has received, so gaps are ignored in each of these cases:
 *
 * - Every peer has acknowledged a heartbeat without the announcement.
 * - The last announcement is older than a deadtime and the timeout. A peer needs a timer that has been counting since
 *   before this node could have detected the loss, and no timer counts for that long.
 * - A slow BMC has accepted a feeding one deadtime after the last announcement. That shows a peer that missed the change
 *   that this node may be fencing.
 */
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { inSeconds } from '#src/cluster/fencing/messages.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { unfedLimit } from '#src/fencing/bmc-watchdog.ts';

/** What the heartbeats and the fence race need to know about this node's timer. */
export interface OwnTimer {
  /** Whether heartbeats announce that the peer may draw conclusions from the BMC timer. */
  feedsBmc(): boolean;
  /** Feeds the BMC timer now, if allowed. If the BMC does not confirm that in time, `stalledUntil` reports it. */
  feedBeforeFence(): Promise<void>;
  /**
   * The last time (monotonic ms) at which a peer reading the BMC timer could have concluded that this node had
   * stalled (fencing/bmc-watchdog.ts), or -Infinity if there was none.
   */
  stalledUntil(): Millis;
}

export interface GapTrackerDeps extends Pick<NodeContext, 'clock' | 'config'> {
  /** When this node sent the last heartbeat that every peer has acknowledged, or -Infinity. */
  readonly acknowledgedAt: () => Millis;
}

interface Feeder {
  state(): {
    /** Whether the BMC timer is being fed, and the last attempt has not failed. */
    readonly isFed: boolean;
    /** The earliest time at which the BMC can have received the last confirmed feeding. */
    readonly fedAt: Millis;
    readonly timeout: Millis;
    readonly pending: { readonly began: Millis; readonly done: Promise<void> } | undefined;
  };
  /** Begins a feeding, unless one is pending or feeding is not allowed. */
  feedNow(): void;
}

interface GapTracker extends OwnTimer {
  /** Must be called if an earlier daemon may have announced the timer, which has not been fed since. */
  inherit(): void;
  /** Must be called when the BMC has confirmed a feeding, before the state of the feeder changes. */
  confirmed(began: Millis): void;
  warnings(): readonly Condition[];
}

/** The BMC is treated as slow if it causes two long gaps within this time, and until it has caused none for as long. */
const SLOW_MS: Millis = 5 * 60_000;

export function createGapTracker(deps: GapTrackerDeps, feeder: Feeder): GapTracker {
  const { clock } = deps;
  /** The end of the last long gap between two feedings. */
  let unfedUntil: Millis = -Infinity;
  let announcedAt: Millis = -Infinity;
  /** When this node learned that every peer has received a heartbeat without the announcement. */
  let withdrawnAt: Millis = Infinity;
  /** When the BMC last caused a long gap. */
  let slowAt: Millis = -Infinity;
  let slow: { readonly since: Millis; readonly took: Millis; readonly isIgnored: boolean } | undefined;
  const stallLimit = (): Millis => unfedLimit(deps.config().heartbeat);

  function announce(): void {
    announcedAt = clock.now();
    withdrawnAt = Infinity;
  }

  function noteWithdrawal(): void {
    if (announcedAt === -Infinity || withdrawnAt < Infinity) return;
    // A heartbeat is sent slightly after its contents were collected.
    if (deps.acknowledgedAt() > announcedAt + deps.config().heartbeat.keepalive / 2)
      withdrawnAt = clock.now();
  }

  /** The time after which no peer can draw a conclusion from the timer, unless it is announced again. */
  function reliedOnUntil(): Millis {
    noteWithdrawal();
    return Math.min(withdrawnAt, announcedAt + deps.config().heartbeat.deadtime + feeder.state().timeout);
  }

  /** Records a gap if it is long or may become long. */
  function recordGap(isUnconfirmed = false): void {
    const { isFed, fedAt } = feeder.state();
    const isGap = isUnconfirmed || !isFed || clock.now() - fedAt >= stallLimit();
    if (isGap && slow?.isIgnored !== true)
      unfedUntil = Math.max(unfedUntil, Math.min(clock.now(), reliedOnUntil()));
  }

  /** Waits for the pending feeding, but only until this node is treated as stalled. */
  async function awaitFeeding(): Promise<void> {
    const { fedAt, pending } = feeder.state();
    const left = fedAt + stallLimit() - clock.now();
    if (pending !== undefined && left > 0) await waitAtMost(clock, left, pending.done);
  }

  return {
    inherit() {
      announce();
      unfedUntil = clock.now();
    },
    confirmed(began) {
      recordGap();
      const now = clock.now();
      const took = now - began;
      // A gap that ends with a quick write was caused by the daemon, not by the BMC.
      if (now - feeder.state().fedAt >= stallLimit() && took >= stallLimit() / 4) {
        if (now - slowAt < SLOW_MS) slow = { since: now, isIgnored: false, ...slow, took };
        slowAt = now;
      }
      if (now - slowAt >= SLOW_MS) slow = undefined;
      if (slow === undefined) announce();
      else if (began >= slow.since + deps.config().heartbeat.deadtime) slow = { ...slow, isIgnored: true };
    },
    feedsBmc() {
      const { isFed, pending } = feeder.state();
      const isAnnounced =
        isFed && slow === undefined && clock.now() - (pending?.began ?? Infinity) < stallLimit();
      if (isAnnounced) announce();
      else noteWithdrawal();
      return isAnnounced;
    },
    async feedBeforeFence() {
      if (slow?.isIgnored === true || reliedOnUntil() <= clock.now()) return;
      const asked = clock.now();
      // The BMC may have received a pending feeding before this node lost its peer, so another one must follow.
      await awaitFeeding();
      feeder.feedNow();
      await awaitFeeding();
      recordGap(feeder.state().fedAt < asked);
    },
    stalledUntil() {
      recordGap();
      return unfedUntil;
    },
    warnings: () =>
      slow === undefined ? [] : [condition('watchdog.slow', { duration: inSeconds(slow.took) })],
  };
}

/** The timer of a host that has no interface to its BMC. */
export const NO_TIMER: OwnTimer = {
  feedsBmc: () => false,
  feedBeforeFence: async () => {},
  stalledUntil: () => -Infinity,
};
