/** Restarts failed reporting parts with a backoff, raises their conditions, and gives the core access to the others. */
import { type Cancel, type Millis, waitAtMost } from '#src/base/ports.ts';
import { UnavailableError } from '#src/cluster/base/call-error.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Guard } from '#src/cluster/base/guard.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import {
  type Core,
  type Culprit,
  ESSENTIAL_PARTS,
  type Fault,
  type Methods,
  PART_NAMES,
  PARTS,
  type PartName,
  type Remote,
  type Reporter,
  remote,
} from './contract.ts';

/** The features that only report, but need the core's own state or sessions. Each one is retried at its next call. */
const IN_CORE = {
  events: 'event logging',
  summary: 'the status summary',
  checks: 'a host or network check',
} as const;
type InCore = keyof typeof IN_CORE;

const isInCore = (name: string): name is InCore => name in IN_CORE;

function featureOf(culprit: Culprit | InCore): string {
  if (isInCore(culprit)) return IN_CORE[culprit];
  return culprit === 'reporter' ? 'the reporting process' : PARTS[culprit].feature;
}

export interface SupervisorDeps extends Pick<NodeContext, 'clock' | 'log' | 'emit'> {
  readonly mayContain?: ((error: unknown) => boolean) | undefined;
  readonly nodeName: string;
  readonly redact: (text: string) => string;
}

export interface Supervisor extends Pick<Reporter, 'notify' | 'warnings' | 'stop'>, Pick<Core, 'failed'> {
  /** Without this call, the core runs alone. */
  attach(reporter: Reporter): void;
  /** The methods reject with UnavailableError, so they are for requests that an operator or a peer has sent. */
  part<Name extends PartName>(name: Name): Remote<Methods<Name>>;
  /** Resolves with `unknown()` if the part fails or does not respond in time. Never rejects. */
  query<Name extends PartName, T>(
    name: Name,
    ask: (part: Remote<Methods<Name>>) => Promise<T>,
    unknown: () => T,
    limit?: Millis,
  ): Promise<T>;
  guard(name: InCore): Guard;
  faults(): readonly Condition[];
  readonly memos: Map<PartName, ReadonlyMap<string, string>>;
}

interface Failure {
  readonly warning: Condition;
  readonly count: number;
  readonly isStopped: boolean;
  readonly cancel: Cancel;
}

/** The delays before successive restarts. The last one repeats. */
const DELAYS: readonly Millis[] = [1_000, 5_000, 15_000, 60_000];
/** These are longer, so that the other parts have time to send an alert before they are interrupted again. */
const FATAL_DELAYS: readonly Millis[] = [30_000, 300_000, 1_800_000];
/** The condition and the backoff end when a restarted part has run for this long. */
const STABLE_MS: Millis = 300_000;
const QUERY_MS: Millis = 15_000;
const LONGEST_CAUSE = 200;

export function createSupervisor(deps: SupervisorDeps): Supervisor {
  const { clock, log, emit, nodeName: node, redact } = deps;
  const failures = new Map<Culprit | InCore, Failure>();
  const coreOnly = condition('daemon.core-only', { node, since: clock.wall() });
  let reporter: Reporter | undefined;
  let isStopped = false;
  const isCoreOnly = (): boolean => reporter === undefined || reporter.isCoreOnly === true;

  function failed(culprit: Culprit | InCore, { cause: text, stack, isFatal }: Fault): void {
    const last = failures.get(culprit);
    if (isStopped || last?.isStopped) return;
    last?.cancel();
    const feature = featureOf(culprit);
    const cause = redact(text).replaceAll(/\s+/g, ' ').slice(0, LONGEST_CAUSE);
    const since = last?.warning.since ?? clock.wall();
    const warning = condition('reporting.failed', { node, resource: culprit, feature, cause, since });
    const count = (last?.count ?? 0) + 1;
    const delay = Math.max(...(isFatal && culprit !== 'reporter' ? FATAL_DELAYS : DELAYS).slice(0, count));
    const restart = (): void => {
      const cancel = clock.after(STABLE_MS, () => failures.delete(culprit));
      failures.set(culprit, { warning, count, isStopped: false, cancel });
      if (!isInCore(culprit)) reporter?.enable(culprit);
    };
    failures.set(culprit, { warning, count, isStopped: true, cancel: clock.after(delay, restart) });
    const message = `${feature} failed on ${node}: ${cause}`;
    log.error(
      { part: culprit, stack: stack && redact(stack) },
      isInCore(culprit) ? message : `${message}; restarting it in ${delay / 1_000} s`,
    );
    if (count === 1) emit({ name: 'reporting.failed', node, message, data: { resource: culprit } });
  }

  function guard(name: InCore): Guard {
    return (work, fallback) => {
      function contain(error: unknown): ReturnType<typeof fallback> {
        if (deps.mayContain?.(error) === false) throw error;
        failed(name, { cause: String(error), stack: error instanceof Error ? error.stack : undefined });
        return fallback();
      }
      return (...args) => {
        try {
          const result = work(...args);
          return result instanceof Promise ? (result.catch(contain) as typeof result) : result;
        } catch (error) {
          return contain(error);
        }
      };
    };
  }

  const mayRun = (name: PartName): boolean => !isCoreOnly() || ESSENTIAL_PARTS.includes(name);

  function obstacle(name: PartName): Condition | undefined {
    if (reporter === undefined || !mayRun(name)) return coreOnly;
    return [failures.get('reporter'), failures.get(name)].find((one) => one?.isStopped)?.warning;
  }

  function part<Name extends PartName>(name: Name): Remote<Methods<Name>> {
    const refuse = (): never => {
      const interrupted = `${PARTS[name].feature} was interrupted on ${node}. Try again`;
      throw new UnavailableError(obstacle(name)?.text ?? interrupted);
    };
    return remote(async (method, args) =>
      obstacle(name) === undefined ? reporter?.call(name, method, args).catch(refuse) : refuse(),
    );
  }

  return {
    attach(given) {
      reporter = given;
      for (const culprit of ['reporter', ...PART_NAMES.filter(mayRun)] as const) given.enable(culprit);
    },
    failed,
    guard,
    memos: new Map(),
    part,
    async query(name, ask, unknown, limit = QUERY_MS) {
      const answer = await waitAtMost(clock, limit, Promise.all([ask(part(name))])).catch(() => undefined);
      return answer === undefined ? unknown() : answer[0];
    },
    notify: (notice) => reporter?.notify(notice),
    warnings: () => reporter?.warnings() ?? [],
    faults: () => [
      ...(isCoreOnly() ? [coreOnly] : []),
      ...[...failures.values()].map(({ warning }) => warning),
    ],
    stop() {
      isStopped = true;
      for (const { cancel } of failures.values()) cancel();
      return reporter?.stop();
    },
  };
}
