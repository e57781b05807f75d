/** `picket config edit`: opens the active version in an editor and applies the result. */
import type { ControlClient } from '#src/api/client.ts';
import { type Asker, agrees, terminalAsker } from '#src/apps/cli/shared/ask.ts';
import { withVersion } from '#src/base/xml/version.ts';
import type { Draft } from '#src/host/drafts.ts';
import { createFiles } from '#src/host/files.ts';
import { mergeTexts } from '#src/host/text-tools.ts';
import {
  type Applied,
  chooseEditor,
  type EditedDocument,
  editDocument,
  unmerged,
} from '../shared/draft-editor.ts';
import { readConfig } from '../shared/given-file.ts';
import { CliError } from '../shared/run.ts';
import { printError } from '../shared/terminal.ts';
import { type ApplyOptions, applyFile } from './apply-command.ts';
import { reportResult } from './steps.ts';

export async function editCommand(
  client: ControlClient,
  options: ApplyOptions,
  asker: Asker | undefined = options.json === true ? undefined : terminalAsker(),
): Promise<number> {
  const editor = chooseEditor('picket config apply FILE');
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
  const document: EditedDocument = {
    subject: cluster,
    fileName: 'cluster.xml',
    command: 'picket config edit',
    active: active.text,
    comparable: (text) => renumbered(text, 1),
    apply: (draft) => applyDraft(client, draft, options, asker),
  };
  return editDocument(document, editor, options, asker);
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
    if (hasConflicts) return unmerged(concurrent);
    printError(`${concurrent}, and was merged into your draft`);
  }
  return applyFile(client, draft.path, active, options, asker);
}
