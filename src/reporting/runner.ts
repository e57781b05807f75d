/** Runs the reporting parts. A part that throws or rejects is stopped and reported to the core, and the others continue. */
import { invoke } from '#src/api/operation.ts';
import { afterPeriod, type Clock, type Millis } from '#src/base/ports.ts';
import { createLoop } from '#src/cluster/base/monitor.ts';
import {
  type Actions,
  type Core,
  type Methods,
  type Notice,
  type PartName,
  type Reporter,
  remote,
} from '#src/cluster/reporter/contract.ts';
import type { Condition } from '#src/conditions/types.ts';
import { createContext } from './context.ts';
import { type OtherParts, POLL_MS, type ReportingHost } from './part.ts';
import { REGISTRY } from './registry.ts';

/** One run of a part, from its start until its first fault. */
export interface Run {
  readonly name: PartName;
  fail(error: unknown): void;
}

/** Attributes `work`, and everything that it starts, to the run. */
export type Within = <T>(run: Run, work: () => T) => T;

export interface Runner extends Reporter, Pick<OtherParts, 'use'> {
  /** A fault in `encode` is a fault of the part. */
  call(
    part: PartName,
    method: string,
    args: readonly unknown[],
    encode?: (result: unknown) => unknown,
  ): Promise<unknown>;
}

type AnyPart = ReturnType<(typeof REGISTRY)[PartName]>;

interface ActiveRun extends Run {
  part?: AnyPart;
  isPolling?: boolean;
  /** The functions that reject the unanswered calls. */
  readonly calls: Set<(error: unknown) => void>;
}

export function createRunner(core: Core, host: ReportingHost, within: Within = (_, work) => work()): Runner {
  const runs = new Map<PartName, ActiveRun>();
  const memos = new Map<PartName, Map<string, unknown>>();
  const isActive = (run: Run): boolean => runs.get(run.name) === run;

  const polls = createLoop(host.ports.clock, pollAll, POLL_MS);

  function guarded<T>(run: Run, work: () => T): T | undefined {
    try {
      return isActive(run) ? within(run, work) : undefined;
    } catch (error) {
      run.fail(error);
      return undefined;
    }
  }

  function withPart<T>(name: PartName, work: (part: AnyPart) => T): T | undefined {
    const run = runs.get(name);
    return run && guarded(run, () => run.part && work(run.part));
  }

  function fail(run: ActiveRun, error: unknown): void {
    if (!isActive(run)) return;
    runs.delete(run.name);
    core.failed(run.name, { cause: String(error), stack: error instanceof Error ? error.stack : undefined });
    for (const reject of run.calls) reject(error);
    try {
      within(run, () => run.part?.stop?.());
    } catch {
      // The first fault has been reported, and the part's timers and requests no longer have any effect.
    }
  }

  function pollAll(): Millis {
    for (const run of runs.values()) {
      if (run.isPolling || run.part?.poll === undefined) continue;
      run.isPolling = true;
      void guarded(run, () =>
        Promise.resolve(run.part?.poll?.()).then(() => {
          run.isPolling = false;
        }, run.fail),
      );
    }
    return POLL_MS;
  }

  function collect(kind: 'warnings' | 'localWarnings'): readonly Condition[] {
    return [...runs].flatMap(
      ([name, { part }]) => (part?.[kind] && withPart(name, (one) => one[kind]?.())) ?? [],
    );
  }

  const warnings = (): readonly Condition[] => collect('warnings');
  const others: OtherParts = {
    use: (name, call) => withPart(name, ({ methods }) => call(methods as Methods<typeof name>)),
    warnings: () => [...collect('localWarnings'), ...warnings()],
  };

  /** Each run gets a copy, so that the unfinished work of a failed run cannot change the memos of the next one. */
  function memosOf(name: PartName): Map<string, unknown> {
    const stored = [...(core.state.memos.get(name) ?? [])];
    const copy = new Map<string, unknown>(
      memos.get(name) ?? stored.map(([key, json]) => [key, JSON.parse(json)]),
    );
    memos.set(name, copy);
    return copy;
  }

  function start(name: PartName): void {
    const run: ActiveRun = { name, calls: new Set(), fail: (error) => fail(run, error) };
    const { ports } = host;
    const clock: Clock = {
      ...ports.clock,
      after: (delay, work) => ports.clock.after(delay, () => guarded(run, work)),
      aligned: (period, work) => afterPeriod(ports.clock, period, () => guarded(run, work)),
    };
    // The unfinished work of a failed run ends at its next request.
    const actions = remote<Actions>((action, args) =>
      isActive(run) ? core.act(name, action, args) : new Promise(() => {}),
    );
    runs.set(name, run);
    if (core.state.isStarted) polls.start();
    guarded(run, () => {
      run.part = REGISTRY[name](
        createContext({ ...host, ports: { ...ports, clock } }, core, actions, others, memosOf(name)),
      );
      if (!core.state.isStarted) return;
      run.part.start?.();
      run.part.follow?.();
    });
  }

  return {
    enable(culprit) {
      if (culprit !== 'reporter' && !runs.has(culprit)) start(culprit);
    },
    notify(notice) {
      if (notice.kind === 'start') polls.start();
      for (const name of runs.keys()) withPart(name, (part) => deliver(part, notice));
    },
    call(name, method, args, encode) {
      const run = runs.get(name);
      if (run === undefined) return Promise.reject(new Error(`${name} is stopped`));
      const { promise, resolve, reject } = Promise.withResolvers<unknown>();
      run.calls.add(reject);
      void withPart(name, ({ methods }) =>
        Promise.resolve(invoke(methods, method, args))
          .then(encode)
          .then(resolve, run.fail),
      );
      return promise.finally(() => run.calls.delete(reject));
    },
    use: others.use,
    warnings,
    stop() {
      polls.stop();
      for (const name of runs.keys()) withPart(name, (part) => part.stop?.());
    },
  };
}

function deliver(part: AnyPart, notice: Notice): void {
  if (notice.kind === 'event') part.event?.(notice);
  else if (notice.kind === 'peerCrashed') part.peerCrashed?.(notice.node);
  else part[notice.kind]?.();
}
