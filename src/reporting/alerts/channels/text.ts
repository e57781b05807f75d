/** The subject and the body of an alert, as plain text. A user's text never contains a line break or a control character. */
import type { Millis } from '#src/base/ports.ts';
import { CUT, oneLine } from '#src/base/safe-text.ts';
import type { Alert } from '#src/reporting/alerts/alert.ts';

const LONGEST_SUBJECT = 200;
/** In base64, these bytes and the name of a header fit into the 76 characters that RFC 2047 allows for a line. */
const BYTES_PER_WORD = 39;

export function subjectOf({ cluster, phase, severity, title }: Alert): string {
  const label = phase === 'test' ? 'TEST' : severity.toUpperCase();
  const reminder = phase === 'persists' ? ' (reminder)' : '';
  return withinBytes(clean(`[${cluster}] ${label}${reminder}: ${title}`), LONGEST_SUBJECT);
}

export function bodyOf({ cluster, sender, phase, since, at, problems, notes }: Alert): string {
  const began = phase === 'test' ? '' : ` The incident began at ${utc(since)}.`;
  const paragraphs = [
    ...problems.map(({ severity, text, remedies }) => [
      `${severity.toUpperCase()}  ${text}`,
      ...remedies.map((remedy, index) => `  ${index === 0 ? 'Fix:' : 'Or: '} ${remedy}`),
    ]),
    ...notes.map((note) => [note]),
    [`Sent by ${sender} of the cluster ${cluster} at ${utc(at)}.${began}`],
  ];
  return paragraphs.map((lines) => lines.map(clean).join('\n')).join('\n\n');
}

/** Truncates the text to a number of bytes in UTF-8, without splitting a character. */
export function withinBytes(text: string, limit: number): string {
  return Buffer.byteLength(text) <= limit ? text : `${prefix(text, limit - Buffer.byteLength(CUT))}${CUT}`;
}

/** Whether a header can contain the text unchanged. Text that resembles an encoded word would be decoded. */
export function isPlainHeader(text: string): boolean {
  return /^[ -~]*$/.test(text) && !text.includes('=?');
}

/** Encodes the text according to RFC 2047. A reader ignores the whitespace between the words. */
export function encodedWords(text: string): readonly string[] {
  const words: string[] = [];
  for (let rest = text; rest !== '';) {
    const piece = prefix(rest, BYTES_PER_WORD);
    words.push(`=?UTF-8?B?${Buffer.from(piece).toString('base64')}?=`);
    rest = rest.slice(piece.length);
  }
  return words;
}

function prefix(text: string, bytes: number): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read);
}

function clean(text: string): string {
  return oneLine(text).toWellFormed().trimEnd();
}

/** The nodes and the reader may be in different time zones. */
function utc(time: Millis): string {
  return `${new Date(time).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}
