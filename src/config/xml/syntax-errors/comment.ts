/** Detects comments that are unterminated, are nested, or contain double dashes. */
import type { Notes } from './notes.ts';
import { ODD_DASHES } from './odd-characters.ts';

/** Common misspellings of `-->`. */
const ALMOST = new RegExp(`(?:--\\s+>|--!>|-\\s+->|[${ODD_DASHES}]+-?>|(?<!-)->)`);
const END = 'end the comment with -->';

/** Checks the comment whose `<!--` is at `at`. Returns the index after it, or undefined if its end is not found. */
export function readComment(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  const end = text.indexOf('-->', at + 4);
  const inside = text.slice(at + 4, end === -1 ? text.length : end);
  const next = inside.indexOf('<!--');
  // A nested comment leaves an extra `-->` behind, whereas an unterminated comment does not.
  const isNested = next !== -1 && end !== -1 && hasEndBeforeNext(text, end + 3);
  if (isNested) {
    notes.error(
      at + 4 + next,
      `nested comment inside the comment that starts on line ${notes.lineOf(at)}`,
      'comments cannot be nested; remove the inner one',
    );
    const outer = text.indexOf('-->', end + 3) + 3;
    notes.blank(at + 4, outer - 3);
    return outer;
  }
  if (end === -1 || next !== -1) {
    const almost = ALMOST.exec(next === -1 ? inside : inside.slice(0, next));
    const line = almost === null ? undefined : notes.lineOf(at + 4 + almost.index);
    const hint = line === undefined ? END : `${END}; the marker on line ${line} is misspelled`;
    return notes.stop(at, 'unterminated comment', hint);
  }
  const dashes = /--|-$/.exec(inside);
  if (dashes === null) return end + 3;
  notes.error(
    at + 4 + dashes.index,
    'a comment contains "--"',
    'XML allows a double dash only at the end of a comment; use - or = instead',
  );
  notes.blank(at + 4, end);
  return end + 3;
}

function hasEndBeforeNext(text: string, from: number): boolean {
  const end = text.indexOf('-->', from);
  const next = text.indexOf('<!--', from);
  return end !== -1 && (next === -1 || end < next);
}
