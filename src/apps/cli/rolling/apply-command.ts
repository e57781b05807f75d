/** `picket config apply`: shows what a text would change, asks for confirmation, and applies it. */

import type { ControlClient } from '#src/api/client.ts';
import type { ConfigApplyResult, ConfigDocument } from '#src/api/types/config-results.ts';
import type { StepResult } from '#src/api/types/rolling.ts';
import { type Asker, terminalAsker } from '#src/apps/cli/shared/ask.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { listed } from '#src/conditions/format.ts';
import { createFiles } from '#src/host/files.ts';
import { compareTexts } from '#src/host/text-tools.ts';
import { diffLines } from '../config/diff-text.ts';
import { confirmChange } from '../setup/change.ts';
import type { Applied } from '../shared/draft-editor.ts';
import { readConfig } from '../shared/given-file.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { print, printError } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { type Operation, withOperation } from './operation.ts';
import { previewLines } from './preview-text.ts';
import { reportResult, runSteps } from './steps.ts';

export interface ApplyOptions extends ChangeOptions {
  readonly message?: string;
  readonly force?: boolean;
}

type ChangePlan = NonNullable<ConfigApplyResult['plan']>;

export interface Change {
  /** The result of the check. */
  readonly result: StepResult;
  /** Undefined if the change was refused or is already active. */
  readonly plan: ChangePlan | undefined;
  apply(): Promise<StepResult>;
}

export async function applyCommand(
  client: ControlClient,
  file: string,
  options: ApplyOptions,
): Promise<number> {
  const asker = options.json === true ? undefined : terminalAsker();
  const { result, details } = await applyFile(client, file, await client.config.show(), options, asker);
  return reportResult(result, options, details);
}

/** The change is refused if `active` is no longer the active version. Throws CliError if the user declines. */
export async function applyFile(
  client: ControlClient,
  file: string,
  active: ConfigDocument,
  options: ApplyOptions,
  asker: Asker | undefined,
): Promise<Applied> {
  const text = await readConfig(createFiles(), file);
  if (text.trim() === '')
    return { result: { state: 'refused', message: `${file} is empty`, problems: [] }, details: {} };
  const change = await planChange(client, { text, name: file, command: 'config apply' }, active, options);
  const { result: planned, plan } = change;
  if (plan === undefined) return { result: planned, details: { changed: false } };

  const { effects, restarts, preview } = plan;
  const diff = await compareTexts(active.text, plan.text);
  const details = { diff, effects, restarts, preview };
  const predicted = options.json === true ? [] : previewLines(preview);
  if (options.json !== true) for (const line of [...diff, ...planLines(plan), ...predicted]) print(line);
  if (options.dryRun === true) return { result: planned, details: { ...details, changed: false } };
  const shown = options.json === true ? [] : planned.problems;
  for (const warning of shown) printError(oneLine(warning));
  await confirmChange(options, asker);
  const result = await change.apply();
  const problems = result.problems.filter((problem) => ![...shown, ...predicted].includes(problem));
  return { result: { ...result, problems }, details: { ...details, changed: result.state === 'done' } };
}

/** Checks a text without applying it. `command` is shown in the status while the daemons restart. */
export async function planChange(
  client: ControlClient,
  { text, name, command }: { readonly text: string; readonly name: string; readonly command: string },
  active: ConfigDocument,
  options: ApplyOptions,
): Promise<Change> {
  const { force = false, message: why = '' } = options;
  const { node } = await client.status();
  const request = { text, name, base: active.digest, who: `${user()} on ${node}`, why };
  const result = await runSteps(client, options, () =>
    client.rolling.applyConfig({ ...request, force, dryRun: true }),
  );
  const { plan } = result;
  // Only the first step may replace another change. Otherwise two operators could overwrite each other indefinitely.
  const steps = ({ fields }: Pick<Operation, 'fields'>): Promise<StepResult> =>
    runSteps(client, options, (started) =>
      client.rolling.applyConfig({ ...request, ...fields, force: force && !started }),
    );
  async function apply(): Promise<StepResult> {
    if (plan === undefined) return result;
    if (plan.restarts.length === 0) return steps({ fields: {} });
    return withOperation(client, { kind: 'config-apply', command }, options, steps);
  }
  return { result, plan, apply };
}

/** Describes the effects of a change on the services and the daemons. */
export function planLines({ effects, restarts }: ChangePlan): readonly string[] {
  const hasEffects = effects.services.length + effects.others.length > 0;
  const restart = `picketd will be restarted on ${listed(restarts)}. This does not stop any service.`;
  return [...(hasEffects ? diffLines(effects) : []), ...(restarts.length > 0 ? [restart] : [])];
}
