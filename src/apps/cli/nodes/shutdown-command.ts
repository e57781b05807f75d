/** `picket shutdown`: shows the plan, asks for confirmation, and waits until the local daemon exits. */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { ShutdownPlan } from '#src/api/types/shutdown-plan.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { askToContinue } from '#src/apps/cli/shared/confirm.ts';
import { parseDuration } from '#src/base/duration.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { shutDownHost } from '#src/host/host-power.ts';
import { isActive, unitStates } from '#src/preflight/other-units.ts';
import { shutdownPlanText } from '#src/views/plans.ts';
import type { AskOptions } from '../fencing/commands.ts';
import { report } from '../services/command.ts';
import { withProgress } from '../shared/progress.ts';
import { CliError } from '../shared/run.ts';
import { print, printError } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

export interface ShutdownOptions extends AskOptions {
  readonly poweroff?: boolean;
  /** The duration as entered, such as `5min`. */
  readonly within?: string;
  readonly dryRun?: boolean;
  readonly cancel?: boolean;
  readonly force?: boolean;
}

const LONGEST_MS: Millis = 86_400_000;
const RESTART_MS: Millis = 10_000;
const POLL_MS: Millis = 200;

/** `isOwnHost` is false for another socket than the default one, whose daemon may not belong to this host. */
export async function shutdownCommand(
  client: ControlClient,
  options: ShutdownOptions,
  isOwnHost: boolean,
): Promise<number> {
  const { poweroff = false, json = false } = options;
  const finish = (result: CommandResult): number => report(result, '', 'shutdown', json);
  if (options.cancel === true) return finish(await client.shutdown.cancel({ who: user() }));
  const within = readLimit(options.within);
  if (options.dryRun === true) {
    const plan = await planOf(client, options);
    print(json ? JSON.stringify(plan) : shutdownPlanText(plan, options));
    if (plan.refusal !== null && !json) throw new CliError(plan.refusal);
    return plan.refusal === null ? 0 : 1;
  }
  // A UPS monitor calls its command only once, so the host must be powered off even if picketd cannot do that.
  const mustPowerOff = poweroff && options.yes === true && isOwnHost;
  if (isOwnHost) await awaitRestart(client);
  const result = await shutDown(client, options, within).catch((error: unknown): CommandResult => {
    if (!mustPowerOff || !(error instanceof ControlError) || error.kind === 'denied') throw error;
    return { code: 'AGAIN', message: error.summary, owner: null };
  });
  const wasAccepted = ['SUCCESS', 'FAIL', 'ABORT'].includes(result.code);
  if (wasAccepted || !mustPowerOff) return finish(result);
  return finish({
    ...result,
    message: `${result.message}; ${(await powerOffHere()) ?? 'powering off only this host'}`,
  });
}

/** The command of a UPS monitor is never refused, because the power failure would stop the guests too. */
async function planOf(client: ControlClient, options: ShutdownOptions): Promise<ShutdownPlan> {
  const { poweroff = false, yes = false, force = false, within } = options;
  const plan = await client.shutdown.plan(poweroff);
  if (plan.dataLoss === undefined) return plan;
  return force || within !== undefined || (poweroff && yes)
    ? { ...plan, warnings: [plan.dataLoss, ...plan.warnings] }
    : { ...plan, refusal: plan.refusal ?? plan.dataLoss };
}

/** A rolling change may be restarting the daemon, which must not make the shutdown fail or affect only this host. */
async function awaitRestart(client: ControlClient): Promise<void> {
  const clock = createClock();
  const changedAt = 'StateChangeTimestampMonotonic';
  for (const end = clock.now() + RESTART_MS; clock.now() < end; await pause(clock, POLL_MS)) {
    const unit = (await unitStates({ commands: createCommands() }, ['picket'], [changedAt]))?.get('picket');
    const age = clock.now() + (clock.origin ?? 0) - Number(unit?.[changedAt]) / 1_000;
    const isRecent =
      age < RESTART_MS && /^(active|activating|deactivating)$/.test(unit?.['ActiveState'] ?? '');
    if (!isRecent || (isActive(unit) && (await client.status().catch(() => undefined))?.view)) return;
  }
}

function readLimit(text: string | undefined): Millis | undefined {
  if (text === undefined) return undefined;
  const within = parseDuration(text, 'rgmanager');
  if (within === undefined || within === 0 || within > LONGEST_MS)
    throw new CliError(`invalid --within ${text}: specify a duration of up to 24h, such as 90s or 5min`, 2);
  return within;
}

async function shutDown(
  client: ControlClient,
  options: ShutdownOptions,
  within: Millis | undefined,
): Promise<CommandResult> {
  const { poweroff = false, yes = false } = options;
  const isSilent = options.json === true || options.quiet === true;
  const plan = await planOf(client, options);
  if (plan.refusal !== null) return { code: 'INVAL', message: plan.refusal, owner: null };
  if (!yes) await askToContinue(shutdownPlanText(plan, options), 'Shut down the cluster?');
  else if (!isSilent) printError(shutdownPlanText(plan, options));
  const begin = (): Promise<CommandResult> =>
    client.shutdown.begin({
      who: user(),
      poweroff,
      wait: true,
      ...(within !== undefined && { within }),
      ...(plan.dataLoss !== undefined && { force: true }),
    });
  const concerns = ({ name }: ClusterEvent): boolean =>
    /^(cluster|node)\.|^fence\.(started|waiting|failed|isolated)$|^service\.(stopped|failed)$/.test(name);
  return withProgress(client, concerns, begin, {
    isSilent,
    describe: ({ name, service, message }) =>
      name === 'service.stopped' ? `${service} has stopped` : message,
  });
}

/** Resolves with the reason if the power-off did not begin. */
async function powerOffHere(): Promise<string | undefined> {
  const hasSystemd = (await createFiles().stat('/run/systemd/system')) !== undefined;
  return shutDownHost('poweroff', createCommands(), process.env, hasSystemd);
}
