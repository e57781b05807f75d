/** The wording of the warnings about scheduled backups and interrupted rollbacks. */
import { duration } from '#src/base/elapsed-time.ts';
import type { Millis } from '#src/base/ports.ts';
import { type Advice, advise } from './advise.ts';
import { firstOf } from './format.ts';
import { picket } from './picket.ts';
import { run, type Step, whenRepaired } from './step.ts';
import type { Named, Wording } from './types.ts';

/** `resource` is the target. These warnings have no `node`, because any node can perform the next run. */
type Schedule = Named<'resource' | 'lastNode'> & { readonly guests: readonly string[] };

const UNIT = 'picket-backup';
const MAX_NAMES = 4;

export function failedBackup(facts: Schedule & Named<'error'> & { readonly onlyDamage?: boolean }): Wording {
  const { lastNode, guests, error, onlyDamage } = facts;
  return {
    cause: guests.length === 0 ? error : `${firstOf(guests, MAX_NAMES)}: ${error}`,
    remedies: [
      onlyDamage
        ? advise`the next hourly check makes a new backup. To make it immediately, run: ${run(lastNode, 'systemctl', 'start', '--no-block', UNIT)}`
        : advise`${checkLog(lastNode)}. Correct the cause, then retry with: ${retry(lastNode)}`,
      endSchedule(facts),
    ],
  };
}

export function misconfiguredBackup({ node, error }: Named<'node' | 'error'>): Wording {
  return {
    cause: error,
    remedies: [advise`on ${node}, test the settings and correct them with: ${picket('guest', 'schedule')}`],
  };
}

/** `age` is the time since the last run started. `isSilent` means that no node has attempted the run that is due. */
export function overdueBackup(
  facts: Schedule & { readonly age: Millis; readonly running: boolean; readonly isSilent: boolean },
): Wording {
  const { lastNode, guests, age, running, isSilent } = facts;
  const started = isSilent
    ? `no run has started for ${duration(age)}`
    : `the last run started ${duration(age)} ago`;
  const active = running ? `the run on ${lastNode} has been in progress for ${duration(age)}` : started;
  const state = age < 0 ? 'the last run is dated in the future, so check the clocks' : active;
  const timer = run(lastNode, 'systemctl', 'status', `${UNIT}.timer`, `${UNIT}.service`);
  return {
    cause: `no recent backup of ${firstOf(guests, MAX_NAMES)}; ${state}`,
    remedies: [
      isSilent
        ? advise`check the timer on each node: ${timer}. To test the schedule and start a run, use: ${picket('guest', 'schedule')}`
        : checkLog(lastNode),
      endSchedule(facts),
    ],
  };
}

export function interruptedRollback({
  resource,
  args,
}: Named<'resource' | 'service'> & { readonly args: readonly string[] }): Wording {
  const finish = picket('guest', ...finishingArguments(args));
  const edit = whenRepaired(`you no longer need ${resource}`, picket('config', 'edit'));
  return {
    remedies: [
      args[0] === REVERT
        ? advise`to finish the rollback, run: ${finish}`
        : advise`to finish the rollback, run on a node that can read the backup: ${finish}`,
      advise`if you no longer need ${resource}, delete the comment with its <vm> element: ${edit}`,
    ],
  };
}

/** Takes the place of the backup in the arguments of a `picket guest revert`. */
export const REVERT = 'revert';

/** Returns the arguments of `picket guest` for those of a `Hold`. */
export function finishingArguments(args: readonly string[]): readonly string[] {
  return args[0] === REVERT ? args : ['restore', ...args];
}

function retry(node: string): Step {
  return whenRepaired('the cause is corrected', run(node, 'systemctl', 'start', '--no-block', UNIT));
}

function checkLog(node: string): Advice {
  return advise`check the log on ${node}: ${run(node, 'journalctl', '-u', UNIT)}`;
}

function endSchedule({ resource }: Schedule): Advice {
  const step = whenRepaired('you have ended the schedule', picket('guest', 'end-schedule', resource));
  return advise`if this target no longer has a schedule, run: ${step}`;
}
