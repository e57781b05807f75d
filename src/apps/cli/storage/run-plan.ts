/** Shows the plan of a storage command, asks for confirmation, and executes it. */

import { type Access, isChange } from '#src/admin/storage/access.ts';
import type { Cluster } from '#src/admin/storage/node.ts';
import { execute, type Plan } from '#src/admin/storage/plan.ts';
import type { ControlClient } from '#src/api/client.ts';
import { askToContinue, confirm } from '#src/apps/cli/shared/confirm.ts';
import { sameJson } from '#src/base/json.ts';
import { type Clock, errorMessage, type Millis, pause } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { createClock } from '#src/host/clock.ts';
import { withOperation } from '../rolling/operation.ts';
import { accepted, runSteps } from '../rolling/steps.ts';
import { deferInterrupt, INTERRUPTED, whenInterrupted } from '../shared/progress.ts';
import { CliError } from '../shared/run.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { print, printError } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { STORAGE_LOCK, withCluster } from './connect.ts';

export type Planner = (cluster: Cluster) => Promise<Plan>;

const WATCH_MS: Millis = 1_000;

export interface Session {
  /** See `withCluster`. */
  readonly current: () => Promise<Cluster>;
  /** Throws if another operation, such as a shutdown, must stop the command. */
  readonly beforeStep?: () => Promise<void>;
  /** Runs during the steps, until either side aborts `over`. */
  readonly watch?: (over: AbortController) => Promise<void>;
  /** Ctrl-C also ends the connections to the nodes, so the request is canceled through new ones. */
  readonly cancelAfterward?: (pending: Plan['pending']) => void;
}

/** `command` is the name of the command, which the status shows while it changes something. */
export function withStorage(
  client: ControlClient,
  command: string,
  options: ChangeOptions,
  access: Access,
  work: (session: Session) => Promise<number>,
): Promise<number> {
  if (process.getuid?.() !== 0 || !isChange(access))
    return withCluster(client, access, (current) => work({ current }));
  return withOperation(client, { kind: 'storage', command }, options, async ({ enter, fields }) => {
    async function applyWithRestarts(text: string, why: string): Promise<void> {
      const change = { text, why, who: user(), ...fields };
      accepted(await runSteps(client, options, () => client.rolling.applyConfig(change)));
    }
    // The record is taken only with the first step, so that an open prompt does not block the cluster.
    await enter(true);
    let pending: Plan['pending'];
    return withCluster(
      client,
      access,
      (current) =>
        work({
          current: async () => ({ ...(await current()), applyWithRestarts }),
          beforeStep: enter,
          watch: (over) => watchForStop(client, createClock(), over),
          cancelAfterward(given) {
            pending = given;
          },
        }),
      options.dryRun === true ? [] : STORAGE_LOCK,
    ).finally(() => pending && cancel(client, pending));
  });
}

async function cancel(client: ControlClient, pending: NonNullable<Plan['pending']>): Promise<void> {
  try {
    const outcome = await whenInterrupted(pending.warning, () =>
      withCluster(client, 'online', async (current) => pending.cancel(await current()), STORAGE_LOCK),
    );
    printError(outcome);
  } catch (error) {
    throw new CliError(`${errorMessage(error)}\n${pending.warning}`);
  }
}

/** An open disk would make the stop of shared storage fail. A daemon that does not respond is no reason to end a copy. */
export async function watchForStop(
  client: Pick<ControlClient, 'status'>,
  clock: Clock,
  over: AbortController,
): Promise<void> {
  for (; !over.signal.aborted; await pause(clock, WATCH_MS, over.signal)) {
    const { operations, state, node } = (await client.status().catch(() => undefined)) ?? {};
    const isShutdown = operations?.some(({ kind }) => kind === 'shutdown') === true;
    if (isShutdown || state === 'leaving')
      over.abort(
        new CliError(
          `interrupted, because ${isShutdown ? 'the cluster is shutting down' : `${node} is leaving the cluster`}. To finish the change, run the same command again afterward`,
        ),
      );
  }
}

export async function runPlan(
  { current, beforeStep, watch, cancelAfterward }: Session,
  planner: Planner,
  { json, dryRun = false, yes }: ChangeOptions,
): Promise<number> {
  let plan = await planner(await current());
  const { warnings = [], destroys } = plan;
  const steps = textsOf(plan);
  const shown = [
    'Plan:',
    ...steps.map((text, index) => `${String(index + 1).padStart(4)}. ${text}`),
    ...warnings.map((text) => `Warning: ${oneLine(text)}`),
  ].join('\n');
  if (steps.length > 0) {
    if (dryRun) {
      print(json === true ? JSON.stringify({ ok: true, changed: false, dryRun, steps, warnings }) : shown);
      return 0;
    }
    if (yes === true) printError(shown);
    else {
      await (destroys === undefined
        ? askToContinue(shown, 'Continue?')
        : confirm(shown, `Type ${destroys} to continue: `, (answer) => answer === destroys));
      // The prompt may have been open for hours.
      plan = await planner(await current());
      if (!sameJson(textsOf(plan), steps))
        throw new CliError(
          'the cluster has changed since the plan was shown, so nothing was done. Run the command again',
        );
    }
    const over = new AbortController();
    void watch?.(over);
    const interrupt = (): void =>
      over.abort(new CliError('interrupted. To finish the change, run the same command again', INTERRUPTED));
    const run = (): Promise<void> => execute(plan, (line) => printError(line), beforeStep, over.signal);
    try {
      await (plan.pending === undefined ? run() : deferInterrupt(interrupt, run));
    } catch (error) {
      if (over.signal.aborted) cancelAfterward?.(plan.pending);
      throw error;
    } finally {
      over.abort();
    }
  } else if (json !== true) for (const text of warnings) printError(`Warning: ${oneLine(text)}`);
  const result = plan.result();
  const changed = plan.steps.some(({ changesNothing }) => !changesNothing);
  print(json === true ? JSON.stringify({ changed, ...result, dryRun, steps, warnings }) : result.message);
  return result.ok ? 0 : 1;
}

function textsOf({ steps }: Plan): readonly string[] {
  return steps.map(({ text }) => oneLine(text));
}
