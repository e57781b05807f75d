/** `picket config edit`: opens the active version in an editor and applies the result. A draft is kept until then. */
import type { ControlClient } from '#src/api/client.ts';
import { withVersion } from '#src/config/xml/edit.ts';
import { createDraft, type Draft, findAbandonedDraft } from '#src/host/drafts.ts';
import { createFiles } from '#src/host/files.ts';
import { mergeTexts, runEditor } from '#src/host/text-tools.ts';
import { readConfig } from '../given-file.ts';
import { CliError } from '../run.ts';
import { type Asker, agrees, terminalAsker } from '../setup/ask.ts';
import { printError } from '../terminal.ts';
import { type Applied, type ApplyOptions, applyFile } from './apply-command.ts';
import { refusalText, reportResult } from './steps.ts';

export async function editCommand(
  client: ControlClient,
  options: ApplyOptions,
  asker: Asker | undefined = options.json === true ? undefined : terminalAsker(),
): Promise<number> {
  const editor = process.env['VISUAL'] || process.env['EDITOR'] || undefined;
  if (editor === undefined && !process.stdin.isTTY)
    throw new CliError(
      'cannot open an editor without a terminal. To apply a prepared file, run: picket config apply FILE',
      2,
    );
  const active = await client.config.show();
  const { file } = active;
  if (asker !== undefined && options.force !== true && file !== null && file.version > active.version) {
    asker.print(`${file.path} contains version ${file.version}, which is not active yet.`);
    if (!(await agrees(asker, 'Review and finish that change', true)))
      throw new CliError('canceled. To replace that change, run: picket config edit --force');
    const { result, details } = await applyFile(client, file.path, active, { ...options, yes: false }, asker);
    return reportResult(result, options, details);
  }

  const { cluster } = await client.status();
  const draft = (await resumeDraft(cluster, active.text, asker)) ?? (await createDraft(cluster, active.text));
  let isApplied = false;
  try {
    for (;;) {
      await runEditor(editor, draft.path, options.json === true);
      const { result, details } = await applyDraft(client, draft, options, asker);
      isApplied = result.state === 'done';
      if (result.state !== 'refused' || asker === undefined) return reportResult(result, options, details);
      asker.print(refusalText(result));
      if (!(await agrees(asker, 'Reopen the editor', true))) return 1;
    }
  } finally {
    if (isApplied || (await isRedundant(draft, active.text))) await draft.remove();
    else
      printError(`Your edit is saved in ${draft.path}. To continue, run picket config edit in a terminal.`);
  }
}

/** A script never resumes a draft, because it would apply changes that an operator may have declined. */
async function resumeDraft(
  cluster: string,
  active: string,
  asker: Asker | undefined,
): Promise<Draft | undefined> {
  if (asker === undefined) return undefined;
  for (;;) {
    const draft = await findAbandonedDraft(cluster);
    if (draft === undefined) return undefined;
    if (!(await isRedundant(draft, active))) {
      asker.print(`An earlier edit is saved in ${draft.path}.`);
      if (await agrees(asker, 'Continue with it (n deletes it)', true)) return draft;
    }
    await draft.remove();
  }
}

async function isRedundant(draft: Draft, active: string): Promise<boolean> {
  const text = await draft.text();
  const isSame = (other: string): boolean => renumbered(text, 1) === renumbered(other, 1);
  return (isSame(await draft.base()) || isSame(active)) && !(await draft.hasSwapFile());
}

function renumbered(text: string, version: number): string {
  return withVersion(text, version) ?? text;
}

/** First merges any version that was applied during the edit, which the draft would otherwise revert. */
async function applyDraft(
  client: ControlClient,
  draft: Draft,
  options: ApplyOptions,
  asker: Asker | undefined,
): Promise<Applied> {
  const active = await client.config.show();
  const base = await draft.base();
  if (base !== active.text) {
    const { version, by } = active;
    const edited = await readConfig(createFiles(), draft.path);
    const { text, hasConflicts } = await mergeTexts(
      renumbered(edited, version),
      renumbered(base, version),
      active.text,
    );
    await draft.save(text, active.text);
    const concurrent = `version ${version} was applied during your edit (source: ${by})`;
    if (hasConflicts) {
      const problems = ['resolve the conflicts between <<<<<<< and >>>>>>> in your draft'];
      return { result: { state: 'refused', message: concurrent, problems }, details: { changed: false } };
    }
    printError(`${concurrent}, and was merged into your draft`);
  }
  return applyFile(client, draft.path, active, options, asker);
}
