/** Takes the secrets out of the text of a cluster.xml, so that it can be shown. Pure; `masked.ts` is the way back. */
import type { AgentRegistry } from '#src/agents/agent.ts';
import { isSecretName, type Part, partsOfComment, partsOfValue, replaceParts } from './secret-parts.ts';

/** An attribute with its value, also in a comment. A word is tried from its start only: it may be as long as a file. */
const ATTRIBUTE = /(?<![\w.:-])([\w.:-]+)(\s*=\s*)("[^"]*"|'[^']*')/g;
/** Corosync's `<totem token="21000">` is a wait in ms. */
const WAIT = /^\d{1,7}$/;
const COMMENT = '<!--';
const COMMENT_END = '-->';

/** The text that replaces a secret. */
export const MASK = '***';

/** The text with `***` for values of attributes that `secret` names, and for secrets in other values and comments. */
export function maskSecrets(text: string, secret: (attribute: string) => boolean): string {
  return replaceParts(text, secretParts(text, secret), MASK);
}

/** Masks the inside of a comment as {@link maskSecrets} does. */
export function maskComment(comment: string, secret: (attribute: string) => boolean): string {
  return replaceParts(comment, [...inAttributes(comment, secret), ...partsOfComment(comment)], MASK);
}

export function secretParts(text: string, secret: (attribute: string) => boolean): readonly Part[] {
  const parts = inAttributes(text, secret);
  for (let start = text.indexOf(COMMENT); start >= 0; ) {
    const from = start + COMMENT.length;
    const ending = text.indexOf(COMMENT_END, from);
    const end = ending < 0 ? text.length : ending;
    for (const { index, length } of partsOfComment(text.slice(from, end)))
      parts.push({ index: from + index, length });
    start = text.indexOf(COMMENT, end);
  }
  return parts;
}

/** The secret parts of a value: all of it, or what is secret in it. */
export function partsOfAttribute(
  name: string,
  value: string,
  secret: (attribute: string) => boolean,
): readonly Part[] {
  if (value === '' || (name === 'token' && WAIT.test(value))) return [];
  return secret(name) ? [{ index: 0, length: value.length }] : partsOfValue(name, value);
}

/** The problem of a file with secrets that everybody here can read, with the way out; undefined for other modes. */
export function exposure(path: string, mode: number): string | undefined {
  if ((mode & 0o004) === 0) return undefined;
  return `it holds passwords, and everybody on this host can read it: chmod 600 ${path}`;
}

/** Whether an attribute of that name is a secret: one of the agents says so, or the name itself. */
export function secretAttributes(
  agents: Pick<AgentRegistry, 'types' | 'find'>,
): (attribute: string) => boolean {
  const named = new Set(
    agents.types.flatMap((type) =>
      (agents.find(type)?.attributes ?? []).filter(({ secret }) => secret).map(({ name }) => name),
    ),
  );
  // A long file has the same few names thousands of times.
  const answers = new Map<string, boolean>();
  return (name) => {
    const answer = answers.get(name) ?? (named.has(name) || isSecretName(name));
    answers.set(name, answer);
    return answer;
  };
}

function inAttributes(text: string, secret: (attribute: string) => boolean): Part[] {
  const parts: Part[] = [];
  for (const { 0: whole, 1: name = '', 3: quoted = '', index } of text.matchAll(ATTRIBUTE)) {
    const from = index + whole.length - quoted.length + 1;
    for (const part of partsOfAttribute(name, quoted.slice(1, -1), secret))
      parts.push({ index: from + part.index, length: part.length });
  }
  return parts;
}
