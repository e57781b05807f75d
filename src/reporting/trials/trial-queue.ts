/** Decides when the trial starts on this host run: one at a time, and never while the host has more important work. */

import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import { createTask, onGrid } from '#src/cluster/base/monitor.ts';
import type { TrialVerdict } from '#src/reporting/trials/trial-start.ts';
import { STEP_MS } from '../part.ts';
import type { Recheck } from './network-disks.ts';

export interface TrialRequest {
  /** Describes everything that the verdict is known to depend on. The trial is repeated when this changes. */
  readonly inputs: string;
  /** Never rejects. */
  run(cancel: AbortSignal): Promise<TrialVerdict>;
}

export interface TrialResult {
  readonly verdict: TrialVerdict;
  /** Wall-clock ms. */
  readonly at: Millis;
  /** The inputs have changed since, or a periodic trial is long overdue. */
  readonly isOutdated: boolean;
}

export interface TrialQueueDeps {
  readonly clock: Clock;
  /** Undefined if trials are not repeated periodically. */
  readonly interval: () => Millis | undefined;
  readonly mustYield: () => boolean;
  readonly finished: (guest: string) => void;
}

export interface TrialQueue {
  /** Without a request, the guest needs no trials for now, and only a success is remembered. */
  want(guest: string, request?: TrialRequest): void;
  /** Records the verdict of a trial that ran outside the queue, with the inputs of the current request. */
  record(guest: string, verdict: TrialVerdict): void;
  result(guest: string): TrialResult | undefined;
  /** Cancels or starts a trial. Must be called whenever `mustYield` or `interval` may have changed. */
  follow(): void;
  stop(): void;
}

interface Entry {
  request: TrialRequest | undefined;
  last?: {
    readonly verdict: TrialVerdict;
    readonly inputs: string;
    readonly at: Millis;
    readonly wall: Millis;
  };
  /** The inputs of the last attempt that was not canceled. */
  tried?: string;
  /** The number of consecutive attempts that failed or were inconclusive. */
  attempts: number;
  /** The last attempt was inconclusive. */
  wasSilent: boolean;
  retryAt: Millis;
  /** When the guest's network disks were last opened. */
  openedAt?: Millis;
}

const BETWEEN_TRIALS: Millis = 500;
/** The starts and migrations of a failover or a drain follow each other closely. */
const AFTER_YIELDING: Millis = 3_000;
const FIRST_RETRY: Millis = 15_000;
const LONGEST_RETRY: Millis = 45_000;
/** The pause after a trial before any retry, as a multiple of its duration. It limits the load of many failing guests. */
const REST_FACTOR = 30;
const OVERDUE_MARGIN: Millis = 10 * 60_000;
/** Nothing on this host shows a lost path to a storage server, so one of its guests is rechecked at this interval. */
const RECHECK: Millis = 2 * 60_000;
/** This limits the load if each guest has its own server. */
const BETWEEN_RECHECKS: Millis = 30_000;
/** Ceph takes about 25 s to detect a failed OSD, which must not cause a warning. */
const AFTER_FAILED_RECHECK: Millis = 20_000;

export function createTrialQueue({ clock, interval, mustYield, finished }: TrialQueueDeps): TrialQueue {
  const entries = new Map<string, Entry>();
  let running: AbortController | undefined;
  let timer: Cancel = () => {};
  let notBefore = 0;
  let retriesFrom = 0;
  let periodicFrom = 0;
  let rechecksFrom = 0;
  const task = createTask(onGrid(clock, STEP_MS), follow, Infinity);
  task.start();

  function next(): readonly [string, Entry] | undefined {
    const now = clock.now();
    const wanted = [...entries].filter(([, { request }]) => request !== undefined);
    const changed = wanted.find(([, { request, tried }]) => request?.inputs !== tried);
    const [retry] = wanted
      .filter(([, { attempts, retryAt }]) => attempts > 0 && now >= Math.max(retryAt, retriesFrom))
      .toSorted(([, a], [, b]) => a.retryAt - b.retryAt);
    const dueFrom = now < periodicFrom ? -Infinity : now - (interval() ?? Infinity);
    const [periodic] = wanted
      .filter(([, { attempts, last }]) => attempts === 0 && last !== undefined && last.at <= dueFrom)
      .toSorted(([, a], [, b]) => (a.last?.at ?? 0) - (b.last?.at ?? 0));
    // A lasting failure must not starve the periodic trials, which are much rarer than its retries.
    return changed ?? periodic ?? retry;
  }

  /** The guests of a server take turns, so that a fault of a single image is detected eventually. */
  function byServers(): readonly (readonly Entry[])[] {
    const passed = [...entries.values()]
      .filter(
        (entry) => entry.request !== undefined && entry.attempts === 0 && recheckIn(entry) !== undefined,
      )
      .toSorted((a, b) => (a.openedAt ?? 0) - (b.openedAt ?? 0));
    return [...Map.groupBy(passed, (entry) => recheckIn(entry)?.servers).values()];
  }

  function nextRecheck(): Entry | undefined {
    if (clock.now() < rechecksFrom) return undefined;
    return byServers().find((all) => clock.now() - lastOpened(all) >= RECHECK)?.[0];
  }

  /** A failure only schedules a trial, which gives the verdict. */
  async function recheck(entry: Entry): Promise<void> {
    const cancel = new AbortController();
    running = cancel;
    const opens = await recheckIn(entry)?.run(cancel.signal);
    running = undefined;
    rechecksFrom = clock.now() + BETWEEN_RECHECKS;
    if (opens === true) entry.openedAt = clock.now();
    else if (!cancel.signal.aborted) {
      entry.attempts += 1;
      entry.retryAt = clock.now() + AFTER_FAILED_RECHECK;
    }
    follow();
  }

  function nextJob(): (() => Promise<void>) | undefined {
    const [guest, entry] = next() ?? [];
    const request = entry?.request;
    const due = nextRecheck();
    // The retries of a lasting failure must not starve the rechecks.
    if (due !== undefined && request?.inputs === entry?.tried) return () => recheck(due);
    return guest === undefined || !entry || !request ? undefined : () => run(guest, entry, request);
  }

  /** When a retry, a periodic trial or a recheck is due. */
  function nextDue(): Millis {
    const wanted = [...entries.values()].filter(({ request }) => request !== undefined);
    const trials = wanted.map(({ attempts, retryAt, last }) =>
      attempts > 0
        ? Math.max(retryAt, retriesFrom)
        : Math.max(periodicFrom, (last?.at ?? Infinity) + (interval() ?? Infinity)),
    );
    return Math.min(
      ...trials,
      ...byServers().map((all) => Math.max(rechecksFrom, lastOpened(all) + RECHECK)),
    );
  }

  function settle(guest: string, entry: Entry, inputs: string, verdict: TrialVerdict): void {
    const now = clock.now();
    const isSilent = verdict.kind === 'inconclusive';
    const isBad = isSilent || verdict.kind === 'failed';
    // The other guests may have failed for the same reason.
    if (!isBad && entry.attempts > 0)
      for (const other of entries.values()) if (other.attempts > 0) delete other.tried;
    // The other guests of the same storage servers are probably affected too.
    const servers = verdict.kind === 'failed' ? recheckIn(entry)?.servers : undefined;
    if (servers !== undefined)
      for (const other of entries.values()) if (recheckIn(other)?.servers === servers) delete other.tried;
    entry.openedAt = now;
    // libvirt restarts during an update, so one trial without an answer is no result yet.
    if (!isSilent || entry.wasSilent) entry.last = { verdict, inputs, at: now, wall: clock.wall() };
    entry.wasSilent = isSilent;
    entry.tried = inputs;
    entry.attempts = isBad ? entry.attempts + 1 : 0;
    entry.retryAt = now + Math.min(FIRST_RETRY * entry.attempts, LONGEST_RETRY);
    finished(guest);
  }

  async function run(guest: string, entry: Entry, request: TrialRequest): Promise<void> {
    const cancel = new AbortController();
    const began = clock.now();
    running = cancel;
    if (entry.attempts === 0) periodicFrom = began + (interval() ?? 0) / (2 * entries.size);
    const verdict = await request.run(cancel.signal);
    running = undefined;
    if (task.stopped.aborted) return;
    const now = clock.now();
    retriesFrom = now + Math.min(REST_FACTOR * (now - began), LONGEST_RETRY);
    notBefore = Math.max(notBefore, now + BETWEEN_TRIALS);
    if (!cancel.signal.aborted && entry.request !== undefined) settle(guest, entry, request.inputs, verdict);
    follow();
  }

  function follow(): undefined {
    const job = running === undefined && !task.stopped.aborted ? nextJob() : undefined;
    if (running === undefined && job === undefined) {
      task.wake(nextDue() - clock.now());
      return;
    }
    timer();
    if (mustYield()) {
      notBefore = clock.now() + AFTER_YIELDING;
      running?.abort();
      task.wake();
    } else if (job !== undefined) {
      if (clock.now() >= notBefore) void job();
      else timer = clock.after(notBefore - clock.now(), follow);
    }
  }

  return {
    want(guest, request) {
      const entry = entries.get(guest) ?? { request, attempts: 0, wasSilent: false, retryAt: 0 };
      const isChanged = entries.get(guest)?.request?.inputs !== request?.inputs;
      entry.request = request;
      if (request === undefined && (entry.last === undefined || entry.attempts > 0)) entries.delete(guest);
      else entries.set(guest, entry);
      if (request !== undefined && isChanged) follow();
    },
    record(guest, verdict) {
      const entry = entries.get(guest);
      if (entry?.request !== undefined) settle(guest, entry, entry.request.inputs, verdict);
      task.wake();
    },
    result(guest) {
      const { last, request } = entries.get(guest) ?? {};
      if (last === undefined || request === undefined) return undefined;
      const isOverdue = clock.now() - last.at > 2 * (interval() ?? Infinity) + OVERDUE_MARGIN;
      return {
        verdict: last.verdict,
        at: last.wall,
        isOutdated: isOverdue || last.inputs !== request.inputs,
      };
    },
    follow,
    stop() {
      task.stop();
      timer();
      running?.abort();
    },
  };
}

function lastOpened(sorted: readonly Entry[]): Millis {
  return sorted.at(-1)?.openedAt ?? 0;
}

function recheckIn({ last }: Entry): Recheck | undefined {
  return last?.verdict.kind === 'proven' ? last.verdict.recheck : undefined;
}
