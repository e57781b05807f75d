/**
 * Every storage command first derives a plan from the state of the nodes, and changes nothing until that plan is executed.
 * No progress is stored elsewhere, so the plan of a repeated command contains whatever remains to be done.
 */
import { ControlError } from '#src/api/client-error.ts';
import { type Clock, errorMessage, type Millis, pause } from '#src/base/ports.ts';
import { type Cluster, fail, type Node, namesOf } from './node.ts';

export type Report = (line: string) => void;

export interface Step {
  readonly text: string;
  /** `signal` is aborted when the command must give way, for example to a shutdown. */
  run(report: Report, signal?: AbortSignal): Promise<unknown>;
  /**
   * The step can take hours, so it is abandoned when the signal is aborted. Its programs have no timeout, and therefore
   * end with the command's connection to the node.
   */
  readonly isLong?: true;
  /** The step only tests or waits. */
  readonly changesNothing?: true;
  /** Reverts this step if it or a later one fails. */
  readonly undo?: () => Promise<unknown>;
  /** Once this step has begun, the earlier ones are no longer reverted. */
  readonly commits?: true;
}

export interface Plan {
  readonly steps: readonly Step[];
  readonly warnings?: readonly string[];
  /** The name that the operator must type, because the plan destroys data. */
  readonly destroys?: string;
  /** Follows the error of a step, if the same arguments would not continue this plan. */
  readonly remedy?: (error: unknown) => Promise<string>;
  /** A request that would outlast an interrupted command. `cancel` returns the outcome. If it fails, `warning` is shown. */
  readonly pending?: { readonly warning: string; cancel(cluster: Cluster): Promise<string> };
  /** Called after the last step. Further fields appear in the JSON output. */
  result(): { readonly ok: boolean; readonly message: string };
}

export interface IfNeeded {
  /** The command succeeds if the state is already as requested. */
  readonly ifNeeded?: boolean;
}

export function success(message: string): Plan['result'] {
  return () => ({ ok: true, message });
}

/** Builds a list of steps or messages in which some entries have the form `condition && entry`. */
export function applicable<T>(entries: readonly (T | false)[]): T[] {
  return entries.filter((entry): entry is T => entry !== false);
}

/** A step that runs on several nodes concurrently, or no step if there are no nodes. */
export function onEach<N extends Node>(
  nodes: readonly N[],
  text: string,
  run: (node: N, report: Report) => Promise<unknown>,
  more: Pick<Step, 'undo' | 'isLong' | 'changesNothing'> = {},
): readonly Step[] {
  const runEach: Step['run'] = (report) =>
    settled(nodes.map((node) => run(node, (line) => report(`${node.name}: ${line}`))));
  return nodes.length === 0 ? [] : [{ text: `${text} on ${namesOf(nodes)}`, run: runEach, ...more }];
}

/** Unlike Promise.all, this waits for all operations, so that none is still running during a rollback. */
export async function settled<T>(work: readonly Promise<T>[]): Promise<readonly T[]> {
  await Promise.allSettled(work);
  return Promise.all(work);
}

/** Tests the nodes concurrently. */
export async function nodesWhere<N extends Node>(
  nodes: readonly N[],
  matches: (node: N) => Promise<boolean>,
): Promise<readonly N[]> {
  const results = await settled(nodes.map(matches));
  return nodes.filter((_, index) => results[index]);
}

/** Runs steps as part of another step. */
export async function runAll(steps: readonly Step[]): Promise<void> {
  for (const step of steps) await step.run(() => {});
}

/** Rejects with the reason of an aborted signal, unless a short step has already begun. */
export async function runStep(step: Step, report: Report, signal?: AbortSignal): Promise<void> {
  signal?.throwIfAborted();
  const abandoned = Promise.withResolvers<never>();
  const abandon = (): void => abandoned.reject(signal?.reason);
  if (step.isLong) signal?.addEventListener('abort', abandon);
  try {
    await Promise.race([abandoned.promise, step.run((line) => report(`  ${line}`), signal)]);
  } finally {
    signal?.removeEventListener('abort', abandon);
  }
}

/** If `beforeStep` throws or `signal` is aborted, the command stops without a rollback, as after an interruption. */
export async function execute(
  { steps, remedy }: Plan,
  report: Report,
  beforeStep?: () => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  let undos: (() => Promise<unknown>)[] = [];
  for (const [index, step] of steps.entries()) {
    await beforeStep?.();
    report(`[${index + 1}/${steps.length}] ${step.text}`);
    if (step.commits) undos = [];
    if (step.undo !== undefined) undos.unshift(step.undo);
    try {
      await runStep(step, report, signal);
    } catch (error) {
      signal?.throwIfAborted();
      fail(
        `${errorMessage(error)}\n${await rollBack(undos)}${(await remedy?.(error)) ?? 'Correct the cause, and run the same command again.'}`,
      );
    }
  }
}

async function rollBack(undos: readonly (() => Promise<unknown>)[]): Promise<string> {
  try {
    for (const undo of undos) await undo();
    return undos.length === 0 ? '' : 'The unfinished changes were rolled back. ';
  } catch (error) {
    return `The rollback also failed: ${errorMessage(error)}\n`;
  }
}

/** A busy daemon may miss one request, which must not abort a plan. Rethrows any other error. */
function timeoutMessage(error: unknown): string {
  if (error instanceof ControlError && error.kind === 'timeout') return error.message;
  throw error;
}

/**
 * Polls until `obstacle` returns undefined. Throws the last obstacle when the timeout expires. The timeout restarts
 * whenever `isBusy` returns true.
 */
export async function waitFor(
  clock: Clock,
  timeout: Millis,
  obstacle: () => Promise<string | undefined>,
  isBusy?: () => Promise<boolean>,
): Promise<void> {
  const began = clock.now();
  let end = began + timeout;
  const check = (): Promise<string | undefined> => obstacle().catch(timeoutMessage);
  for (let found = await check(); found !== undefined; found = await check()) {
    if ((await isBusy?.().catch(timeoutMessage)) === true) end = clock.now() + timeout;
    if (clock.now() >= end) fail(found);
    // Most waits end within a second.
    await pause(clock, clock.now() - began < 1_000 ? 200 : 1_000);
  }
}
