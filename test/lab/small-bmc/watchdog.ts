/** The watchdog timer of the small BMC (IPMI 2.0, chapter 27): a countdown in steps of 100 ms. */
import { closeSync, openSync, readSync, watch } from 'node:fs';

export interface WatchdogTimer {
  /** Data of Set Watchdog Timer. */
  set(data: Buffer): void;
  /** Reset Watchdog Timer, which restarts the countdown. Returns false if the timer was never set. */
  reset(): boolean;
  /** Data of the response to Get Watchdog Timer. */
  get(): readonly number[];
  stop(): void;
}

const STEP = 100;
const DONT_STOP = 0x40;
const RUNNING = 0x40;
const USED_BY_SYSTEM = 4;
const HARD_RESET = 1;

/** `expired` gets the action: 0 nothing, 1 reset, 2 power off, 3 power cycle. */
export function createWatchdogTimer(expired: (action: number) => void, slowdown = 1): WatchdogTimer {
  const step = STEP * slowdown;
  let settings: { use: number; actions: number; warning: number; steps: number } | undefined;
  let expiredUses = 0;
  let stoppedAt = 0;
  let running: { readonly ends: number; readonly timer: NodeJS.Timeout } | undefined;
  const present = (): number =>
    running === undefined ? stoppedAt : Math.max(0, Math.ceil((running.ends - performance.now()) / step));

  function stop(): void {
    stoppedAt = present();
    clearTimeout(running?.timer);
    running = undefined;
  }

  function reset(): boolean {
    if (settings === undefined) return false;
    const { use, actions, steps } = settings;
    stop();
    const timer = setTimeout(() => {
      stop();
      stoppedAt = 0;
      expiredUses |= 1 << (use & 7);
      expired(actions & 7);
    }, steps * step);
    running = { ends: performance.now() + steps * step, timer };
    return true;
  }

  return {
    set(data) {
      const [use = 0, actions = 0, warning = 0, clear = 0] = data;
      const goesOn = running !== undefined && (use & DONT_STOP) !== 0;
      stop();
      settings = { use: use & ~DONT_STOP, actions, warning, steps: data.readUInt16LE(4) };
      stoppedAt = settings.steps;
      expiredUses &= ~clear;
      if (goesOn) reset();
    },
    reset,
    get() {
      const { use = 0, actions = 0, warning = 0, steps = 0 } = settings ?? {};
      const counts = [steps, present()].flatMap((count) => [count & 0xff, count >> 8]);
      return [use | (running === undefined ? 0 : RUNNING), actions, warning, expiredUses, ...counts];
    },
    stop,
  };
}

/** What Linux's ipmi_watchdog does when its device is written to: it arms the timer for a reset, or stops it. */
export function drive(timer: WatchdogTimer, timeoutMs: number, what: 'feed' | 'stop'): void {
  const data = Buffer.of(USED_BY_SYSTEM, what === 'feed' ? HARD_RESET : 0, 0, 0, 0, 0);
  data.writeUInt16LE(Math.round(timeoutMs / STEP), 4);
  timer.set(data);
  if (what === 'feed') timer.reset();
}

/**
 * Uses a plain file as /dev/watchdog, as src/host/watchdog/watchdog.ts does. Each appended byte feeds the timer, and V stops it. The
 * file is emptied first. The returned function stops following it.
 */
export function followDevice(path: string, written: (what: 'feed' | 'stop') => void): () => void {
  const fd = openSync(path, 'w+');
  const chunk = Buffer.alloc(4096);
  const watcher = watch(path, () => {
    let last: number | undefined;
    for (let count = readSync(fd, chunk); count > 0; count = readSync(fd, chunk)) last = chunk[count - 1];
    if (last !== undefined) written(last === 'V'.charCodeAt(0) ? 'stop' : 'feed');
  });
  return () => {
    watcher.close();
    closeSync(fd);
  };
}
