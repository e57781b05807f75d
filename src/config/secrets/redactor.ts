/**
 * Takes secrets out of the output of agents, fence agents and scripts. One mechanism for all of them.
 *
 * A value is hidden wherever it stands, but for one that is in texts by chance: shorter than three characters, a common
 * word, or a word that its own configuration shows openly, as the login or the service's name. A value of less than
 * eight characters counts only as a word of its own, also right after an option's letter (`-pabc`). What follows the
 * name of a secret (`passwd=1`, `--token x`) is hidden whatever it is.
 */
import type { AgentRegistry } from '#src/agents/agent.ts';
import { CUT } from '../harmless.ts';
import type { ConfigProblem } from '../model.ts';
import { type Part, partsText, replaceParts } from './secret-parts.ts';
import { MASK, partsOfAttribute, secretAttributes, secretParts } from './secrets.ts';

export interface Redactor {
  /** Adds secrets. None is ever forgotten, since an operation that began with an old one may still print it. */
  learn(secrets: readonly string[]): void;
  /** Hides secrets in the output of a program. */
  redact(text: string): string;
  /** Hides only known secrets: for our own texts, whose `password="..."` is advice. */
  redactKnown(text: string): string;
}

const SHORTEST = 3;
const WORD_BELOW = 8;
const COMMON: ReadonlySet<string> = new Set(
  `yes true false none null off auto default root admin administrator user guest test public private local localhost
  pass passwd password ${MASK}`.split(/\s+/),
);

/** Secrets that begin alike. */
interface Alike {
  /** Lengths of the secrets, the longest first: a password that contains another one has to go as a whole. */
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
        const alike = known.get(start) ?? { lengths: [], secrets: new Set() };
        known.set(start, alike);
        alike.secrets.add(secret);
        if (alike.lengths.includes(secret.length)) continue;
        alike.lengths.push(secret.length);
        alike.lengths.sort((a, b) => b - a);
      }
    },
    redact: (text) => replaceParts(text, [...partsKnown(text), ...partsText(text)], MASK),
    redactKnown: (text) => replaceParts(text, partsKnown(text), MASK),
  };

  function partsKnown(text: string): readonly Part[] {
    const parts: Part[] = [];
    for (let index = 0; known.size > 0 && index + SHORTEST <= text.length; index += 1) {
      const alike = known.get(text.slice(index, index + SHORTEST));
      const length = alike === undefined ? 0 : longestAt(text, index, alike);
      if (length === 0) continue;
      parts.push({ index, length });
      index += length - 1;
    }
    return parts;
  }

  redactor.learn(secrets);
  return redactor;
}

/** The secret in the forms in which a program may print it that has read it from XML, or writes JSON. */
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

/** Length of the secret that begins at `index`, or of the beginning of one that was cut; 0 for none. */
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

function isWord(text: string, index: number, length: number): boolean {
  const before = text.slice(Math.max(0, index - 3), index);
  return (
    !WORD.test(text.charAt(index + length)) && (!WORD.test(before.slice(-1)) || /(?:^|\s)-\w$/.test(before))
  );
}

/** The secrets of a cluster.xml, as programs get them, without the words that it shows openly. Pure. */
export function secretsOf(text: string, secret: (attribute: string) => boolean): readonly string[] {
  const parts = secretParts(text, secret);
  const values = parts.map(({ index, length }) => withoutEntities(text.slice(index, index + length)));
  return withoutShownText(values, replaceParts(text, parts, MASK));
}

/** The problems of a cluster.xml, without the secrets that their messages quote. */
export function discreetProblems(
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

/** The secrets among the attributes of one resource or device, without the words that these show openly. */
export function secretsAmong(
  attributes: Readonly<Record<string, string>>,
  secret: (attribute: string) => boolean,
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
