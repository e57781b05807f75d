/**
 * Redacts the contents of a report: known secrets in any encoding, and any value that follows the name of a secret.
 * This is stricter than the daemon's own log, because a report is shared with third parties.
 */
import { mapTexts } from '#src/base/safe-text.ts';
import { isSecretName, MASK, type Part, replaceParts } from '#src/base/secrets/secret-parts.ts';
import { createRedactor } from './redactor.ts';
import { type IsSecret, maskSecrets } from './secrets.ts';

export interface Cleaner {
  /** Redacts program output or a log. */
  text(text: string): string;
  xml(text: string): string;
  /** Redacts a JSON value and preserves its structure. */
  document<T>(value: T): T;
}

/** A shorter encoded fragment could match unrelated text by chance. */
const SHORTEST = 8;

export function createCleaner(secrets: readonly string[], secret: IsSecret): Cleaner {
  const redactor = createRedactor(secrets.flatMap((one) => [one, ...encodingsOf(one)]));
  const line = (text: string): string => withoutNamed(withoutBase64(redactor.redact(text), redactor.redact));
  const text = (whole: string): string => withoutKeys(whole).split('\n').map(line).join('\n');
  return {
    text,
    xml: (whole) => redactor.redactKnown(withoutKeys(maskSecrets(whole, secret))),
    document: (value) => withoutNamedFields(mapTexts(value, text)),
  };
}

/** Matches private keys, even if a log has added a prefix to each line. */
const PRIVATE_KEY =
  /-----BEGIN [A-Z ]*PRIVATE KEY-----(?:[^\n]*\n){0,200}?[^\n]*-----END [A-Z ]*PRIVATE KEY-----/g;

function withoutKeys(text: string): string {
  return text.includes('PRIVATE KEY') ? text.replaceAll(PRIVATE_KEY, MASK) : text;
}

const BASE64 = /[\w+/-]{8,}={0,2}/g;
const PRINTABLE = /^[\x20-\x7e\r\n\t]+$/;
const MAYBE = /pass|pwd|psk|secret|token|community|credential|auth|cookie|key|_pw|fence_|@/i;
/** Matches `"password":"x"`, also in nested JSON, where each quote has the same number of backslashes. */
const FIELD = /(?<![\w.-])([\w.-]+)(\\*")\s*:\s*\2/g;
/** Matches `Password: x`. Sentences such as `wrong password: check the device` match too, but are not masked. */
const LABELED = /(?<![\w.-])([\w.-]+)(\s*:\s+)([^\s"',;]+)(?=(.*))/g;
const HEADER =
  /\b((?:proxy-)?authorization["']?\s*[:=]\s*["']?\w+\s+|(?:set-)?cookie["']?\s*[:=]\s*["']?)[^\s"']+/gi;
/** Matches passwords in share URLs, QEMU monitor commands and manually invoked fence agents. */
const ARGUMENT = /(\/\/[^\s/:@]*:(?=[^\s/@]+@)|\bset_password\s+\w+\s+|\bfence_\w+\s(?:.*\s)?-p\s*)[^\s@]+/g;

function withoutNamed(line: string): string {
  if (!MAYBE.test(line)) return line;
  return replaceParts(line, fields(line), MASK)
    .replaceAll(LABELED, (whole, name: string, between: string, value: string, rest: string) =>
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

/** Masks base64 strings that decode to text with a secret, such as HTTP's `user:password`. */
function withoutBase64(line: string, redact: (text: string) => string): string {
  return line.replaceAll(BASE64, (whole) => {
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

/** The encodings in which a secret may appear in a log: URL, shell quoting, base64, JSON, XML and hex. */
function encodingsOf(secret: string): readonly string[] {
  const bytes = Buffer.from(secret);
  const hex = bytes.toString('hex');
  const forms = [...inUrls(secret), ...inShells(secret), ...inBase64(bytes), ...inMarkup(secret)];
  if (hex.length >= SHORTEST) forms.push(hex, hex.toUpperCase());
  return [...new Set(forms)].filter((form) => form !== secret);
}

function inUrls(secret: string): readonly string[] {
  // A secret that a program has truncated may contain a lone surrogate.
  const usual = encodeURIComponent(secret.toWellFormed());
  const strict = usual.replaceAll(/[!'()*]/g, (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`);
  const forms = [usual, strict].flatMap((form) => [form, form.replaceAll('%20', '+')]);
  return forms.flatMap((form) => [form, form.replaceAll(/%../g, (code) => code.toLowerCase())]);
}

function inShells(secret: string): readonly string[] {
  return [secret.replaceAll(/[^\w@%+=:,./-]/g, String.raw`\$&`), secret.replaceAll("'", String.raw`'\''`)];
}

function inMarkup(secret: string): readonly string[] {
  const json = JSON.stringify(secret).slice(1, -1);
  const markup = secret.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
  return [
    // JSON within JSON.
    JSON.stringify(json).slice(1, -1),
    markup.replaceAll('"', '&#34;').replaceAll("'", '&#39;'),
    markup.replaceAll('"', '&quot;').replaceAll("'", '&#x27;'),
  ];
}

/** The base64 of a secret within a longer text, such as `user:password`. It depends on the secret's offset. */
function inBase64(bytes: Uint8Array): readonly string[] {
  const forms = [0, 1, 2].flatMap((before) => {
    const whole = Buffer.concat([Buffer.alloc(before), bytes]);
    const text = whole.toString('base64').replaceAll('=', '');
    const from = Math.ceil((before * 8) / 6);
    // The last character may include bits of the following byte.
    return [text.slice(from, Math.floor((whole.length * 8) / 6)), text.slice(from)];
  });
  return forms
    .filter((form) => form.length >= SHORTEST)
    .flatMap((form) => [form, form.replaceAll('+', '-').replaceAll('/', '_')]);
}
