/** Shared helpers for the fencing tests: a readable log, devices, and waiting for progress. */
import type { Clock, Commands, Log, LogFields, Millis } from '#src/base/ports.ts';
import type { FenceDevice, FenceMethod } from '#src/config/model.ts';
import type { FenceJob, FenceProgress, FenceRequest } from '#src/fencing/fence-types.ts';
import { type FencerPorts, startFence } from '#src/fencing/fencer.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createDatagrams } from '#src/host/datagrams.ts';
import { createFiles } from '#src/host/files.ts';
import { createHttps } from '#src/host/https.ts';
import { createRandom } from '#src/host/random.ts';
import { missedDeadline } from '#test/runner/deadline.ts';

export interface ReadableLog extends Log {
  readonly lines: readonly string[];
}

export function readableLog(lines: string[] = [], inherited: LogFields = {}): ReadableLog {
  const write = (fields: LogFields, message: string): void => {
    lines.push(`${message} ${JSON.stringify({ ...inherited, ...fields })}`);
  };
  return {
    lines,
    debug: write,
    info: write,
    warn: write,
    error: write,
    child: (fields) => readableLog(lines, { ...inherited, ...fields }),
  };
}

export function device(over: Partial<FenceDevice> & { readonly agent: string }): FenceDevice {
  return { name: 'ipmi2', action: 'reboot', attributes: {}, timeout: 20_000, ...over };
}

export function method(name: string, ...devices: readonly FenceDevice[]): FenceMethod {
  return { name, devices };
}

export function request(over: Partial<FenceRequest>): FenceRequest {
  return {
    id: 'fence-1',
    target: { id: 2, name: 'node2' },
    methods: [],
    action: 'configured',
    delay: 0,
    delayWhy: '',
    precheck: 'none',
    ...over,
  };
}

/**
 * A real clock whose timers run in short steps. A stall of the test process consumes only one step, so a response that
 * has arrived in the meantime is read before a retransmission or a timeout.
 */
function stallTolerantClock(): Clock {
  const clock = createClock();
  const STEP = 50;
  const after: Clock['after'] = (delay, fn) => {
    let cancel = clock.after(Math.min(delay, STEP), () => {
      if (delay <= STEP) fn();
      else cancel = after(delay - STEP, fn);
    });
    return () => cancel();
  };
  return { ...clock, after };
}

/** A clock that skips every pause and otherwise does not advance, so the run time of an agent affects no deadline. */
export function skippingClock(): Clock {
  const real = createClock();
  let now = 0;
  const after: Clock['after'] = (delay, fn) =>
    real.after(0, () => {
      now += delay;
      fn();
    });
  return { now: () => now, wall: () => now, after };
}

export function realPorts(): FencerPorts & { readonly log: ReadableLog } {
  return {
    commands: createCommands(),
    clock: stallTolerantClock(),
    datagrams: createDatagrams(),
    https: createHttps(createFiles()),
    random: createRandom(),
    log: readableLog(),
  };
}

/** Real ports that give every program a minute, because starting Python can take many seconds on a busy machine. */
export function patientPorts(): ReturnType<typeof realPorts> {
  const ports = realPorts();
  const run: Commands['run'] = (command, cancel) =>
    ports.commands.run({ ...command, timeout: 60_000 }, cancel);
  return { ...ports, commands: { ...ports.commands, run } };
}

/** A host on which no program is installed. */
export const NO_PROGRAMS: Commands = {
  ...createCommands(),
  run: () => Promise.resolve({ kind: 'not-started', reason: 'no such file' }),
};

/** Ports that only the built-in agent uses, for tests whose agents are all programs. */
export const UNUSED_BY_PROGRAMS = {
  datagrams: createDatagrams(),
  https: createHttps(createFiles()),
  random: createRandom(),
};

type ProgressOf<T extends FenceProgress['type']> = Extract<FenceProgress, { type: T }>;

export interface WatchedJob {
  readonly job: FenceJob;
  readonly seen: readonly FenceProgress[];
  /** The first past or future report of this type. On a timeout, it rejects with all reports received. */
  first<T extends FenceProgress['type']>(type: T, within?: Millis): Promise<ProgressOf<T>>;
}

export function watchFence(fence: FenceRequest, ports: FencerPorts): WatchedJob {
  const seen: FenceProgress[] = [];
  let wake: () => void = () => {};
  const job = startFence(fence, ports, (progress) => {
    seen.push(progress);
    wake();
  });
  return {
    job,
    seen,
    first: (type, within = 60_000) =>
      new Promise((resolve, reject) => {
        const deadline = setTimeout(
          () =>
            reject(
              missedDeadline(new Error(`no '${type}' within ${within} ms; seen: ${JSON.stringify(seen)}`)),
            ),
          within,
        );
        const before = wake;
        const check = (): void => {
          before();
          const found = seen.find((progress) => progress.type === type);
          if (found === undefined) return;
          clearTimeout(deadline);
          resolve(found as ProgressOf<typeof type>);
        };
        wake = check;
        check();
      }),
  };
}
