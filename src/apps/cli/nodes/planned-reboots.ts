/** `picket reboot --all`, `picket reboot --dry-run` and `picket drill`. The cluster does the work; these only follow it. */
import type { ControlClient } from '#src/api/client.ts';
import { isForcedOff } from '#src/api/forced-off.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { PlanResult, RollingRebootCommand } from '#src/api/types/reboots.ts';
import type { NodeStatus, StatusDocument } from '#src/api/types/status.ts';
import { askToContinue } from '#src/apps/cli/shared/confirm.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import { drillText } from '#src/conditions/drill.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { createClock } from '#src/host/clock.ts';
import { rebootPlanText } from '#src/views/plans.ts';
import { type AskOptions, askForName } from '../fencing/commands.ts';
import { report } from '../services/command.ts';
import { detailedStatus } from '../shared/detailed-status.ts';
import { nodeAsNamed, requireNode } from '../shared/given-node.ts';
import { withProgress } from '../shared/progress.ts';
import { CliError } from '../shared/run.ts';
import { print, printError } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import {
  isReturning,
  POLL_MS,
  type RebootOptions,
  rebootCommand,
  statusIfUp,
  timeoutOf,
} from './reboot-command.ts';

export interface PlannedOptions extends RebootOptions, AskOptions {
  readonly all?: boolean;
  readonly cancel?: boolean;
  readonly dryRun?: boolean;
  readonly allowRestart?: boolean;
  readonly watchdog?: boolean;
}

type Outcome = Pick<CommandResult, 'code' | 'message'> & Pick<NodeStatus, 'drill'>;

interface Operation {
  send(request: RollingRebootCommand): Promise<PlanResult>;
  confirm(plan: string): Promise<void>;
  /** Undefined while the operation is in progress. */
  outcome(status: StatusDocument): Outcome | undefined;
  /** The outcome if the local daemon has exited as part of the operation. */
  interrupted?(last: StatusDocument): Outcome | undefined;
}

/** This is long enough for a daemon restart or a view change. */
const NO_CONTACT_MS: Millis = 120_000;

/** Runs the form of `picket reboot` that the arguments select. */
export async function anyReboot(
  client: ControlClient,
  node: string | undefined,
  options: PlannedOptions,
): Promise<number> {
  const { all = false, cancel = false, dryRun = false, stop = false, json = false, force } = options;
  if ([node !== undefined, all, cancel].filter(Boolean).length !== 1)
    throw new CliError('specify exactly one of a node, --all and --cancel', 2);
  if (cancel && dryRun) throw new CliError('--cancel cannot be combined with --dry-run', 2);
  if (node === undefined && stop) throw new CliError('--stop requires a node: picket reboot NODE --stop', 2);
  if (node === undefined && force)
    throw new CliError('--force requires a node: picket reboot NODE --force', 2);
  if (cancel) return report(await client.reboots.cancel(), '', 'reboot', json);
  if (node === undefined) return rebootAll(client, options);
  if (!dryRun) return rebootCommand(client, node, options);
  const request = { node: await nodeAsNamed(client, node), stop, ...(force && { force }) };
  return reportPlan(await client.reboots.plan(request), json);
}

function rebootAll(client: ControlClient, options: PlannedOptions): Promise<number> {
  return execute(client, options, {
    send: client.reboots.all,
    confirm: (plan) => askToContinue(plan, 'Reboot all nodes?'),
    outcome({ rollingReboot, conditions = [] }) {
      if (rollingReboot?.state === 'running') return undefined;
      if (rollingReboot?.state === 'done')
        return { code: 'SUCCESS', message: 'All nodes have been rebooted' };
      const failure = conditions.find((one) => hasCode(one, 'reboot.rolling-failed'));
      return {
        code: 'FAIL',
        message: `${failure?.text ?? 'the rolling reboot was canceled'}. For details, run: picket status`,
      };
    },
    interrupted({ node, rollingReboot }) {
      if (rollingReboot?.remaining[0] !== node) return undefined;
      const message = `The other nodes have been rebooted, and ${node} is the last. Check the result with: picket status`;
      return { code: 'SUCCESS', message };
    },
  });
}

export async function drillCommand(
  client: ControlClient,
  wanted: string,
  options: PlannedOptions,
): Promise<number> {
  const timeout = timeoutOf(options);
  const before = await detailedStatus(client);
  const node = requireNode(before, wanted);
  const find = ({ nodes }: StatusDocument): NodeStatus | undefined => nodes.find(({ name }) => name === node);
  const { watchdog = false } = options;
  const field = watchdog ? 'watchdogDrill' : 'drill';
  const local =
    before.node === node
      ? [
          `This host ${watchdog ? 'is reset' : 'loses power'}, which ends this session. Check the result afterward with: picket doctor`,
        ]
      : [];
  let migratedAt = 0;
  return execute(client, options, {
    async send(request) {
      const plan = await client.reboots.drill({
        ...request,
        node,
        allowRestart: options.allowRestart === true,
        ...(watchdog && { watchdog }),
      });
      return { ...plan, warnings: [...plan.warnings, ...local] };
    },
    confirm: (plan) => askForName(node, options, plan),
    outcome(status) {
      const now = find(status);
      const { [field]: drill, reboot } = now ?? {};
      if (now !== undefined && drill && drill.at !== find(before)?.[field]?.at) {
        const message = drillText(node, drill, watchdog);
        if (drill.failed !== null)
          return { code: 'FAIL', message: `${message}. For details, run: picket status`, drill };
        if (options.timeout === undefined && status.services.some(({ state }) => state === 'migrating'))
          migratedAt = status.at;
        if (isReturning(status, now) && status.at - Math.max(drill.at, migratedAt) < timeout)
          return undefined;
        const away = status.services.flatMap(({ id, displacedFrom }) => (displacedFrom === node ? id : []));
        const rest = away.length === 0 ? '' : `. Not returned yet: ${away.join(', ')}; see picket status`;
        return { code: 'SUCCESS', message: message + rest, drill };
      }
      if (reboot?.failed === null) return undefined;
      return { code: 'FAIL', message: `Drill of ${node} aborted: ${reboot?.failed ?? 'it was canceled'}` };
    },
  });
}

async function execute(
  client: ControlClient,
  options: PlannedOptions,
  operation: Operation,
): Promise<number> {
  const { json = false, quiet = false, dryRun = false, yes = false, wait = true, stay = false } = options;
  const request = {
    who: user(),
    stay,
    ...(options.timeout !== undefined && { timeout: timeoutOf(options) }),
  };
  if (dryRun || !yes) {
    const plan = await operation.send({ ...request, dryRun: true });
    if (dryRun || plan.code !== 'SUCCESS') return reportPlan(plan, json);
    await operation.confirm(rebootPlanText(plan));
  }
  const progress = (text: string): void => (json || quiet ? undefined : printError(text));
  const begun = await operation.send(request);
  if (begun.code === 'SUCCESS' && yes) progress(rebootPlanText(begun));
  if (begun.code !== 'SUCCESS' || !wait) return report(begun, '', 'reboot', json);
  const work = (): Promise<Outcome> => follow(client, operation, progress);
  const isShown = ({ name }: { readonly name: string }): boolean => /^(node|service|fence)\./.test(name);
  const outcome = await withProgress(client, json || quiet ? isForcedOff : isShown, work);
  return report({ ...begun, ...outcome }, '', 'reboot', json);
}

async function follow(
  client: ControlClient,
  operation: Operation,
  progress: (text: string) => void,
): Promise<Outcome> {
  const clock = createClock();
  let last: StatusDocument | undefined;
  let seenAt = clock.now();
  let status: StatusDocument | undefined;
  for (; clock.now() - seenAt < NO_CONTACT_MS; await pause(clock, POLL_MS)) {
    status = await statusIfUp(client);
    // In the summary, the operation would appear to be canceled.
    if (status && missingDetails(status)) continue;
    const outcome = status === undefined ? last && operation.interrupted?.(last) : operation.outcome(status);
    if (outcome !== undefined) return outcome;
    if (status?.view?.quorate === true) {
      const shown = waitTexts(last);
      for (const text of waitTexts(status)) if (!shown.includes(text)) progress(`  ${oneLine(text)}`);
      [last, seenAt] = [status, clock.now()];
    }
  }
  const cause =
    status && missingDetails(status) ? 'The detailed status is unavailable' : 'Lost contact with the cluster';
  return {
    code: 'FAIL',
    message: `${cause}. The operation may continue; see picket status on another node`,
  };
}

function waitTexts(status: StatusDocument | undefined): readonly string[] {
  return (status?.conditions ?? []).flatMap((one) =>
    hasCode(one, 'reboot.rolling', 'drill.running', 'return.pending') ? one.text : [],
  );
}

function reportPlan(plan: PlanResult, json: boolean): number {
  const code = report(plan, '', 'reboot', json);
  if (!json) print(rebootPlanText(plan));
  return code;
}
