/** Collects the syntax errors in a malformed text, and builds a repaired text that the parser can read. */

/** The maximum number of syntax errors to report. */
export const MAX_SYNTAX_ERRORS = 20_000;

export interface SyntaxFault {
  /** Index of the character to point at. */
  readonly index: number;
  readonly message: string;
  readonly hint: string | undefined;
}

export interface SyntaxErrors {
  /** Syntax errors in text order. */
  readonly found: readonly SyntaxFault[];
  /** The repaired text. It has the same length as the input, with the offending characters replaced. */
  readonly text: string;
  /** The index from which the text cannot be parsed. */
  readonly end: number | undefined;
}

/**
 * Messages never quote a value, because it may be a password. After a missing quote, a name may also be part of a
 * value, so only names that precede the error are shown.
 */
export interface Notes {
  readonly text: string;
  error(index: number, message: string, hint?: string): void;
  /** Replaces the character at `index` in the repaired text. */
  patch(index: number, character: string): void;
  /** Replaces the range with spaces in the repaired text. */
  blank(from: number, to: number): void;
  /** Reports an unrecoverable error. */
  stop(index: number, message: string, hint?: string): undefined;
  /** Like `stop`, for an error that has already been reported. */
  giveUp(index: number): undefined;
  readonly lineOf: (index: number) => number;
  /** The number of errors so far. */
  readonly count: () => number;
}

/** Placeholders for characters in values that the parser would treat as markup. */
const HIDDEN: ReadonlyMap<string, string> = new Map([
  ['&', '\uE000'],
  ['<', '\uE001'],
]);
const SHOWN = new Map([...HIDDEN].map(([plain, hidden]) => [hidden, plain]));

/** Returns the placeholder for a markup character inside a value. */
export function hidden(character: string): string {
  return HIDDEN.get(character) ?? ' ';
}

export function unhidden(value: string): string {
  return value.replace(/[\uE000\uE001]/g, (character) => SHOWN.get(character) ?? character);
}

export function createNotes(
  text: string,
  lineOf: (index: number) => number,
): { readonly notes: Notes; readonly result: () => SyntaxErrors } {
  const found: SyntaxFault[] = [];
  const patches = new Map<number, string>();
  let end: number | undefined;
  const notes: Notes = {
    text,
    lineOf,
    count: () => found.length,
    error(index, message, hint) {
      if (found.length <= MAX_SYNTAX_ERRORS) found.push({ index, message, hint });
    },
    patch: (index, character) => void patches.set(index, character),
    blank(from, to) {
      for (let index = from; index < to; index += 1)
        if (!/[\r\n]/.test(text[index] ?? '')) patches.set(index, ' ');
    },
    stop(index, message, hint) {
      notes.error(index, message, hint);
      return notes.giveUp(index);
    },
    giveUp(index) {
      end = index;
      return undefined;
    },
  };
  return {
    notes,
    result: () => ({ found: found.toSorted((a, b) => a.index - b.index), text: patched(text, patches), end }),
  };
}

function patched(text: string, patches: ReadonlyMap<number, string>): string {
  const parts: string[] = [];
  let from = 0;
  for (const [index, character] of [...patches].toSorted(([a], [b]) => a - b)) {
    parts.push(text.slice(from, index), character);
    from = index + 1;
  }
  return [...parts, text.slice(from)].join('');
}
