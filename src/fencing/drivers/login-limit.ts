/**
 * Keeps a wrong password from locking a BMC account. Some BMCs lock it after three failed logins within a minute, so
 * rejected credentials are not sent again for half a minute. Different credentials are tried immediately.
 */
import { type Clock, type Millis, waitAtMost } from '#src/base/ports.ts';
import { CALLED_OFF, type Failed, failed } from './driver.ts';

/** Slightly more than half a minute, so that no minute contains three failed logins. */
export const LOGIN_PAUSE: Millis = 31_000;
const FORGOTTEN_AFTER: Millis = 4 * LOGIN_PAUSE;

export interface Account {
  readonly host: string;
  readonly user: string;
  readonly password: string;
  /**
   * The protocol, the port, and any setting that can cause a refusal. The services of a BMC share the limit, but each
   * is blocked only after its own refusal, because an account may be enabled for only one of them.
   */
  readonly service: string;
}

export interface LoginLimit {
  /**
   * Runs `login`, or returns the last refusal if it is too early. Waits for other logins to the account first, but only
   * until they have run for `maxWait`, so that a login that hangs does not delay a fence. `isRoutine` marks a
   * request with a password that the BMC has accepted before. Other services do not wait for such a request.
   */
  attempt<T>(
    login: () => Promise<T>,
    maxWait: Millis,
    cancel?: AbortSignal,
    isRoutine?: boolean,
  ): Promise<T | Failed>;
  /** Whether the last login was refused. */
  readonly wasRefused: boolean;
  /** Whether a login with these credentials has failed within the last minute, through any service. */
  readonly hasFailedRecently: boolean;
  /** Records a refusal, and returns the result to report. */
  refused(reason: string, facts?: Pick<Failed, 'notPassword'>): Failed;
  /** Records a login that the BMC may have counted as failed, although the credentials may be correct. */
  inconclusive(): void;
  accepted(): void;
}

interface History {
  usedAt: Millis;
  /** The times of the last two failed logins, latest first. */
  failures: readonly Millis[];
  /** The last refusal of each service. */
  readonly refusals: Map<string, { readonly at: Millis; readonly answer: Failed }>;
  readonly running: Set<Login>;
}

interface Login {
  readonly service: string;
  readonly isRoutine: boolean;
  readonly since: Millis;
  readonly done: Promise<void>;
}

/** The key is the daemon's clock, because tests run several daemons in one process. */
const daemons = new WeakMap<Clock, Map<string, History>>();

function historyOf(clock: Clock, { host, user, password }: Account): History {
  const now = clock.now();
  const all = daemons.get(clock) ?? new Map<string, History>();
  for (const [key, { usedAt, running }] of all)
    if (running.size === 0 && now - usedAt > FORGOTTEN_AFTER) all.delete(key);
  const key = JSON.stringify([host, user, password]);
  const history = all.get(key) ?? { usedAt: now, failures: [], refusals: new Map(), running: new Set() };
  history.usedAt = now;
  daemons.set(clock, all.set(key, history));
  return history;
}

export function loginLimit(clock: Clock, account: Account): LoginLimit {
  const history = historyOf(clock, account);
  const { refusals, running } = history;
  const { service } = account;

  /** The time until this service may try again after its refusal at `refusedAt`. */
  function remaining(refusedAt: Millis): Millis {
    const now = clock.now();
    const [last = -Infinity, previous = -Infinity] = history.failures;
    // Services that are both refused take turns. Otherwise the first fence method would use every attempt.
    const takesTurns = [...refusals].some(
      ([other, { at }]) => other !== service && now - at < FORGOTTEN_AFTER,
    );
    return (
      Math.max(last, previous + LOGIN_PAUSE, takesTurns ? refusedAt + LOGIN_PAUSE : last) + LOGIN_PAUSE - now
    );
  }

  function countFailure(): void {
    history.failures = [clock.now(), ...history.failures].slice(0, 2);
  }

  return {
    async attempt(login, maxWait, cancel, isRoutine = false) {
      // The iteration also visits logins that start during the wait.
      for (const other of running) {
        if (other.isRoutine && other.service !== service) continue;
        const left = other.since + maxWait - clock.now();
        if (left > 0) await waitAtMost(clock, left, other.done, cancel);
      }
      if (cancel?.aborted === true) return CALLED_OFF;
      const refusal = refusals.get(service);
      if (refusal !== undefined) {
        const retryIn = Math.max(remaining(refusal.at), running.size > 0 ? maxWait : 0);
        if (retryIn > 0) return { ...refusal.answer, retryIn };
      }
      const { promise: done, resolve } = Promise.withResolvers<void>();
      const own = { service, isRoutine, since: clock.now(), done };
      running.add(own);
      try {
        return await login();
      } finally {
        running.delete(own);
        resolve();
      }
    },
    get wasRefused() {
      return refusals.has(service);
    },
    get hasFailedRecently() {
      return clock.now() - (history.failures[0] ?? -Infinity) < 2 * LOGIN_PAUSE;
    },
    refused(reason, facts) {
      const at = clock.now();
      const answer = { ...failed('login', reason), ...facts };
      refusals.set(service, { at, answer });
      countFailure();
      return { ...answer, retryIn: remaining(at) };
    },
    inconclusive: countFailure,
    accepted() {
      refusals.delete(service);
    },
  };
}
