/** Adds to the simulated BMC timer a slow IPMI interface, an inexact clock, and the loss of the timer. */
import { type Cancel, HostError, type Millis } from '#src/base/ports.ts';
import { SimBmcTimer } from '#src/sim/bmc-timer.ts';
import type { Timeline } from '#src/sim/clock.ts';
import type { Life } from '#src/sim/life.ts';
import type { TestWatchdog } from './watchdog.ts';

/** The caller gives up after this time, but the kernel may still deliver the command later. */
const RESPONSE_WITHIN: Millis = 30_000;

export class TestBmcTimer extends SimBmcTimer {
  readonly #watchdog: TestWatchdog;
  /** The commands in the kernel's queue. The first one is in progress. */
  readonly #queue: (() => void)[] = [];
  #latency: Millis = 0;
  #cancel: Cancel = () => {};

  constructor(timeline: Timeline, watchdog: TestWatchdog) {
    super(timeline);
    this.#watchdog = watchdog;
  }

  /** The real time since the last feeding, or 0 while no timer runs. */
  unfedFor(): Millis {
    return this.timeline.now - (this.fedAt ?? this.timeline.now);
  }

  setClock(tick: Millis, speed: number): void {
    this.clock = { tick: Math.max(1, tick), speed };
  }

  /** Stops the timer until it is set again. Returns true if it was running. */
  loseTimer(): boolean {
    const wasRunning = this.timer() !== undefined;
    super.configure(undefined);
    return this.#watchdog.loseTimer() || wasRunning;
  }

  /** Sets how long each command takes, including a pending one. A command takes effect when it completes. */
  setIpmiLatency(ms: Millis): void {
    this.#latency = ms;
    this.#proceed();
  }

  override powerLost(): void {
    this.#cancel();
    this.#queue.length = 0;
    super.powerLost();
  }

  /** The BMC has one timer, so this also disarms a watchdog that runs there. */
  protected override configure(timeout: Millis | undefined): void {
    this.#watchdog.loseTimer();
    super.configure(timeout);
  }

  protected override command<T>(life: Life, execute: () => T): Promise<T> {
    if (life.over || (this.#latency === 0 && this.#queue.length === 0)) return super.command(life, execute);
    return new Promise((resolve, reject) => {
      const fail = (error: unknown): void => life.enter(() => reject(error), 'input');
      const giveUp = this.timeline.after(RESPONSE_WITHIN, () =>
        fail(new HostError('ETIMEDOUT', 'the BMC does not respond')),
      );
      const complete = (): void => {
        giveUp();
        try {
          const result = execute();
          life.enter(() => resolve(result), 'input');
        } catch (error) {
          fail(error);
        }
      };
      if (this.#queue.push(complete) === 1) this.#proceed();
    });
  }

  #proceed(): void {
    this.#cancel();
    if (this.#queue.length === 0) return;
    this.#cancel = this.timeline.after(this.#latency, () => {
      this.#queue.shift()?.();
      this.#proceed();
    });
  }
}
