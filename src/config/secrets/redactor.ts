/**
 * Redacts secrets from the output of resource agents, fence agents and scripts.
 *
 * A value is redacted everywhere, unless it is likely to appear by chance: it is shorter than three characters, is a
 * common word, or is already visible in the configuration, for example as a login or service name. A value shorter than
 * eight characters matches only as a whole word, or directly after a short option (`-pabc`). Anything that follows the
 * name of a secret (`passwd=1`, `--token x`) is always redacted.
 */
import { CUT } from '#src/base/safe-text.ts';
import { MASK, type Part, partsText, replaceParts } from '#src/base/secrets/secret-parts.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ConfigProblem } from '../model.ts';
import { type IsSecret, partsOfAttribute, secretAttributes, secretParts } from './secrets.ts';

export interface Redactor {
  secrets(): readonly string[];
  /** Adds secrets. They are never removed, because an operation that started with an old secret may still print it. */
  learn(secrets: readonly string[]): void;
  /** Hides secrets in the output of a program. */
  redact(text: string): string;
  /** Hides only known secrets. Use it for Picket's own messages, in which `password="..."` is an example. */
  redactKnown(text: string): string;
}

const SHORTEST = 3;
const WORD_BELOW = 8;
const LONGEST_HOST = 300;
const COMMON: ReadonlySet<string> = new Set(
  `yes true false none null off auto default root admin administrator user guest test public private local localhost
  pass passwd password ${MASK}`.split(/\s+/),
);

/** Secrets with a common prefix. */
interface Alike {
  /** Their lengths, longest first, so that a password that contains another one is redacted completely. */
  readonly lengths: number[];
  readonly secrets: Set<string>;
}

const WORD = /[\p{L}\p{N}_]/u;

export function createRedactor(secrets: readonly string[] = []): Redactor {
  /** Known secrets by their first characters. */
  const known = new Map<string, Alike>();
  const redactor: Redactor = {
    learn(more) {
      for (const secret of more.flatMap(formsOf)) {
        if (secret.length < SHORTEST || COMMON.has(secret.toLowerCase())) continue;
        const start = secret.slice(0, SHORTEST);
        const alike = known.getOrInsertComputed(start, () => ({ lengths: [], secrets: new Set() }));
        alike.secrets.add(secret);
        if (alike.lengths.includes(secret.length)) continue;
        alike.lengths.push(secret.length);
        alike.lengths.sort((a, b) => b - a);
      }
    },
    redact: (text) => replaceParts(text, [...partsKnown(text), ...partsText(text)], MASK),
    secrets: () => [...known.values()].flatMap((alike) => [...alike.secrets]),
    redactKnown: (text) => replaceParts(text, partsKnown(text), MASK),
  };

  function partsKnown(text: string): readonly Part[] {
    const parts: Part[] = [];
    for (let index = 0; known.size > 0 && index + SHORTEST <= text.length; index += 1) {
      const alike = known.get(text.slice(index, index + SHORTEST));
      const rest = text[index - 1] === CUT ? longestEndAt(text, index, redactor.secrets()) : 0;
      const length = Math.max(rest, alike === undefined ? 0 : longestAt(text, index, alike));
      if (length === 0) continue;
      parts.push({ index, length });
      index += length - 1;
    }
    return parts;
  }

  redactor.learn(secrets);
  return redactor;
}

/** The forms in which a program may print the secret: plain, XML-escaped or JSON-escaped. */
function formsOf(secret: string): readonly string[] {
  if (!/[&<>"'\\]/.test(secret)) return [secret];
  const xml = secret.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');
  return [
    secret,
    xml,
    xml.replaceAll('>', '&gt;').replaceAll("'", '&apos;'),
    JSON.stringify(secret).slice(1, -1),
  ];
}

/** Returns the length of the complete or truncated secret at `index`, or 0 if there is none. */
function longestAt(text: string, index: number, { lengths, secrets }: Alike): number {
  for (const length of lengths) {
    const there = text.slice(index, index + length);
    if (secrets.has(there) && (length >= WORD_BELOW || isWord(text, index, length))) return length;
  }
  const cut = text.slice(index, index + (lengths[0] ?? 0)).indexOf(CUT);
  if (cut < SHORTEST) return 0;
  const beginning = text.slice(index, index + cut);
  return [...secrets].some((secret) => secret.startsWith(beginning)) ? cut : 0;
}

/** Returns the length of the end of a secret at `index`, or 0. An abridged text resumes at a space, which a secret may contain. */
function longestEndAt(text: string, index: number, secrets: readonly string[]): number {
  const ends = secrets.flatMap((secret) =>
    [...secret.matchAll(/\s/g)].map((space) => secret.slice(space.index)),
  );
  return Math.max(0, ...ends.filter((end) => text.startsWith(end, index)).map((end) => end.length));
}

function isWord(text: string, index: number, length: number): boolean {
  const before = text.slice(Math.max(0, index - 3), index);
  return (
    !WORD.test(text.charAt(index + length)) && (!WORD.test(before.slice(-1)) || /(?:^|\s)-\w$/.test(before))
  );
}

/** The secrets in a cluster.xml as programs receive them, excluding words that are visible elsewhere in the file. */
export function secretsOf(text: string, secret: IsSecret): readonly string[] {
  const parts = secretParts(text, secret);
  const values = parts.map(({ index, length }) => {
    const value = withoutEntities(text.slice(index, index + length));
    // The path of a URL can be an ordinary word, as in the topic `/nodes`, which is a secret only after its host.
    const before = /^[a-z]{1,16}$/i.test(value) ? text.slice(Math.max(0, index - LONGEST_HOST), index) : '';
    return `${/(?<=:\/\/)[^\s/"']+\/$/.exec(before)?.[0] ?? ''}${value}`;
  });
  return withoutShownText(values, replaceParts(text, parts, MASK));
}

/** Redacts any secrets that the problem messages quote. */
export function redactProblems(
  problems: readonly ConfigProblem[],
  text: string,
  agents: AgentRegistry,
): readonly ConfigProblem[] {
  if (problems.length === 0) return problems;
  const { redactKnown } = createRedactor(secretsOf(text, secretAttributes(agents)));
  return problems.map((problem) => ({
    ...problem,
    path: redactKnown(problem.path),
    message: redactKnown(problem.message),
    ...(problem.hint !== undefined && { hint: redactKnown(problem.hint) }),
  }));
}

/** The secrets in the attributes of one resource or device, excluding words that are visible in its other values. */
export function secretsAmong(
  attributes: Readonly<Record<string, string>>,
  secret: IsSecret,
): readonly string[] {
  const entries = Object.entries(attributes);
  const values = entries.flatMap(([name, value]) =>
    partsOfAttribute(name, value, secret).map(({ index, length }) => value.slice(index, index + length)),
  );
  const open = entries.map(([name, value]) =>
    replaceParts(value, partsOfAttribute(name, value, secret), MASK),
  );
  return withoutShownText(values, open.join(' '));
}

function withoutShownText(values: readonly string[], open: string): readonly string[] {
  const left = new Set(values);
  if (![...left].some((value) => open.includes(value))) return [...left];
  for (const [word] of open.matchAll(/[\p{L}\p{N}_.-]+/gu)) left.delete(word);
  return [...left];
}

const ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

function withoutEntities(raw: string): string {
  return raw.replace(
    /&(?:(amp|lt|gt|quot|apos)|#(\d{1,7})|#x([\da-f]{1,6}));/gi,
    (whole, name, decimal, hex) => {
      if (name !== undefined) return ENTITIES[name] ?? whole;
      const code = decimal === undefined ? Number.parseInt(hex, 16) : Number(decimal);
      return code > 0x10ffff ? whole : String.fromCodePoint(code);
    },
  );
}
