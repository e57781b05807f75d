/** Opens a document of the cluster in an editor until the result is applied. A draft is kept until then. */

import type { StepResult } from '#src/api/types/rolling.ts';
import { createDraft, type Draft, type DraftKind, findAbandonedDraft } from '#src/host/drafts.ts';
import { runEditor } from '#src/host/text-tools.ts';
import { refusalText, reportResult } from '../rolling/steps.ts';
import { type Asker, agrees } from './ask.ts';
import { CliError } from './run.ts';
import type { ChangeOptions } from './subcommand.ts';
import { printError } from './terminal.ts';

export interface Applied {
  readonly result: StepResult;
  /** Further fields for the JSON output. */
  readonly details: object;
}

export interface EditedDocument extends DraftKind {
  /** The command that continues the edit. */
  readonly command: string;
  readonly active: string;
  /** Removes the parts of a text that do not make it a change. */
  readonly comparable?: (text: string) => string;
  apply(draft: Draft): Promise<Applied>;
}

/** Returns the operator's editor, or undefined for the default. `alternative` is the command that applies a file. */
export function chooseEditor(alternative: string): string | undefined {
  const editor = process.env['VISUAL'] || process.env['EDITOR'] || undefined;
  if (editor !== undefined || process.stdin.isTTY) return editor;
  throw new CliError(
    `cannot open an editor without a terminal. To apply a prepared file, run: ${alternative}`,
    2,
  );
}

/** Returns the exit code. */
export async function editDocument(
  document: EditedDocument,
  editor: string | undefined,
  options: ChangeOptions,
  asker: Asker | undefined,
): Promise<number> {
  const draft = (await resumeDraft(document, asker)) ?? (await createDraft(document, document.active));
  let isApplied = false;
  try {
    for (;;) {
      await runEditor(editor, draft.path, options.json === true);
      const { result, details } = await document.apply(draft);
      isApplied = result.state === 'done';
      if (result.state !== 'refused' || asker === undefined) return reportResult(result, options, details);
      asker.print(refusalText(result));
      if (!(await agrees(asker, 'Reopen the editor', true))) return 1;
    }
  } finally {
    if (isApplied || (await isRedundant(draft, document))) await draft.remove();
    else
      printError(`Your edit is saved in ${draft.path}. To continue, run ${document.command} in a terminal.`);
  }
}

/** The refusal after a concurrent change, which `message` describes, could not be merged into the draft. */
export function unmerged(message: string): Applied {
  const problems = ['resolve the conflicts between <<<<<<< and >>>>>>> in your draft'];
  return { result: { state: 'refused', message, problems }, details: { changed: false } };
}

/** A script never resumes a draft, because it would apply changes that an operator may have declined. */
async function resumeDraft(document: EditedDocument, asker: Asker | undefined): Promise<Draft | undefined> {
  if (asker === undefined) return undefined;
  for (;;) {
    const draft = await findAbandonedDraft(document);
    if (draft === undefined) return undefined;
    if (!(await isRedundant(draft, document))) {
      asker.print(`An earlier edit is saved in ${draft.path}.`);
      if (await agrees(asker, 'Continue with it (n deletes it)', true)) return draft;
    }
    await draft.remove();
  }
}

async function isRedundant(
  draft: Draft,
  { active, comparable = (text) => text }: EditedDocument,
): Promise<boolean> {
  const text = comparable(await draft.text());
  const isSame = (other: string): boolean => text === comparable(other);
  return (isSame(await draft.base()) || isSame(active)) && !(await draft.hasSwapFile());
}
