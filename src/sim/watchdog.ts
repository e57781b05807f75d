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

/** The BMC timer as a watchdog, which self-fencing must refuse. Any other path is an onboard watchdog. */
export const BMC_WATCHDOG = '/dev/watchdog-bmc';
/** The interval of the feeder process. */
const FEEDER_MS: Millis = 200;

const IDENTITY = 'simulated watchdog';

/** The file that a passed drill has left on a host, for a world or a lab that begins after the setup. */
export function passedDrill(identity = IDENTITY): Uint8Array {
  return encodeTestState({
    result: { target: { boot: 'setup', count: 1 }, identity, passed: true, survived: 0 },
  });
}

/** The resets that work: the watchdog's own, and the one in software that replaces it (host/watchdog/reset-timer.ts). */
export type WorkingResets = 'both' | 'hardware' | 'software' | 'nothing';

export interface SimWatchdog {
  /** Stops the watchdog until the next feeding if it runs in the BMC, and returns whether it did. */
  loseTimer(): boolean;
  /** The watchdog as one run of the daemon sees it. */
  port(life: Life): Watchdogs;
  /** Sets how long each later write and close blocks, as with a busy BMC. A call takes effect when it completes. */
  setLatency(ms: Millis): void;
  setResets(working: WorkingResets): void;
  /** Kills the feeder process, if there is one. */
  killFeeder(): void;
  /** Stops the watchdog after a power loss. */
  powerLost(): void;
}

interface Feeder {
  cancel: Cancel;
  feed(): void;
  restart(): Feeder;
}

/**
 * `onExpire` is called when the watchdog is not fed in time, or `onMissed` if no reset works. While the host `isPaused`, so
 * are its processes.
 */
export function createSimWatchdog(
  timeline: Timeline,
  onExpire: (by: 'hardware' | 'software') => void,
  isPaused: () => boolean,
  onMissed: () => void = () => {},
  runKeeper?: (lease: KeptLease) => void,
): SimWatchdog {
  let cancel: Cancel = () => {};
  let holder: Life | undefined;
  let isInBmc = false;
  let latency: Millis = 0;
  /** The calls to the device, in order. The first one is in progress. */
  const calls: (() => void)[] = [];
  let cancelCall: Cancel = () => {};
  let feeder: Feeder | undefined;
  let killed: Feeder | undefined;
  let wasFeederMissing = false;
  /** The end of the feeder's lease. */
  let deadline: Millis = -Infinity;
  let resets: WorkingResets = 'both';
  let cancelReset: Cancel = () => {};
  let resetAt: Millis | undefined;

  let keeper: { settings: object | undefined } | undefined;
  const grants = new Map<string, Millis>();
  const keyOf = ({ peer, direction }: KeeperGrant): string => direction + peer;

  /** See host/watchdog/keeper-process.ts. */
  function configureKeeper(settings: object | undefined): void {
    if (keeper !== undefined && !sameJson(keeper.settings, settings)) keeper.settings = settings;
    if (keeper !== undefined || settings === undefined) return;
    const mine: { settings: object | undefined } = { settings };
    keeper = mine;
    runKeeper?.({
      isOver: () => keeper !== mine,
      settings: () => mine.settings,
      end: () => (Number.isFinite(deadline) && timeline.now < (resetAt ?? Infinity) ? deadline : undefined),
      checkFeeder() {
        // The real check needs two calls to detect a dead feeder.
        if (feeder === undefined && wasFeederMissing) feeder = killed?.restart();
        wasFeederMissing = feeder === undefined;
      },
      extend(end, at) {
        deadline = end;
        if (resetAt !== undefined) scheduleReset(at);
      },
      record(grant, at) {
        grants.set(keyOf(grant), at);
        return true;
      },
    });
  }

  function expire(by: 'hardware' | 'software'): void {
    if (resets === 'both' || resets === by) onExpire(by);
    else if (resets === 'nothing' || (resets === 'software' && isPaused())) onMissed();
  }

  function resetAfter(delay: Millis): void {
    cancelReset();
    cancelReset = timeline.after(delay, () => (isPaused() ? resetAfter(FEEDER_MS) : expire('software')));
  }

  function scheduleReset(at: Millis | undefined): void {
    resetAt = at;
    if (at === undefined) cancelReset();
    else resetAfter(at - timeline.now);
  }

  /** Runs `complete` after the earlier calls and the latency. A call that cannot begin by `deadline` is not written. */
  function call(complete: (isWritten: boolean) => void, deadline: Millis = Infinity): void {
    const finish = (isWritten: boolean): void => {
      complete(isWritten);
      calls.shift();
      calls[0]?.();
    };
    const begin = (): void => {
      const isInTime = timeline.now <= deadline;
      if (isInTime && latency > 0) cancelCall = timeline.after(latency, () => finish(true));
      else finish(isInTime);
    };
    if (calls.push(begin) === 1) begin();
  }

  function stop(): void {
    isInBmc = false;
    cancel();
    cancel = () => {};
  }

  function feed(device: string, timeout: Millis): void {
    isInBmc = device === BMC_WATCHDOG;
    cancel();
    cancel = timeline.after(timeout, () => expire('hardware'));
  }

  function endFeeder(): void {
    feeder?.cancel();
    feeder = undefined;
  }

  function startFeeder(device: string, timeout: Millis): Feeder {
    const started: Feeder = {
      cancel: () => {},
      feed: () => feed(device, timeout),
      restart: () => startFeeder(device, timeout),
    };
    const wait = (): void => {
      started.cancel = timeline.after(FEEDER_MS, () => {
        if (isPaused() || timeline.now >= deadline) return wait();
        call(() => {
          feed(device, timeout);
          if (feeder === started) wait();
        });
      });
    };
    feed(device, timeout);
    wait();
    return started;
  }

  /** See host/watchdog/watchdog-feeder.ts. */
  function openFeeder(device: string, timeout: Millis, life: Life, leaseEnd: () => Millis): Watchdog {
    if (feeder === undefined && leaseEnd() <= timeline.now)
      throw new HostError('EIO', 'cannot start the feeder');
    feeder ??= startFeeder(device, timeout);
    const mine = feeder;
    deadline = leaseEnd();
    return {
      ...factsOf(device, timeout),
      async feed() {
        if (!life.over && killed === mine)
          throw new HostError('ESRCH', `the process that feeds ${device} exited`);
        if (!life.over) deadline = leaseEnd();
        return true;
      },
      close: (disarm) =>
        new Promise((resolve) => {
          if (!disarm || life.over) return resolve();
          endFeeder();
          deadline = -Infinity;
          call(() => {
            stop();
            life.enter(resolve, 'input');
          });
        }),
    };
  }

  return {
    loseTimer() {
      const wasRunning = isInBmc;
      if (wasRunning) stop();
      return wasRunning;
    },
    port: (life) => ({
      keeper: {
        configure(settings) {
          if (!life.over) configureKeeper(settings);
        },
        lastGrant: (grant) => grants.get(keyOf(grant)) ?? -Infinity,
        failure: () => undefined,
      },
      resetTimer: {
        set(_, at) {
          if (!life.over && at !== undefined) scheduleReset(at);
        },
        cancel() {
          if (!life.over) scheduleReset(undefined);
        },
        due: () => resetAt,
        failure: () => undefined,
      },
      async open(device, timeout, _running, leaseEnd) {
        if (life.over) return new Promise(() => {});
        // An exiting daemon holds the device until its last call has completed.
        if ((holder !== undefined && holder !== life) || (feeder !== undefined && leaseEnd === undefined))
          throw new HostError('EBUSY', `cannot open the watchdog ${device}: device or resource busy (EBUSY)`);
        if (leaseEnd !== undefined) return openFeeder(device, timeout, life, leaseEnd);
        holder = life;
        let open = true;
        const close = (disarm: boolean, done?: () => void): void => {
          open = false;
          call(() => {
            holder = undefined;
            if (disarm) stop();
            else feed(device, timeout);
            if (done !== undefined) life.enter(done, 'input');
          });
        };
        feed(device, timeout);
        life.onEnd(() => {
          if (open && !life.abrupt) close(false);
        });
        return {
          ...factsOf(device, timeout),
          feed: (within) =>
            new Promise((resolve) => {
              if (!open || life.over) return resolve(open);
              call((isWritten) => {
                if (isWritten) feed(device, timeout);
                life.enter(() => resolve(isWritten), 'input');
              }, timeline.now + within);
            }),
          close: (disarm) =>
            new Promise((resolve) => (open && !life.over ? close(disarm, resolve) : resolve())),
        };
      },
    }),
    setLatency(ms) {
      latency = ms;
    },
    setResets(working) {
      resets = working;
    },
    killFeeder() {
      if (feeder === undefined) return;
      killed = feeder;
      endFeeder();
      call(killed.feed);
    },
    powerLost() {
      killed = undefined;
      deadline = -Infinity;
      scheduleReset(undefined);
      keeper = undefined;
      grants.clear();
      cancelCall();
      endFeeder();
      calls.length = 0;
      holder = undefined;
      stop();
    },
  };
}

function factsOf(device: string, timeout: Millis): Omit<Watchdog, 'feed' | 'close'> {
  return {
    identity: IDENTITY,
    timeout,
    isFile: false,
    isBmc: device === BMC_WATCHDOG,
    nowayout: false,
  };
}
