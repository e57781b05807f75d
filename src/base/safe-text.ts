/**
 * Makes untrusted text (agent output, names, comments) safe to display, so that it cannot move the cursor, clear the
 * screen or change the text direction.
 */

/** Control characters, Unicode line separators, and bidirectional marks. */
const ACTIVE = '\\p{Cc}\\u061c\\u200e\\u200f\\u2028\\u2029\\u202a-\\u202e\\u2066-\\u2069';
const ACTIVE_RUN = new RegExp(`[${ACTIVE}]+`, 'gu');
/** The color codes that Picket's own tables use are allowed, because they are harmless from any source. */
const ACTIVE_OR_COLOR = new RegExp(`(\\p{Cc}\\[(?:[0-2]|22|3[1-9])m)|(?!\\r?\\n|\\t)[${ACTIVE}]`, 'gu');

/** Replaces each run of control characters with a space. */
export function oneLine(text: string): string {
  return text.replace(ACTIVE_RUN, ' ');
}

/** Returns a copy of the document with `change` applied to every string. */
export function mapTexts<T>(document: T, change: (text: string) => string): T {
  const map = (value: unknown): unknown => {
    if (typeof value === 'string') return change(value);
    if (Array.isArray(value)) return value.map(map);
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, map(inner)]));
  };
  return map(document) as T;
}

/** Marks the place where text was removed. */
export const CUT = '…';

/** Truncates the text to `longest` characters. */
export function shortened(text: string, longest: number): string {
  return text.length <= longest ? text : `${text.slice(0, longest - CUT.length)}${CUT}`;
}

/** Limits an error message by removing its middle, because most programs print the cause last. */
export function abridged(text: string, longest: number): string {
  if (text.length <= longest) return text;
  const end = /\s.*/s.exec(text.slice(-Math.floor(longest * 0.6)))?.[0] ?? '';
  return shortened(text, longest - end.length) + end;
}

/**
 * Escapes control characters, for example as `\u202e`, in output for a terminal or another program. This is also a
 * valid JSON escape, so the function works for both text and JSON. Newlines and tabs are preserved.
 */
export function escapeControls(text: string): string {
  return text.replace(ACTIVE_OR_COLOR, (found: string, color: string | undefined) =>
    color === undefined || !color.startsWith('\u001b') ? escaped(found) : color,
  );
}

function escaped(found: string): string {
  const code = found.charCodeAt(0).toString(16).padStart(4, '0');
  return `\\u${code}${found.slice(1)}`;
}
