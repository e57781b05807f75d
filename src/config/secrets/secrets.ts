/** Masks the secrets in the text of a cluster.xml so that it can be shown. `masked.ts` restores them. */
import {
  isSecretName,
  MASK,
  type Part,
  partsOfComment,
  partsOfValue,
  replaceParts,
} from '#src/base/secrets/secret-parts.ts';
import type { AgentRegistry } from '#src/config/agent.ts';

export type IsSecret = (attribute: string) => boolean;

/** An attribute and its value, also in comments. Matches only at a word start, because a word may be very long. */
const ATTRIBUTE = /(?<![\w.:-])([\w.:-]+)(\s*=\s*)("[^"]*"|'[^']*')/g;
/** Corosync's `<totem token="21000">` is a timeout in ms, not a secret. */
const WAIT = /^\d{1,7}$/;
const COMMENT = '<!--';
const COMMENT_END = '-->';

/** Masks the attributes that `secret` selects, and secrets inside other values and comments. */
export function maskSecrets(text: string, secret: IsSecret): string {
  return replaceParts(text, secretParts(text, secret), MASK);
}

/** Masks the inside of a comment as {@link maskSecrets} does. */
export function maskComment(comment: string, secret: IsSecret): string {
  return replaceParts(comment, [...inAttributes(comment, secret), ...partsOfComment(comment)], MASK);
}

export function secretParts(text: string, secret: IsSecret): readonly Part[] {
  const parts = inAttributes(text, secret);
  for (let start = text.indexOf(COMMENT); start >= 0;) {
    const from = start + COMMENT.length;
    const ending = text.indexOf(COMMENT_END, from);
    const end = ending < 0 ? text.length : ending;
    for (const { index, length } of partsOfComment(text.slice(from, end)))
      parts.push({ index: from + index, length });
    start = text.indexOf(COMMENT, end);
  }
  return parts;
}

/** The secret parts of a value, which may be the whole value. */
export function partsOfAttribute(name: string, value: string, secret: IsSecret): readonly Part[] {
  if (value === '' || (name === 'token' && WAIT.test(value))) return [];
  return secret(name) ? [{ index: 0, length: value.length }] : partsOfValue(name, value);
}

/** Returns the problem and remedy for a world-readable file with secrets, or undefined for other modes. */
export function exposure(path: string, mode: number): string | undefined {
  if ((mode & 0o004) === 0) return undefined;
  return `it contains passwords and is readable by all users on this host: chmod 600 ${path}`;
}

/** Returns a test for secret attributes, based on agent metadata and on the attribute name. */
export function secretAttributes(agents: Pick<AgentRegistry, 'types' | 'find'>): IsSecret {
  const named = new Set(
    agents.types.flatMap((type) =>
      (agents.find(type)?.attributes ?? []).filter(({ secret }) => secret).map(({ name }) => name),
    ),
  );
  // A long file has the same few names thousands of times.
  const cache = new Map<string, boolean>();
  return (name) => cache.getOrInsertComputed(name, () => named.has(name) || isSecretName(name));
}

function inAttributes(text: string, secret: IsSecret): Part[] {
  const parts: Part[] = [];
  for (const { 0: whole, 1: name = '', 3: quoted = '', index } of text.matchAll(ATTRIBUTE)) {
    const from = index + whole.length - quoted.length + 1;
    for (const part of partsOfAttribute(name, quoted.slice(1, -1), secret))
      parts.push({ index: from + part.index, length: part.length });
  }
  return parts;
}
