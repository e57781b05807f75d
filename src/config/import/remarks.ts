/** Finds remarks without `#`, as in `node alpha <== the first`: Heartbeat took their words for values. */
import { PATTERNS } from '#src/config/attribute-values.ts';
import { type Findings, REMARK_HINT } from './findings.ts';
import { type Directive, valuesOf } from './ha-cf-lines.ts';

/** Beginning of a remark: `<==`, `//`, `--`, `(first)`, `;`. Not a star (all hosts), nor a comma (between values). */
const MARK = /^(?:[^\p{L}\p{N}*,]+$|[;(<{!]|\/[/*]|--|[-=]>)/u;

export function isMark(word: string): boolean {
  return MARK.test(word);
}

/** Directives that take any number of names, so that a word behind the last one would be another. */
const NAMES: Readonly<Record<string, string>> = {
  node: 'a node (letters, digits and . _ - + @)',
  bcast: 'an interface',
};
/** Directives with commands, passwords and the like, in which such a mark may have a meaning. */
const FREE = new Set(['stonith', 'stonith_host', 'respawn', 'failfast']);

/** Cuts a directive before the first word that can't belong to it; undefined when none of its names is left. */
export function withoutRemark(directive: Directive, findings: Findings): Directive | undefined {
  const { word, words, place } = directive;
  if (FREE.has(word)) return directive;
  const isStrange = (value: string): boolean =>
    isMark(value) || (word === 'node' && !PATTERNS.name.test(value));
  const at = words.findIndex((each) => valuesOf([each]).some(isStrange));
  if (at === -1) return directive;
  const kept = words.slice(0, at);
  const what = Object.hasOwn(NAMES, word) ? NAMES[word] : undefined;
  if (what === undefined)
    findings.note(place, `the words from "${words[at]}" on are taken for a remark; # begins one`);
  else findings.problem(place, `"${words[at]}" is no name of ${what}; ${REMARK_HINT}`);
  return what !== undefined && kept.length === 0
    ? undefined
    : { ...directive, words: kept, values: valuesOf(kept) };
}
