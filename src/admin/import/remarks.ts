/** Detects comments that lack a `#`, as in `node alpha <== the first`. Heartbeat parsed their words as values. */
import { PATTERNS } from '#src/config/reading/attribute-values.ts';
import { COMMENT_HINT, type Findings } from './findings.ts';
import { type Directive, valuesOf } from './ha-cf-lines.ts';

/** The start of a comment: `<==`, `//`, `--`, `(first)`, `;`. Excludes `*` (all hosts) and `,` (a separator). */
const MARK = /^(?:[^\p{L}\p{N}*,]+$|[;(<{!]|\/[/*]|--|[-=]>)/u;

export function isMark(word: string): boolean {
  return MARK.test(word);
}

/** Directives that take any number of names, so that a trailing word would be parsed as another name. */
const NAMES: Readonly<Record<string, string>> = {
  node: 'node name (use letters, digits and . _ - + @)',
  bcast: 'interface name',
};
/** Directives that contain commands or passwords, in which such characters may be significant. */
const FREE = new Set(['stonith', 'stonith_host', 'respawn', 'failfast']);

/** Truncates a directive at the first word that cannot belong to it. Returns undefined if no names remain. */
export function withoutComment(directive: Directive, findings: Findings): Directive | undefined {
  const { keyword: word, args, place } = directive;
  if (FREE.has(word)) return directive;
  const isStrange = (value: string): boolean =>
    isMark(value) || (word === 'node' && !PATTERNS.name.test(value));
  const at = args.findIndex((each) => valuesOf([each]).some(isStrange));
  if (at === -1) return directive;
  const kept = args.slice(0, at);
  const what = Object.hasOwn(NAMES, word) ? NAMES[word] : undefined;
  if (what === undefined)
    findings.note(place, `the text starting at "${args[at]}" is treated as a comment; start comments with #`);
  else findings.problem(place, `"${args[at]}" is not a valid ${what}; ${COMMENT_HINT}`);
  return what !== undefined && kept.length === 0
    ? undefined
    : { ...directive, args: kept, values: valuesOf(kept) };
}
