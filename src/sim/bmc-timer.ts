/** The BMC timer as `<bmc_timer>` uses it: through the host's IPMI interface, and without an action. */
import { type Cancel, HostError, type LocalBmc, type LocalTimer, type Millis } from '#src/base/ports.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';
import type { SimWatchdog } from './watchdog.ts';

/** Asks the BMC of a node for its watchdog timer; `answer` is called once, later. */
export type ReadTimer = (node: number, answer: (timer: BmcTimer | undefined) => void) => void;

export interface SimBmcTimer {
  /** The timer as the BMC shows it; undefined while none runs. */
  timer(): BmcTimer | undefined;
  /** The real time since the last feeding, or 0 while no timer runs. */
  unfedFor(): Millis;
  /** Sets the resolution and the speed of the countdown that the BMC reports. */
  setClock(tick: Millis, speed: number): void;
  /** Stops the timer until it is set again. Returns true if it was running. */
  loseTimer(): boolean;
  powerLost(): void;
  port(life: Life): LocalBmc;
  /** Sets how long each command takes, including a pending one. A command takes effect when it completes. */
  setIpmiLatency(ms: Millis): void;
}

/** The caller gives up after this time, but the kernel may still deliver the command later. */
const RESPONSE_WITHIN: Millis = 30_000;

export function createSimBmcTimer(timeline: Timeline, watchdog: SimWatchdog): SimBmcTimer {
  let timeout: Millis | undefined;
  let fedAt: Millis | undefined;
  let bmcClock = { tick: 100, speed: 1 };
  let latency: Millis = 0;
  /** The commands in the kernel's queue. The first one is in progress. */
  const queue: (() => void)[] = [];
  let cancel: Cancel = () => {};

  function proceed(): void {
    cancel();
    if (queue.length === 0) return;
    cancel = timeline.after(latency, () => {
      queue.shift()?.();
      proceed();
    });
  }

  function command<T>(life: Life, execute: () => T | HostError): Promise<T> {
    return new Promise((resolve, reject) => {
      if (life.over) return;
      const respond = (result: T | HostError): void =>
        life.enter(() => (result instanceof HostError ? reject(result) : resolve(result)), 'input');
      if (latency === 0 && queue.length === 0) {
        const result = execute();
        return result instanceof HostError ? reject(result) : resolve(result);
      }
      const giveUp = timeline.after(RESPONSE_WITHIN, () =>
        respond(new HostError('ETIMEDOUT', 'the BMC does not respond')),
      );
      const complete = (): void => {
        giveUp();
        respond(execute());
      };
      if (queue.push(complete) === 1) proceed();
    });
  }

  /** An expired timer stops. */
  function countdown(): BmcTimer | undefined {
    if (timeout === undefined || fedAt === undefined) return undefined;
    const { tick, speed } = bmcClock;
    const ticks = Math.floor((timeline.now * speed) / tick) - Math.floor((fedAt * speed) / tick);
    return ticks * tick < timeout ? { initialMs: timeout, remainingMs: timeout - ticks * tick } : undefined;
  }

  function read(): LocalTimer {
    const shown = countdown();
    const idle = { initialMs: timeout ?? 0, remainingMs: 0 };
    return {
      ...(shown ?? idle),
      isRunning: shown !== undefined,
      isBySystem: true,
      hasAction: false,
    };
  }

  function forget(): void {
    timeout = undefined;
    fedAt = undefined;
  }

  return {
    timer: countdown,
    unfedFor: () => timeline.now - (fedAt ?? timeline.now),
    setClock(tick, speed) {
      bmcClock = { tick: Math.max(1, tick), speed };
    },
    loseTimer() {
      const wasRunning = countdown() !== undefined;
      forget();
      return watchdog.loseTimer() || wasRunning;
    },
    powerLost() {
      cancel();
      queue.length = 0;
      forget();
    },
    setIpmiLatency(ms) {
      latency = ms;
      proceed();
    },
    port: (life) => ({
      readTimer: () => command(life, read),
      setTimer: (_, wanted) =>
        command(life, () => {
          // The BMC has one timer, so this would also disarm a watchdog that runs there.
          watchdog.loseTimer();
          timeout = wanted;
          fedAt = undefined;
        }),
      startTimer: () =>
        command(life, () => {
          if (timeout === undefined)
            return new HostError('EIO', 'the BMC did not execute Reset Watchdog Timer (code 0x80)');
          fedAt = timeline.now;
          return undefined;
        }),
    }),
  };
}
