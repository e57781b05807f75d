/** The dialog of `picket drbd resolve`. */

import type { Problem } from '#src/admin/setup/answers.ts';
import { inspectSplitBrain } from '#src/admin/storage/split-brain.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import { agrees, askFor, terminalAsker } from '#src/apps/cli/shared/ask.ts';
import { CliError } from '../shared/run.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { print } from '../shared/terminal.ts';
import { table } from './list-command.ts';
import { runPlan, type Session } from './run-plan.ts';

export interface ResolveOptions extends ChangeOptions {
  readonly discard?: string;
  readonly snapshot: boolean;
}

export async function resolveSplitBrain(
  session: Session,
  name: string,
  options: ResolveOptions,
): Promise<number> {
  const json = options.json === true;
  const found = await inspectSplitBrain(await session.current(), name);
  const connected = `DRBD ${name} is connected and has no split brain`;
  if (found === undefined) {
    print(json ? JSON.stringify({ ok: true, message: connected }) : connected);
    return 0;
  }
  const { sides, history } = found;
  const rows = sides.map(({ node, role, disk, changedBytes, services }) => [
    node,
    role,
    disk,
    sizeText(changedBytes),
    services.join(', '),
  ]);
  if (!json)
    print(
      `DRBD ${name} has a split brain${history === undefined ? '' : `: ${history}`}.\n\n${table(['Node', 'Role', 'Disk', 'Changed since the split', 'Running'], rows)}\n`,
    );
  const asker = json || options.yes === true || options.discard !== undefined ? undefined : terminalAsker();
  const names = sides.map(({ node }) => node);
  const either = names.join(' or ');
  const readNode = (answer: string): string | Problem =>
    names.includes(answer) ? answer : { problem: `enter ${either}, or press Ctrl-C to cancel` };
  const discard = asker
    ? await askFor(asker, `Node whose changes are to be DISCARDED (${either})`, undefined, readNode)
    : options.discard;
  if (discard === undefined) {
    const message = `To discard the changes of one node, run: picket drbd resolve ${name} --discard NODE`;
    print(json ? JSON.stringify({ ok: false, message, sides, history }) : message);
    return 1;
  }
  const snapshot =
    options.snapshot &&
    (asker === undefined || (await agrees(asker, `Keep a snapshot of the copy on ${discard}`, true)));
  return runPlan(
    session,
    async (cluster) => {
      const now = await inspectSplitBrain(cluster, name);
      if (now === undefined) throw new CliError(connected);
      return now.plan(discard, snapshot);
    },
    options,
  );
}
