/**
 * Finds secrets inside a value, a command or a comment: after a secret's name, or in a URL. Only these parts are
 * hidden, because the reader needs the rest. Everything runs in linear time, because a value may be as long as the
 * file.
 */

/** The text that replaces a secret. */
export const MASK = '***';

/** Replaces two hyphens in an element that is commented out, because a comment cannot contain them. */
export const HYPHENS = '-&#45;';

/** Part of a text. */
export interface Part {
  readonly index: number;
  readonly length: number;
}

const SECRET =
  /pass|pwd|psk|secret|token|community|hexadecimal_kg|credential|auth_?string|(?:api|access|private|shared)_?key|(?:^|_)pw(?:$|_)/;
/** Names that only refer to a secret, such as a script that prints it, a file that contains it, or a prompt. */
const POINTS_AT_SECRET = /(?:script|file|path|prompt)$/;

/** Whether this is the name of a secret, in any spelling (`passwd`, `snmp-priv-passwd`, `--password`, `PGPASSWORD`). */
export function isSecretName(text: string): boolean {
  const name = text.toLowerCase().replaceAll('-', '_');
  return SECRET.test(name) && !POINTS_AT_SECRET.test(name);
}

/** `NAME=`, `--name=`, `--name `, `name "`. Matches only at the start of a word. */
const GIVEN = /(?<![\w.-])((?:-&#45;)?[\w.-]+)(?:=|\s+(?!-|(?:is|was|or|and|must|has|needs)\s))/g;
/** A secret in prose: `old password: x`, `the token is x`. */
const IN_PROSE = /(?<![\w.-])([\w.-]+)(?:\s*[:=]\s*|\s+(?:is|was)\s+)/g;
/**
 * A quoted value, including XML-escaped quotes. A bare value ends at whitespace, a closing quote or the next setting.
 */
const QUOTED = /&quot;(.*?)&quot;|&apos;(.*?)&apos;|"([^"]*)"|'([^']*)'/sy;
const BARE = /(?:(?!(?:&quot;|&apos;|["'])(?:[\s;,)}\]>]|\/>|$)|,[\w.-]+=)[^\s<]){1,4096}/y;
const ENTITY = /&#?\w{1,8};$/;

/** Programs that take a password after a short option. */
const BY_LETTER: readonly (readonly [RegExp, RegExp])[] = [
  [/\b(?:mysql|mariadb)/, /(?<=\s)-p/g],
  [/\bsshpass\b/, /(?<=\s)-p\s*/g],
  [/\bipmitool\b/, /(?<=\s)-P\s*/g],
  [/\bcurl\b/, /(?<=\s)(?:-u|-(?:-|&#45;)user)[\s=]*[^\s:]*:/g],
];
/** A password in a URL: `://user:password@`. */
const IN_ADDRESS = /:\/\/[^\s/:@]*:([^\s/]+)@/g;
/** The path or query of a webhook URL acts as its password. The URL parser accepts any number of slashes after `https:`. */
const BEFORE_PATH = /^\s*(?:https?:[/\\]*|\w+:\/\/)[^\s/\\?]+[/\\?](?=\S)/i;

/** A quick filter for text that may contain a secret. Most text does not match and needs no further search. */
const MAYBE = new RegExp(`${SECRET.source.replaceAll('_', '[_-]')}|pw|://|mysql|mariadb|ipmitool|curl`, 'i');

/** Secrets in a command, a list of variables or options, or the output of a program. */
export function partsText(text: string): readonly Part[] {
  if (!MAYBE.test(text)) return [];
  const parts = named(
    text,
    GIVEN,
    (name, whole, next) => whole.endsWith('=') || name.startsWith('-') || next === '"',
  );
  for (const [program, letter] of BY_LETTER) {
    if (!program.test(text)) continue;
    for (const found of text.matchAll(letter)) parts.push(...valueAt(text, found.index + found[0].length));
  }
  for (const { 0: whole, 1: password = '', index } of text.matchAll(IN_ADDRESS))
    parts.push({ index: index + whole.length - 1 - password.length, length: password.length });
  return parts;
}

/** Secrets in free text. */
export function partsOfComment(text: string): readonly Part[] {
  return [...named(text, IN_PROSE, () => true), ...partsText(text)];
}

/** Secrets inside the value of an attribute that is not itself a secret. */
export function partsOfValue(attribute: string, value: string): readonly Part[] {
  const path = attribute === 'url' || attribute === 'ping' ? BEFORE_PATH.exec(value)?.[0].length : undefined;
  if (path === undefined) return partsText(value);
  return [...partsText(value.slice(0, path)), { index: path, length: value.trimEnd().length - path }];
}

/** Replaces the parts, which may overlap, with `by`. */
export function replaceParts(text: string, parts: readonly Part[], by: string): string {
  if (parts.length === 0) return text;
  const pieces: string[] = [];
  let from = 0;
  for (const { index, length } of parts.toSorted((a, b) => a.index - b.index || b.length - a.length)) {
    const end = index + length;
    if (index >= from) pieces.push(text.slice(from, index), by);
    from = Math.max(from, end);
  }
  return `${pieces.join('')}${text.slice(from)}`;
}

function named(
  text: string,
  names: RegExp,
  counts: (name: string, whole: string, next: string) => boolean,
): Part[] {
  const parts: Part[] = [];
  const next = new RegExp(names);
  for (let found = next.exec(text); found !== null; found = next.exec(text)) {
    const [whole, name = ''] = found;
    if (!isSecretName(name) || !counts(name, whole, text.charAt(next.lastIndex))) continue;
    const [part] = valueAt(text, next.lastIndex);
    if (part === undefined) continue;
    parts.push(part);
    next.lastIndex = part.index + part.length;
  }
  return parts;
}

function valueAt(text: string, from: number): readonly Part[] {
  const quoted = matchAt(text, QUOTED, from);
  if (quoted !== null) {
    const value = quoted.slice(1).find((each) => each !== undefined) ?? '';
    const quote = (quoted[0].length - value.length) / 2;
    return value === '' ? [] : [{ index: from + quote, length: value.length }];
  }
  const length = withoutEnding(matchAt(text, BARE, from)?.[0] ?? '');
  return length === 0 ? [] : [{ index: from, length }];
}

function matchAt(text: string, pattern: RegExp, index: number): RegExpExecArray | null {
  const one = new RegExp(pattern);
  one.lastIndex = index;
  return one.exec(text);
}

/** Returns the length without trailing punctuation. The semicolon of an entity is kept. */
function withoutEnding(value: string): number {
  let length = value.length;
  if (!ENTITY.test(value.slice(-10)))
    while (length > 0 && ';,:)'.includes(value.charAt(length - 1))) length -= 1;
  return length;
}
