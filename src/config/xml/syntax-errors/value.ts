/** Syntax errors in an attribute value and its quotes. */
import type { Notes } from './notes.ts';
import { hidden, MAX_SYNTAX_ERRORS } from './notes.ts';
import { ODD_QUOTES, oddCharacter } from './odd-characters.ts';

/** Text that may follow the closing quote. */
const AFTER = /[\s>,;]|\/\s*[<>]|$/y;
/** Matches text that ends just before the opening quote of another value. */
const OPENS = /[\s"'][\w:.-]+\s*=\s*$/;
/** How far to search before such a quote. This is longer than any name. */
const LONGEST_NAME = 200;
const TAG_BOUNDARY = /\/?>\s*<[\w/!?]/;
const ODD_END = new RegExp(`[${ODD_QUOTES}](?=[\\s>]|/\\s*>)`);
const ANY_END = new RegExp(`["'${ODD_QUOTES}](?=[\\s>]|/\\s*>)`, 'g');
const KNOWN_ENTITY = /&(?:amp|lt|gt|quot|apos|#\d{1,7}|#x[\dA-Fa-f]{1,6});/y;
const HALF_ENTITY = /&(amp|lt|gt|quot|apos)(?![\w;])/y;
export const ENTITY_HINT =
  'write &amp; for a literal &; XML supports only &amp; &lt; &gt; &quot; &apos; and &#number;';

/** Checks the value that starts at `at` and returns the index after it. `name` is used in messages. */
export function readValue(notes: Notes, at: number, name: string): number | undefined {
  const { text } = notes;
  const quote = text[at];
  if (quote === '"' || quote === "'") return readQuoted(notes, at, quote, name);
  if (/^\\["']/.test(text.slice(at, at + 2)))
    return notes.stop(
      at,
      `unexpected \\ before the quote of ${name}`,
      'remove the backslash before each quote',
    );
  const odd = oddCharacter(quote);
  return odd?.plain === '"'
    ? readOddlyQuoted(notes, at, odd.description, name)
    : readUnquoted(notes, at, name);
}

function readQuoted(notes: Notes, at: number, quote: string, name: string): number | undefined {
  const { text } = notes;
  const close = text.indexOf(quote, at + 1);
  const value = text.slice(at + 1, close === -1 ? text.length : close);
  if (close === -1 || opensNext(notes, value, close)) return readUnclosed(notes, at, quote, value, name);
  checkValue(notes, at + 1, value, name);
  AFTER.lastIndex = close + 1;
  if (AFTER.test(text) || oddCharacter(text[close + 1])?.plain === ' ') return close + 1;
  // The parser can separate two attributes even without a space between them.
  if (/^[\w:.-]+\s*=\s*["']/.test(text.slice(close + 1, close + 1 + LONGEST_NAME))) return close + 1;
  AFTER.lastIndex = close + 2;
  if (text[close + 1] === quote && AFTER.test(text)) {
    notes.error(close + 1, `extra quote after the value of ${name}`, 'remove it');
    notes.patch(close + 1, ' ');
    return close + 2;
  }
  const other = quote === '"' ? "'" : '"';
  return notes.stop(
    close,
    `the value of ${name} contains a ${quote}`,
    `replace it with ${quote === '"' ? '&quot;' : '&apos;'}, or enclose the whole value in ${other}`,
  );
}

function opensNext({ text }: Notes, value: string, close: number): boolean {
  if (TAG_BOUNDARY.test(value)) return true;
  AFTER.lastIndex = close + 1;
  return !AFTER.test(text) && OPENS.test(value.slice(-LONGEST_NAME));
}

function readUnclosed(
  notes: Notes,
  at: number,
  quote: string,
  value: string,
  name: string,
): number | undefined {
  const line = value.split(/[\r\n]/, 1)[0] ?? '';
  const odd = ODD_END.exec(line);
  if (odd === null) {
    const cut = line.length === value.length && at + 1 + value.length === notes.text.length;
    const hint = cut
      ? `add ${quote} at its end, and check whether the file is truncated`
      : `add ${quote} at its end`;
    return notes.stop(at, `the value of ${name} has no closing quote`, hint);
  }
  const index = at + 1 + odd.index;
  const fragment = oddCharacter(odd[0])?.description ?? '';
  notes.error(index, `the value of ${name} ends with ${fragment}`, `replace it with a plain ${quote}`);
  notes.patch(index, quote);
  checkValue(notes, at + 1, value.slice(0, odd.index), name);
  return index + 1;
}

function readOddlyQuoted(notes: Notes, at: number, fragment: string, name: string): number | undefined {
  notes.error(at, `the value of ${name} starts with ${fragment}`, 'enclose the value in plain " quotes');
  ANY_END.lastIndex = at + 1;
  const end = ANY_END.exec(notes.text)?.index;
  const value = notes.text.slice(at + 1, end);
  if (end === undefined || value.includes('"') || TAG_BOUNDARY.test(value)) return notes.giveUp(at);
  notes.patch(at, '"');
  notes.patch(end, '"');
  checkValue(notes, at + 1, value, name);
  return end + 1;
}

function readUnquoted(notes: Notes, at: number, name: string): number | undefined {
  const rest = /[^=<>"']*/y;
  rest.lastIndex = at;
  const fragment = rest.exec(notes.text)?.[0] ?? '';
  const quote = notes.text[at + fragment.length];
  if (fragment !== '' && (quote === '"' || quote === "'"))
    return notes.stop(at, `the value of ${name} has no opening quote`, `add ${quote} before it`);
  const value = /^[^\s<>]*/.exec(fragment)?.[0] ?? '';
  const end =
    at + (/\/$/.test(value) && notes.text[at + value.length] === '>' ? value.length - 1 : value.length);
  notes.error(at, `the value of ${name} must be in quotes`, 'write name="value"');
  checkEntities(notes, at, value, `in the value of ${name}`);
  const before = notes.text.slice(Math.max(0, at - LONGEST_NAME), at);
  // The parser would treat the / as part of the value.
  if (notes.text.startsWith('/>', end)) notes.blank(at - (/\S+\s*=\s*$/.exec(before)?.[0].length ?? 0), end);
  return end;
}

function checkValue(notes: Notes, from: number, value: string, name: string): void {
  checkEntities(notes, from, value, `in the value of ${name}`);
  for (const { index } of value.matchAll(/</g)) {
    notes.error(from + index, `unescaped < in the value of ${name}`, 'replace it with &lt;');
    notes.patch(from + index, hidden('<'));
  }
}

/** `where` completes the message, for example `in the value of x`. */
export function checkEntities(notes: Notes, from: number, value: string, where: string): void {
  for (const { index } of value.matchAll(/&/g)) {
    if (notes.count() > MAX_SYNTAX_ERRORS) return;
    KNOWN_ENTITY.lastIndex = index;
    if (KNOWN_ENTITY.test(value)) continue;
    HALF_ENTITY.lastIndex = index;
    const half = HALF_ENTITY.exec(value)?.[0];
    if (half === undefined) notes.error(from + index, `unescaped & ${where}`, ENTITY_HINT);
    else notes.error(from + index, `missing ; after ${half} ${where}`, `write ${half};`);
    notes.patch(from + index, hidden('&'));
  }
}
