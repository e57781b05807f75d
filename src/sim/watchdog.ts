/**
 * The watchdog of a simulated host. It is hardware: it goes by the world's time while the host or its daemon stands still,
 * and it outlives the daemon; only V before the close, or the loss of power, stops it.
 */
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import { type Cancel, HostError, type Millis, type Watchdogs } from '#src/host/ports.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';

/** Device by which a simulated host reaches the watchdog of its BMC; any other is one of its board. */
export const BMC_WATCHDOG = '/dev/watchdog-bmc';
/** Unit in which a BMC counts down. */
const TICK_MS = 100;

export interface SimWatchdog {
  /** The timer as the BMC shows it; undefined while none runs there. */
  timer(): BmcTimer | undefined;
  /** The watchdog as one run of the daemon sees it. */
  port(life: Life): Watchdogs;
  /** The power went, and the watchdog with it. */
  powerLost(): void;
}

/** `bites`: called when the watchdog was not fed in time. */
export function createSimWatchdog(timeline: Timeline, bites: () => void): SimWatchdog {
  let cancel: Cancel = () => {};
  let holder: Life | undefined;
  let inBmc: { readonly fedAt: Millis; readonly timeout: Millis } | undefined;

  function stop(): void {
    inBmc = undefined;
    cancel();
    cancel = () => {};
  }

  function feed(device: string, timeout: Millis): void {
    inBmc = device === BMC_WATCHDOG ? { fedAt: timeline.now, timeout } : undefined;
    cancel();
    cancel = timeline.after(timeout, bites);
  }

  return {
    timer() {
      if (inBmc === undefined) return undefined;
      // The BMC counts by a clock of its own, whenever it was fed.
      const ticks = Math.floor(timeline.now / TICK_MS) - Math.floor(inBmc.fedAt / TICK_MS);
      return { initialMs: inBmc.timeout, remainingMs: inBmc.timeout - ticks * TICK_MS };
    },
    port: (life) => ({
      async open(device, timeout) {
        if (life.over) return new Promise(() => {});
        if (holder !== undefined && holder !== life && !holder.over)
          throw new HostError('EBUSY', `cannot open the watchdog ${device}: device or resource busy (EBUSY)`);
        holder = life;
        let open = true;
        feed(device, timeout);
        return {
          identity: 'a simulated one',
          timeout,
          isFile: false,
          isBmc: device === BMC_WATCHDOG,
          nowayout: false,
          feed() {
            if (open && !life.over) feed(device, timeout);
          },
          close(disarm) {
            if (!open || life.over) return;
            open = false;
            holder = undefined;
            if (disarm) stop();
          },
        };
      },
    }),
    powerLost() {
      holder = undefined;
      stop();
    },
  };
}
