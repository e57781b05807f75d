/** Syntax errors in a start tag: spaces, quotes, `=` and `>` that are missing, duplicated or not ASCII. */
import type { Notes } from './notes.ts';
import { ODD_BLANKS, ODD_QUOTES, oddCharacter } from './odd-characters.ts';
import { readValue } from './value.ts';

const BLANKS = /[ \t\r\n]+/y;
/** Matches up to the next delimiter. The parser reports names that are invalid in XML. */
const NAME = new RegExp(`[^ \\t\\r\\n=<>"'/&,;${ODD_BLANKS}${ODD_QUOTES}]+`, 'y');

const BEFORE = 'check for a missing or extra quote before this point';

/** Checks the start tag at `start`, whose name ends at `from`. Returns the index after its `>`, if there is one. */
export function readStartTag(notes: Notes, start: number, from: number, name: string): number | undefined {
  const { text } = notes;
  let at = skipBlanks(notes, from);
  // After an error, an apparent name may be part of a value, so it is not shown.
  let isSure = true;
  for (;;) {
    const character = text[at];
    if (character === undefined)
      return notes.stop(start, `unterminated <${name}> tag`, 'its > is missing, or the file is truncated');
    if (character === '>') return at + 1;
    if (character === '<') {
      const next = `the next tag on line ${notes.lineOf(at)}`;
      return notes.stop(start, `<${name}> is not terminated before ${next}`, 'add the missing >');
    }
    const before = notes.count();
    const next: number | undefined =
      character === '/' ? afterSlash(notes, at) : readAttribute(notes, at, name, isSure);
    if (next === undefined) return undefined;
    isSure &&= notes.count() === before && /[\s/>]/.test(text[next] ?? '');
    at = skipBlanks(notes, next);
  }
}

/** Skips whitespace. Unicode spaces are also skipped, but reported. */
export function skipBlanks(notes: Notes, from: number): number {
  let at = from;
  for (;;) {
    BLANKS.lastIndex = at;
    at += BLANKS.exec(notes.text)?.[0].length ?? 0;
    const odd = oddCharacter(notes.text[at]);
    if (odd?.plain !== ' ') return at;
    notes.error(at, `a tag contains ${odd.description}`, 'replace it with a plain space');
    notes.patch(at, ' ');
    at += 1;
  }
}

function afterSlash(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  if (text[at + 1] === '>') return at + 1;
  const end = skipBlanks(notes, at + 1);
  if (text[end] === '>' && !/[\r\n]/.test(text.slice(at, end))) {
    notes.error(at, 'unexpected space between / and >', 'write />');
    notes.patch(at, ' ');
    notes.patch(end - 1, '/');
    return end;
  }
  if (text[end] === '<') return notes.stop(at, 'missing > after /', 'write />');
  notes.error(
    at,
    'unexpected / in the middle of a tag',
    'put /> at the end of the tag, and quote all values',
  );
  notes.patch(at, ' ');
  return at + 1;
}

function readAttribute(notes: Notes, at: number, tag: string, isSure: boolean): number | undefined {
  const { text } = notes;
  NAME.lastIndex = at;
  const name = NAME.exec(text)?.[0];
  if (name === undefined) return readUnexpected(notes, at);
  const shown = isSure ? name : 'an attribute';
  straighten(notes, at, name);
  const after = skipBlanks(notes, at + name.length);
  if (text[after] === '=') {
    const value = skipBlanks(notes, after + 1);
    return readValue(notes, value, shown);
  }
  if (text[after] !== '"' && text[after] !== "'") {
    notes.error(at, `an attribute of <${tag}> has no value`, `write it as name="value"; ${BEFORE}`);
    notes.blank(at, at + name.length);
    return after;
  }
  if (name.endsWith(':')) {
    const colon = at + name.length - 1;
    notes.error(colon, 'expected = instead of :', 'write name="value"');
    notes.patch(colon, '=');
    return readValue(notes, after, shown.replace(/:$/, ''));
  }
  notes.error(after, `missing = before this quote in <${tag}>`, `write name="value"; ${BEFORE}`);
  if (after === at + name.length) return notes.giveUp(after);
  notes.patch(after - 1, '=');
  // Do not show the name, because it may be the rest of a value.
  return readValue(notes, after, 'an attribute');
}

/** Replaces typographic dashes in a name. */
function straighten(notes: Notes, at: number, name: string): void {
  for (const [index, character] of [...name].entries()) {
    const odd = oddCharacter(character);
    if (odd === undefined) continue;
    notes.error(at + index, `an attribute name contains ${odd.description}`, `replace it with ${odd.plain}`);
    notes.patch(at + index, odd.plain);
  }
}

/** Reports a character that cannot start an attribute. */
function readUnexpected(notes: Notes, at: number): number | undefined {
  const character = notes.text[at] ?? '';
  if (character === ',' || character === ';') {
    notes.error(at, `unexpected "${character}" between attributes`, 'remove it');
    notes.patch(at, ' ');
    return at + 1;
  }
  const odd = oddCharacter(character);
  const what = odd?.description ?? (character === '=' || character === '&' ? `"${character}"` : 'a quote');
  return notes.stop(at, `expected an attribute name, but found ${what}`, BEFORE);
}
