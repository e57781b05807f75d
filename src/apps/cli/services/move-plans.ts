/** `picket rebalance`, and `--dry-run` of `picket move` and `picket standby`. */
import type { ControlClient } from '#src/api/client.ts';
import { isForcedOff } from '#src/api/forced-off.ts';
import { confirmedMoves, type MovePlan, withPrevented } from '#src/api/types/move-plans.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { askToContinue } from '#src/apps/cli/shared/confirm.ts';
import { movePlanText } from '#src/views/plans.ts';
import type { AskOptions } from '../fencing/commands.ts';
import { withProgress } from '../shared/progress.ts';
import { print, printError } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { report } from './command.ts';

export interface RebalanceOptions extends AskOptions {
  readonly dryRun?: boolean;
  readonly cancel?: boolean;
}

/** Returns exit code 0 if every planned guest has migrated and no broken migration path has prevented a move. */
export async function rebalanceCommand(
  client: ControlClient,
  { json = false, quiet = false, yes = false, dryRun = false, cancel = false }: RebalanceOptions,
): Promise<number> {
  if (cancel) return report(await client.cancelRebalance({ who: user() }), '', 'rebalance', json);
  const plan = await client.plans.rebalance();
  if (dryRun || plan.code !== 'SUCCESS' || plan.moves.length === 0)
    return reportMovePlan({ ...plan, ...withPrevented(plan, plan) }, json);
  const isSilent = json || quiet;
  if (!yes) await askToContinue(movePlanText(plan), 'Migrate these guests?');
  else if (!isSilent) printError(movePlanText(plan));
  const moves = confirmedMoves(plan);
  // The cleanup on the source is hidden, because it would suggest that the guest has stopped.
  const concerns = ({ name, service }: ClusterEvent): boolean =>
    name.startsWith('service.') && moves.some((one) => one.service === service);
  const outcome = await withProgress(client, isSilent ? isForcedOff : concerns, () =>
    client.rebalance({ moves, who: user() }),
  );
  return report({ ...plan, ...withPrevented(plan, outcome) }, '', 'rebalance', json);
}

/** Prints the plan, also if the command would fail in part. */
export function reportMovePlan(plan: MovePlan, json: boolean): number {
  // A refusal is printed as the error, and would otherwise appear twice.
  const stays = plan.stays.filter(({ why }) => why !== plan.message);
  const text = json ? '' : movePlanText({ ...plan, stays });
  if (text !== '') print(text);
  return report(plan, '', 'plan', json);
}
