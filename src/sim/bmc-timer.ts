/** The BMC timer as `<bmc_timer>` uses it: through the host's IPMI interface, and without an action. */
import { HostError, type LocalBmc, type LocalTimer, type Millis } from '#src/base/ports.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';

/** Asks the BMC of a node for its watchdog timer; `answer` is called once, later. */
export type ReadTimer = (node: number, answer: (timer: BmcTimer | undefined) => void) => void;

export class SimBmcTimer {
  protected readonly timeline: Timeline;
  /** The resolution and the speed of the countdown that the BMC reports. */
  protected clock = { tick: 100, speed: 1 };
  protected fedAt: Millis | undefined;
  #timeout: Millis | undefined;

  constructor(timeline: Timeline) {
    this.timeline = timeline;
  }

  /** The timer as the BMC shows it; undefined while none runs. An expired timer stops. */
  timer(): BmcTimer | undefined {
    const [timeout, { tick, speed }] = [this.#timeout, this.clock];
    if (timeout === undefined || this.fedAt === undefined) return undefined;
    const ticks = Math.floor((this.timeline.now * speed) / tick) - Math.floor((this.fedAt * speed) / tick);
    return ticks * tick < timeout ? { initialMs: timeout, remainingMs: timeout - ticks * tick } : undefined;
  }

  powerLost(): void {
    this.configure(undefined);
  }

  port(life: Life): LocalBmc {
    return {
      readTimer: () => this.command(life, () => this.#read()),
      setTimer: (_, timeout) => this.command(life, () => this.configure(timeout)),
      startTimer: () => this.command(life, () => this.#start()),
    };
  }

  protected command<T>(life: Life, execute: () => T): Promise<T> {
    return life.over ? new Promise(() => {}) : Promise.try(execute);
  }

  protected configure(timeout: Millis | undefined): void {
    this.#timeout = timeout;
    this.fedAt = undefined;
  }

  #start(): void {
    if (this.#timeout === undefined)
      throw new HostError('EIO', 'the BMC did not execute Reset Watchdog Timer (code 0x80)');
    this.fedAt = this.timeline.now;
  }

  #read(): LocalTimer {
    const shown = this.timer();
    const idle = { initialMs: this.#timeout ?? 0, remainingMs: 0 };
    return { ...(shown ?? idle), isRunning: shown !== undefined, isBySystem: true, hasAction: false };
  }
}
