/** A resource that consists of several agents run in sequence, such as a listener and its database. */
import type { Agent, AgentTiming, MonitorResult, Operation, OperationResult } from '#src/config/agent.ts';

/** Starts `parts` in order and stops them in reverse. The new agent has the type and the attributes of the first. */
export function createSequence(parts: readonly [Agent, ...Agent[]]): Agent {
  const [first] = parts;
  return {
    ...first,
    start: (operation) => startAll(parts, operation),
    stop: (operation) => stopAll(parts.toReversed(), operation),
    monitor: async (operation, depth) =>
      combine(await Promise.all(parts.map((part) => part.monitor(operation, depth))), operation),
    timingOf: async (operation) =>
      sum(await Promise.all(parts.map(async (part) => (await part.timingOf?.(operation)) ?? part.timing))),
  };
}

async function startAll(parts: readonly Agent[], operation: Operation): Promise<OperationResult> {
  const end = operation.ports.clock.now() + operation.timeout;
  for (const part of parts) {
    const result = await part.start(within(operation, end));
    // `unable` means that nothing was started, which can only be true if the first part refused.
    if (!result.ok) return part === parts[0] ? result : { ...result, unable: undefined };
  }
  return { ok: true };
}

/** Stops every part, even after a failure, and returns the first failure. */
async function stopAll(parts: readonly Agent[], operation: Operation): Promise<OperationResult> {
  const end = operation.ports.clock.now() + operation.timeout;
  const failures: Extract<OperationResult, { readonly ok: false }>[] = [];
  for (const part of parts) {
    const result = await part.stop(within(operation, end));
    if (!result.ok) failures.push(result);
  }
  const [first] = failures;
  if (first === undefined) return { ok: true };
  return failures.every(({ unable }) => unable === first.unable) ? first : { ...first, unable: undefined };
}

function within(operation: Operation, end: number): Operation {
  return { ...operation, timeout: Math.max(end - operation.ports.clock.now(), 1) };
}

/**
 * Combines the states of the parts. If they differ, `unknown` takes precedence, then `failed`, then `degraded`. In a
 * periodic monitor, `failed` comes first, because one failed part requires a recovery.
 */
function combine(results: readonly MonitorResult[], { periodic }: Operation): MonitorResult {
  const [first] = results;
  if (first !== undefined && results.every(({ status }) => status === first.status)) {
    // A start can be ruled out only if no part is installed.
    const missing = results.every(({ notInstalled }) => notInstalled === true);
    return { status: first.status, reason: first.reason, ...(missing ? { notInstalled: true } : {}) };
  }
  const unknown = results.find(({ status }) => status === 'unknown');
  const bad = results.find(({ status }) => status === 'failed' || status === 'not-running');
  if (unknown !== undefined && !(periodic && bad)) return { status: 'unknown', reason: unknown.reason };
  if (bad !== undefined)
    return { status: 'failed', reason: bad.reason || 'part of the resource is not running' };
  return { status: 'degraded', reason: results.find(({ status }) => status === 'degraded')?.reason ?? '' };
}

function sum(timings: readonly AgentTiming[]): AgentTiming {
  return {
    startTimeout: timings.reduce((total, { startTimeout }) => total + startTimeout, 0),
    stopTimeout: timings.reduce((total, { stopTimeout }) => total + stopTimeout, 0),
    monitors: timings.reduce<AgentTiming['monitors']>((longest, { monitors }) => {
      const deadline = (each: AgentTiming['monitors']): number =>
        Math.max(0, ...each.map(({ timeout }) => timeout));
      return deadline(monitors) > deadline(longest) ? monitors : longest;
    }, []),
  };
}
