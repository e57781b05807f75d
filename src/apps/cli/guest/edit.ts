/** `picket guest show` and `picket guest edit`: the definition that the cluster has stored for a guest. */

import type { ControlClient } from '#src/api/client.ts';
import type { GuestDefinition, GuestEditResult } from '#src/api/types/guest-results.ts';
import type { StepResult } from '#src/api/types/rolling.ts';
import { type Asker, terminalAsker } from '#src/apps/cli/shared/ask.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { decodeText } from '#src/base/xml/decode.ts';
import type { Draft } from '#src/host/drafts.ts';
import { createFiles } from '#src/host/files.ts';
import { compareTexts, mergeTexts } from '#src/host/text-tools.ts';
import { reportResult } from '../rolling/steps.ts';
import { confirmChange } from '../setup/change.ts';
import { type Applied, chooseEditor, editDocument, unmerged } from '../shared/draft-editor.ts';
import { CliError } from '../shared/run.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { type OutputOptions, print, printError, printFile, printJson } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

export interface GuestEditOptions extends ChangeOptions {
  readonly file?: string;
  readonly expect?: string;
  readonly skipValidate?: boolean;
  readonly force?: boolean;
}

interface Session {
  readonly client: ControlClient;
  readonly name: string;
  readonly who: string;
  readonly options: GuestEditOptions;
  readonly asker: Asker | undefined;
}

export async function guestShowCommand(
  client: ControlClient,
  name: string,
  { json }: OutputOptions,
): Promise<number> {
  const stored = await client.guests.definition(name);
  if (json === true) printJson(stored);
  else if (stored.ok) printFile(stored.definition);
  else throw new CliError(stored.message);
  return stored.ok ? 0 : 1;
}

export async function guestEditCommand(
  client: ControlClient,
  name: string,
  options: GuestEditOptions,
  asker: Asker | undefined = options.json === true ? undefined : terminalAsker(),
): Promise<number> {
  const { file, expect } = options;
  const command = `picket guest edit ${name}`;
  if (file === undefined && expect !== undefined) throw new CliError('--expect requires --file', 2);
  const editor = file === undefined ? chooseEditor(`${command} --file FILE`) : undefined;
  const { cluster, node } = await client.status();
  const session = { client, name, who: `${user()} on ${node}`, options, asker };
  const stored = await editable(session);
  if (file === undefined) {
    const kind = { subject: `${cluster}/guest/${name}`, fileName: 'domain.xml' };
    const apply = (draft: Draft): Promise<Applied> => applyDraft(session, draft);
    return editDocument({ ...kind, command, active: stored.definition, apply }, editor, options, asker);
  }
  const base = { ...stored, digest: expect ?? stored.digest };
  const { result, details } = await applyText(session, await readText(file), base);
  return reportResult(result, options, details);
}

async function editable({ client, name }: Session): Promise<GuestDefinition> {
  const stored = await client.guests.definition(name);
  if (stored.ok && stored.obstacle === undefined) return stored;
  throw new CliError(stored.obstacle ?? stored.message);
}

async function readText(file: string): Promise<string> {
  const bytes = await createFiles().read(file === '-' ? '/dev/stdin' : file);
  if (bytes === undefined) throw new CliError(`${file} does not exist`);
  return decodeText(bytes);
}

/** First merges any change that was stored during the edit, which the draft would otherwise revert. */
async function applyDraft(session: Session, draft: Draft): Promise<Applied> {
  for (let stored = await editable(session); ;) {
    const base = await draft.base();
    if (base !== stored.definition) {
      const { text, hasConflicts } = await mergeTexts(await draft.text(), base, stored.definition);
      await draft.save(text, stored.definition);
      const concurrent = `the definition was changed during your edit (${stored.message})`;
      if (hasConflicts) return unmerged(concurrent);
      printError(`${concurrent}, and the change was merged into your draft`);
    }
    const applied = await applyText(session, await draft.text(), stored);
    if (applied.result.state !== 'refused') return applied;
    const { digest } = stored;
    stored = await editable(session);
    if (stored.digest === digest) return applied;
  }
}

/** The change is refused if `stored` is no longer the stored definition. Throws CliError if the user declines. */
async function applyText(session: Session, text: string, stored: GuestDefinition): Promise<Applied> {
  const { client, name, who, options, asker } = session;
  if (text.trim() === '') {
    const message = 'the new definition is empty, so nothing was changed';
    return { result: { state: 'refused', message, problems: [] }, details: { changed: false } };
  }
  const request = { name, who, expect: stored.digest, skipValidate: options.skipValidate === true };
  const plan = await client.guests.edit({ ...request, text, dryRun: true });
  if (!plan.ok || plan.definition === stored.definition)
    return { result: stepOf(plan), details: { changed: false } };
  if (plan.cannotStart === true && options.force !== true) {
    const message = `the definition of ${name} was not changed, because a restart or a failover would fail. To store it anyway, specify --force`;
    return { result: stepOf({ ...plan, ok: false, message }), details: { changed: false } };
  }
  const diff = await compareTexts(stored.definition, plan.definition);
  if (options.json !== true) for (const line of diff) print(line);
  if (options.dryRun === true) return { result: stepOf(plan, 'planned'), details: { diff, changed: false } };
  const shown = options.json === true ? [] : plan.problems;
  for (const warning of shown) printError(oneLine(warning));
  await confirmChange(options, asker);
  // libvirt would otherwise generate other MAC addresses than those in the diff.
  const done = await client.guests.edit({ ...request, text: plan.definition, dryRun: false });
  const problems = done.problems.filter((problem) => !shown.includes(problem));
  return { result: stepOf({ ...done, problems }), details: { diff, changed: done.changed } };
}

function stepOf({ ok, message, problems }: GuestEditResult, state: StepResult['state'] = 'done'): StepResult {
  return { state: ok ? state : 'refused', message, problems };
}
