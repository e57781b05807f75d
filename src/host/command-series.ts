/** Limits the processes that a repeated command leaves behind when it hangs in the kernel, where it cannot be killed. */
import type { CommandOutcome, Commands, Millis, ProcessId } from '#src/base/ports.ts';
import { groupAlive, groupGone } from './process-table.ts';

/** A single process may hang for a reason that does not affect the next one. */
const MAX_STUCK = 3;
/** Processes can remain stuck after a repair, for example on a file system that has been unmounted. */
const RETRY_MS: Millis = 10 * 60_000;

interface Stuck {
  readonly group: ProcessId;
  readonly since: number;
}

/** Implements `Command.series`. */
export function limitingSeries(run: Commands['run']): Commands['run'] {
  const stuck = new Map<string, readonly Stuck[]>();

  function stuckIn(series: string): readonly Stuck[] {
    return stuck.get(series)?.filter(({ group }) => groupAlive(group)) ?? [];
  }

  return async (command, cancel): Promise<CommandOutcome> => {
    const { series } = command;
    if (series === undefined) return run(command, cancel);
    const earlier = stuckIn(series);
    const last = earlier.length < MAX_STUCK ? undefined : earlier.at(-1);
    const mustWait = last !== undefined && performance.now() - last.since < RETRY_MS;
    if (mustWait && !(await groupGone(last.group, command.timeout, cancel)))
      return { kind: cancel?.aborted === true ? 'cancelled' : 'timed-out', stdout: '', stderr: '' };
    let group: ProcessId | undefined;
    const started = (process: ProcessId): void => {
      group = process;
      command.started?.(process);
    };
    const outcome = await run({ ...command, started }, cancel);
    if (outcome.kind === 'exited') stuck.delete(series);
    else if (group !== undefined && groupAlive(group))
      stuck.set(series, [...stuckIn(series), { group, since: performance.now() }]);
    return outcome;
  };
}
