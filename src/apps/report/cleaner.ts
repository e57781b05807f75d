/**
 * Takes secrets out of all that goes into a report: the known ones in every form, and whatever stands behind the name
 * of a secret. Stricter than the daemon's own log, as a report leaves the house. Pure.
 */
import { mapTexts } from '#src/config/harmless.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { isSecretName, type Part, replaceParts } from '#src/config/secrets/secret-parts.ts';
import { MASK, maskSecrets } from '#src/config/secrets/secrets.ts';
import { encodingsOf } from './encodings.ts';

export interface Cleaner {
  /** Output of a program, or a log. */
  text(text: string): string;
  xml(text: string): string;
  /** JSON, which stays JSON. */
  document<T>(value: T): T;
}

export function createCleaner(secrets: readonly string[], secret: (attribute: string) => boolean): Cleaner {
  const redactor = createRedactor(secrets.flatMap((one) => [one, ...encodingsOf(one)]));
  const line = (text: string): string => withoutNamed(withoutPacked(redactor.redact(text), redactor.redact));
  const text = (whole: string): string => withoutKeys(whole).split('\n').map(line).join('\n');
  return {
    text,
    xml: (whole) => redactor.redactKnown(withoutKeys(maskSecrets(whole, secret))),
    document: (value) => withoutNamedFields(mapTexts(value, text)),
  };
}

/** Private keys, also where a log has something before each line. */
const PRIVATE_KEY =
  /-----BEGIN [A-Z ]*PRIVATE KEY-----(?:[^\n]*\n){0,200}?[^\n]*-----END [A-Z ]*PRIVATE KEY-----/g;

function withoutKeys(text: string): string {
  return text.includes('PRIVATE KEY') ? text.replaceAll(PRIVATE_KEY, MASK) : text;
}

const PACKED = /[\w+/-]{8,}={0,2}/g;
const PRINTABLE = /^[\x20-\x7e\r\n\t]+$/;
const MAYBE = /pass|pwd|psk|secret|token|community|credential|auth|cookie|key|_pw|fence_|@/i;
/** `"password":"x"`, also within JSON: as many backslashes stand before each quote then. */
const FIELD = /(?<![\w.-])([\w.-]+)(\\*")\s*:\s*\2/g;
/** `Password: x`; with more behind it, a plain word is a sentence, such as `wrong password: check the device`. */
const TOLD = /(?<![\w.-])([\w.-]+)(\s*:\s+)([^\s"',;]+)(?=(.*))/g;
const HEADER =
  /\b((?:proxy-)?authorization["']?\s*[:=]\s*["']?\w+\s+|(?:set-)?cookie["']?\s*[:=]\s*["']?)[^\s"']+/gi;
/** Monitor of QEMU, fence agents called by hand, shares of other systems. */
const ARGUMENT = /(\/\/[^\s/:@]*:(?=[^\s/@]+@)|\bset_password\s+\w+\s+|\bfence_\w+\s(?:.*\s)?-p\s*)[^\s@]+/g;

function withoutNamed(line: string): string {
  if (!MAYBE.test(line)) return line;
  return replaceParts(line, fields(line), MASK)
    .replaceAll(TOLD, (whole, name: string, between: string, value: string, rest: string) =>
      isSecretName(name) && !(/^[a-z]+$/.test(value) && rest.trim() !== '')
        ? `${name}${between}${MASK}`
        : whole,
    )
    .replaceAll(HEADER, `$1${MASK}`)
    .replaceAll(ARGUMENT, `$1${MASK}`);
}

function fields(line: string): readonly Part[] {
  return [...line.matchAll(FIELD)].flatMap(({ 0: whole, 1: name = '', 2: quote = '"', index }) => {
    if (!isSecretName(name)) return [];
    const from = index + whole.length;
    let end = line.indexOf(quote, from);
    while (end > 0 && line.charAt(end - 1) === '\\') end = line.indexOf(quote, end + 1);
    return [{ index: from, length: (end < 0 ? line.length : end) - from }];
  });
}

/** Parts in base64 that are text with a secret in it, as `user:password` of HTTP. */
function withoutPacked(line: string, redact: (text: string) => string): string {
  return line.replaceAll(PACKED, (whole) => {
    const text = Buffer.from(whole, 'base64').toString('latin1');
    return PRINTABLE.test(text) && redact(text) !== text ? MASK : whole;
  });
}

function withoutNamedFields<T>(document: T): T {
  const map = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(map);
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, inner]) => [
        name,
        typeof inner === 'string' && inner !== '' && isSecretName(name) ? MASK : map(inner),
      ]),
    );
  };
  return map(document) as T;
}
