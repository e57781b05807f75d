/**
 * The hardware watchdog of a simulated host. It keeps counting while the host or its daemon is stalled, and it outlives
 * the daemon. Only a magic close (writing V) or a power loss stops it. As on Linux, opening the device feeds it, and so
 * does any other close, including the one by which the kernel cleans up after a killed daemon.
 */
import { sameJson } from '#src/base/json.ts';
import {
  type Cancel,
  HostError,
  type KeeperGrant,
  type KeptLease,
  type Millis,
  type Watchdog,
  type Watchdogs,
} from '#src/base/ports.ts';
import { encodeTestState } from '#src/cluster/quorum/watchdog-test.ts';
import type { Timeline } from './clock.ts';
import type { Life } from './life.ts';

/** The interval of the feeder process. */
const FEEDER_MS: Millis = 200;

const IDENTITY = 'simulated watchdog';

/** The file that a passed drill has left on a host, for a world or a lab that begins after the setup. */
export function passedDrill(identity = IDENTITY): Uint8Array {
  return encodeTestState({
    result: { target: { boot: 'setup', count: 1 }, identity, passed: true, survived: 0 },
  });
}

/** A reset in software replaces the watchdog's own (host/watchdog/reset-timer.ts). */
export type Reset = 'hardware' | 'software';

export interface WatchdogParts {
  readonly timeline: Timeline;
  /** Called when the watchdog is not fed in time. */
  readonly reset: (by: Reset) => void;
  /** While the host is paused, so are its processes. */
  readonly isPaused: () => boolean;
  readonly runKeeper: (lease: KeptLease) => void;
}

export interface Device {
  readonly path: string;
  readonly timeout: Millis;
}

export interface Feeder {
  readonly device: Device;
  cancel: Cancel;
}

export class SimWatchdog {
  protected readonly parts: WatchdogParts;
  protected feeder: Feeder | undefined;
  #cancel: Cancel = () => {};
  #holder: Life | undefined;
  /** The end of the feeder's lease. */
  #deadline: Millis = -Infinity;
  #cancelReset: Cancel = () => {};
  #resetAt: Millis | undefined;
  #keeper: { settings: object | undefined } | undefined;
  readonly #grants = new Map<string, Millis>();

  constructor(parts: WatchdogParts) {
    this.parts = parts;
  }

  /** The watchdog as one run of the daemon sees it. */
  port(life: Life): Watchdogs {
    return {
      keeper: {
        configure: (settings) => {
          if (!life.over) this.#configureKeeper(settings);
        },
        lastGrant: (grant) => this.#grants.get(keyOf(grant)) ?? -Infinity,
        failure: () => undefined,
      },
      resetTimer: {
        set: (_, at) => {
          if (!life.over && at !== undefined) this.#scheduleReset(at);
        },
        cancel: () => {
          if (!life.over) this.#scheduleReset(undefined);
        },
        due: () => this.#resetAt,
        failure: () => undefined,
      },
      open: async (path, timeout, _running, leaseEnd) => {
        if (life.over) return new Promise(() => {});
        // An exiting daemon holds the device until its last call has completed.
        if ((this.#holder ?? life) !== life || (this.feeder !== undefined && leaseEnd === undefined))
          throw new HostError('EBUSY', `cannot open the watchdog ${path}: device or resource busy (EBUSY)`);
        const device = { path, timeout };
        return leaseEnd === undefined ? this.#open(device, life) : this.openFeeder(device, life, leaseEnd);
      },
    };
  }

  powerLost(): void {
    this.#deadline = -Infinity;
    this.#scheduleReset(undefined);
    this.#keeper = undefined;
    this.#grants.clear();
    this.endFeeder();
    this.#holder = undefined;
    this.stop();
  }

  /** A call to the device that cannot begin by `deadline` is not written. */
  protected call(complete: (isWritten: boolean) => void, deadline: Millis = Infinity): void {
    complete(this.parts.timeline.now <= deadline);
  }

  protected expire(by: Reset): void {
    this.parts.reset(by);
  }

  protected stop(): void {
    this.#cancel();
  }

  protected feed({ timeout }: Device): void {
    this.#cancel();
    this.#cancel = this.parts.timeline.after(timeout, () => this.expire('hardware'));
  }

  protected factsOf({ timeout }: Device): Omit<Watchdog, 'feed' | 'close'> {
    return { identity: IDENTITY, timeout, isFile: false, isBmc: false, nowayout: false };
  }

  /** The keeper calls this to restart a feeder that has died. */
  protected checkFeeder(): void {}

  protected endFeeder(): void {
    this.feeder?.cancel();
    this.feeder = undefined;
  }

  protected startFeeder(device: Device): Feeder {
    const { timeline, isPaused } = this.parts;
    const started: Feeder = { device, cancel: () => {} };
    const wait = (): void => {
      started.cancel = timeline.after(FEEDER_MS, () => {
        if (isPaused() || timeline.now >= this.#deadline) return wait();
        this.call(() => {
          this.feed(device);
          if (this.feeder === started) wait();
        });
      });
    };
    this.feed(device);
    wait();
    return started;
  }

  /** See host/watchdog/watchdog-feeder.ts. */
  protected openFeeder(device: Device, life: Life, leaseEnd: () => Millis): Watchdog {
    if (this.feeder === undefined && leaseEnd() <= this.parts.timeline.now)
      throw new HostError('EIO', 'cannot start the feeder');
    this.feeder ??= this.startFeeder(device);
    this.#deadline = leaseEnd();
    return {
      ...this.factsOf(device),
      feed: async () => {
        if (!life.over) this.#deadline = leaseEnd();
        return true;
      },
      close: (disarm) =>
        new Promise((resolve) => {
          if (!disarm || life.over) return resolve();
          this.endFeeder();
          this.#deadline = -Infinity;
          this.call(() => {
            this.stop();
            life.enter(resolve, 'input');
          });
        }),
    };
  }

  #open(device: Device, life: Life): Watchdog {
    this.#holder = life;
    let open = true;
    const close = (disarm: boolean, done?: () => void): void => {
      open = false;
      this.call(() => {
        this.#holder = undefined;
        if (disarm) this.stop();
        else this.feed(device);
        if (done !== undefined) life.enter(done, 'input');
      });
    };
    this.feed(device);
    life.onEnd(() => {
      if (open && !life.abrupt) close(false);
    });
    return {
      ...this.factsOf(device),
      feed: (within) =>
        new Promise((resolve) => {
          if (!open || life.over) return resolve(open);
          this.call((isWritten) => {
            if (isWritten) this.feed(device);
            life.enter(() => resolve(isWritten), 'input');
          }, this.parts.timeline.now + within);
        }),
      close: (disarm) => new Promise((resolve) => (open && !life.over ? close(disarm, resolve) : resolve())),
    };
  }

  /** See host/watchdog/keeper-process.ts. */
  #configureKeeper(settings: object | undefined): void {
    if (this.#keeper !== undefined && !sameJson(this.#keeper.settings, settings))
      this.#keeper.settings = settings;
    if (this.#keeper !== undefined || settings === undefined) return;
    const { timeline, runKeeper } = this.parts;
    const mine: { settings: object | undefined } = { settings };
    const hasLease = (): boolean =>
      Number.isFinite(this.#deadline) && timeline.now < (this.#resetAt ?? Infinity);
    this.#keeper = mine;
    runKeeper({
      isOver: () => this.#keeper !== mine,
      settings: () => mine.settings,
      end: () => (hasLease() ? this.#deadline : undefined),
      checkFeeder: () => this.checkFeeder(),
      extend: (end, at) => {
        this.#deadline = end;
        if (this.#resetAt !== undefined) this.#scheduleReset(at);
      },
      record: (grant, at) => {
        this.#grants.set(keyOf(grant), at);
        return true;
      },
    });
  }

  #resetAfter(delay: Millis): void {
    this.#cancelReset();
    this.#cancelReset = this.parts.timeline.after(delay, () =>
      this.parts.isPaused() ? this.#resetAfter(FEEDER_MS) : this.expire('software'),
    );
  }

  #scheduleReset(at: Millis | undefined): void {
    this.#resetAt = at;
    if (at === undefined) this.#cancelReset();
    else this.#resetAfter(at - this.parts.timeline.now);
  }
}

function keyOf({ peer, direction }: KeeperGrant): string {
  return direction + peer;
}
