/** Adds to the simulated watchdog slow calls, resets that fail, a feeder that dies, and a device in the BMC. */
import { type Cancel, HostError, type Millis, type Watchdog } from '#src/base/ports.ts';
import type { Life } from '#src/sim/life.ts';
import { type Device, type Feeder, type Reset, SimWatchdog, type WatchdogParts } from '#src/sim/watchdog.ts';

/** The BMC timer as a watchdog, which self-fencing must refuse. Any other path is an onboard watchdog. */
export const BMC_WATCHDOG = '/dev/watchdog-bmc';

export type WorkingResets = Reset | 'both' | 'nothing';

export class TestWatchdog extends SimWatchdog {
  readonly #missed: () => void;
  /** The calls to the device, in order. The first one is in progress. */
  readonly #calls: (() => void)[] = [];
  #cancelCall: Cancel = () => {};
  #latency: Millis = 0;
  #resets: WorkingResets = 'both';
  #isInBmc = false;
  #killed: Feeder | undefined;
  #wasFeederMissing = false;

  /** `missed` is called when the watchdog expires and no reset works. */
  constructor(parts: WatchdogParts, missed: () => void) {
    super(parts);
    this.#missed = missed;
  }

  /** Stops the watchdog until the next feeding if it runs in the BMC, and returns whether it did. */
  loseTimer(): boolean {
    const wasRunning = this.#isInBmc;
    if (wasRunning) this.stop();
    return wasRunning;
  }

  /** Sets how long each later write and close blocks, as with a busy BMC. A call takes effect when it completes. */
  setLatency(ms: Millis): void {
    this.#latency = ms;
  }

  setResets(working: WorkingResets): void {
    this.#resets = working;
  }

  /** Kills the feeder process, if there is one. */
  killFeeder(): void {
    const { feeder } = this;
    if (feeder === undefined) return;
    this.#killed = feeder;
    this.endFeeder();
    this.call(() => this.feed(feeder.device));
  }

  override powerLost(): void {
    this.#killed = undefined;
    this.#cancelCall();
    this.#calls.length = 0;
    super.powerLost();
  }

  /** Runs `complete` after the earlier calls and the latency. */
  protected override call(complete: (isWritten: boolean) => void, deadline: Millis = Infinity): void {
    const { timeline } = this.parts;
    const finish = (isWritten: boolean): void => {
      complete(isWritten);
      this.#calls.shift();
      this.#calls[0]?.();
    };
    const begin = (): void => {
      const isInTime = timeline.now <= deadline;
      if (isInTime && this.#latency > 0) this.#cancelCall = timeline.after(this.#latency, () => finish(true));
      else finish(isInTime);
    };
    if (this.#calls.push(begin) === 1) begin();
  }

  protected override expire(by: Reset): void {
    const resets = this.#resets;
    if (resets === 'both' || resets === by) super.expire(by);
    else if (resets === 'nothing' || (resets === 'software' && this.parts.isPaused())) this.#missed();
  }

  protected override stop(): void {
    this.#isInBmc = false;
    super.stop();
  }

  protected override feed(device: Device): void {
    this.#isInBmc = device.path === BMC_WATCHDOG;
    super.feed(device);
  }

  protected override factsOf(device: Device): Omit<Watchdog, 'feed' | 'close'> {
    return { ...super.factsOf(device), isBmc: device.path === BMC_WATCHDOG };
  }

  /** The real check needs two calls to detect a dead feeder. */
  protected override checkFeeder(): void {
    if (this.feeder === undefined && this.#wasFeederMissing && this.#killed !== undefined)
      this.feeder = this.startFeeder(this.#killed.device);
    this.#wasFeederMissing = this.feeder === undefined;
  }

  protected override openFeeder(device: Device, life: Life, leaseEnd: () => Millis): Watchdog {
    const opened = super.openFeeder(device, life, leaseEnd);
    const mine = this.feeder;
    return {
      ...opened,
      feed: (within) =>
        !life.over && this.#killed === mine
          ? Promise.reject(new HostError('ESRCH', `the process that feeds ${device.path} exited`))
          : opened.feed(within),
    };
  }
}
