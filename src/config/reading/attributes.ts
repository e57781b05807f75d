/** Reads the attributes of one element. Validates each one when it is read, and reports unknown ones. */
import { durationHelp, formatDuration, parseDuration } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';
import { didYouMean, suggestion } from '#src/base/suggest.ts';
import { attributePlace, type XmlAttribute, type XmlElement } from '#src/config/xml/element.ts';
import type { AttributeRule, ElementRule, ValueRule } from '../grammar/rules.ts';
import {
  isWhole,
  LONGEST_LABEL,
  LONGEST_NAME,
  oneOf,
  PATTERNS,
  parseFlag,
  splitWords,
} from './attribute-values.ts';
import { expectNoChildren } from './children.ts';
import { MOST_PROBLEMS, type Problems } from './problems.ts';

const NAME_HELP = `use at most ${LONGEST_NAME} letters, digits and . _ - + @`;
const LABEL_HELP = `use at most ${LONGEST_LABEL} printable characters`;

/**
 * If a value is invalid, the methods report it and return the fallback, so that reading can continue. Every method
 * marks its attribute as known, and `finish` reports the remaining ones as unknown. Valid ranges and duration syntax
 * come from the element's grammar rule.
 */
export interface Attributes {
  readonly element: XmlElement;
  /** Name of the element in messages: `service "web"`. */
  readonly label: string;
  get(name: string): XmlAttribute | undefined;
  /** The trimmed value, or undefined if it is absent or empty. */
  text(name: string): string | undefined;
  required(name: string, hint?: string): string | undefined;
  /** A required name that is safe in commands and paths. */
  name(name?: string): string | undefined;
  /** An optional list of names, without duplicates. */
  names(name: string): readonly string[];
  /** Returns a relative path too, after reporting it. */
  path(name: string, hint?: string): string | undefined;
  /** A required display name. */
  labelled(name?: string): string | undefined;
  integer<F extends number | undefined>(name: string, fallback: F): number | F;
  flag<F extends boolean | undefined>(name: string, fallback: F): boolean | F;
  choice<C extends string, F extends C | undefined>(name: string, choices: readonly C[], fallback: F): C | F;
  duration<F extends Millis | undefined>(name: string, fallback: F): Millis | F;
  /** Marks attributes that are read elsewhere as known. */
  accept(...names: readonly string[]): void;
  /** Whether the attribute has been read or accepted. */
  knows(name: string): boolean;
  /** Returns all attributes that are not known yet, and marks them as known. */
  rest(): readonly XmlAttribute[];
  error(name: string, message: string, hint?: string): void;
  /** Reports a structural error, which the schema also rejects. */
  wrong(name: string, message: string, hint?: string): void;
  warning(name: string, message: string, hint?: string): void;
  finish(): void;
  /** Like `finish`, for an element that must not have children. */
  finishLeaf(): void;
}

export function readAttributes(
  element: XmlElement,
  label: string,
  problems: Problems,
  rule: Pick<ElementRule, 'attributes'>,
): Attributes {
  const known = new Set<string>();
  const get = (name: string): XmlAttribute | undefined => {
    known.add(name);
    return element.attributes.get(name);
  };
  const text = (name: string): string | undefined => {
    const value = get(name)?.value.trim();
    return value === '' ? undefined : value;
  };
  const reporter =
    (report: Problems['error']) =>
    (name: string, message: string, hint?: string): void =>
      report(attributePlace(element, name), `${label}: ${message}`, hint);
  const wrong = reporter(problems.structural);
  const required = (name: string, hint?: string): string | undefined => {
    const value = text(name);
    if (value !== undefined) return value;
    const state = element.attributes.has(name) ? 'is empty' : 'is missing';
    // If another attribute can replace this one, its absence is not a structural error.
    const report = rule.attributes[name]?.required === false ? reporter(problems.error) : wrong;
    report(name, `attribute "${name}" ${state}`, hint);
    return undefined;
  };
  const readName = (name: string, pattern: RegExp, longest: number, help: string): string | undefined => {
    const value = required(name);
    if (value === undefined || (pattern.test(value) && [...value].length <= longest)) return value;
    wrong(name, `${name} "${value}" is invalid`, help);
    return undefined;
  };
  reportIgnored(element, label, problems, rule.attributes, known);

  return {
    element,
    label,
    get,
    text,
    required,
    error: reporter(problems.error),
    wrong,
    warning: reporter(problems.warning),
    name: (name = 'name') => readName(name, PATTERNS.name, LONGEST_NAME, NAME_HELP),
    names(name) {
      const all = [...new Set(splitWords(text(name)))];
      const invalid = all.find((one) => !PATTERNS.name.test(one) || [...one].length > LONGEST_NAME);
      if (invalid === undefined) return all;
      reporter(problems.error)(name, `${name} "${invalid}" is invalid`, NAME_HELP);
      return [];
    },
    path(name, hint) {
      const value = text(name);
      if (value?.startsWith('/') === false)
        wrong(name, `${name} must be an absolute path, not "${value}"`, hint);
      return value;
    },
    labelled: (name = 'name') => readName(name, PATTERNS.label, LONGEST_LABEL, LABEL_HELP),
    integer(name, fallback) {
      const value = text(name);
      const { min, max } = valueRule(rule.attributes, name, 'integer');
      if (value === undefined) return fallback;
      if (isWhole(value) && Number(value) >= min && Number(value) <= max) return Number(value);
      wrong(name, `${name} must be an integer from ${min} to ${max}, not "${value}"`);
      return fallback;
    },
    flag(name, fallback) {
      const value = text(name);
      if (value === undefined) return fallback;
      const flag = parseFlag(value);
      if (flag !== undefined) return flag;
      wrong(
        name,
        `${name} must be yes or no, not "${value}"`,
        '1, 0, true, false, on and off are also accepted',
      );
      return fallback;
    },
    choice(name, choices, fallback) {
      const value = text(name);
      if (value === undefined) return fallback;
      const choice = choices.find((word) => word === value.toLowerCase());
      if (choice !== undefined) return choice;
      const hint = /[a-z]/i.test(value) ? didYouMean(value, choices) : undefined;
      wrong(name, `${name} must be ${oneOf(choices)}, not "${value}"`, hint);
      return fallback;
    },
    duration(name, fallback) {
      const value = text(name);
      const { style, min, max } = valueRule(rule.attributes, name, 'time');
      if (value === undefined) return fallback;
      const duration = parseDuration(value, style);
      if (duration === undefined) {
        wrong(name, `${name} must be a duration, not "${value}"`, durationHelp(value, style));
        return fallback;
      }
      if (duration >= min && duration <= max) return duration;
      const range = `from ${formatDuration(min)} to ${formatDuration(max)}`;
      const bare = /^[\d.]+$/.test(value) ? 'a number without a unit means seconds' : undefined;
      reporter(problems.error)(name, `${name} must be ${range}, not "${value}"`, bare);
      return fallback;
    },
    accept(...names) {
      for (const name of names) known.add(name);
    },
    knows: (name) => known.has(name),
    rest() {
      const rest = [...element.attributes.values()].filter(({ name }) => !known.has(name));
      for (const { name } of rest) known.add(name);
      return rest;
    },
    finish() {
      for (const found of element.attributes.values()) {
        if (known.has(found.name)) continue;
        const place = { at: found.nameAt, path: element.path };
        // A suggestion is expensive, and only the first problems are shown.
        const candidates = problems.list.length > 2 * MOST_PROBLEMS ? [] : [...known];
        const free = candidates.filter((name) => !element.attributes.has(name));
        const useful = free.filter(
          (name) => rule.attributes[name]?.ignored === undefined && !name.startsWith('__'),
        );
        const hint = didYouMean(found.name, free) ?? suggestion(found.name, useful);
        problems.structural(place, `${label}: unknown attribute "${found.name}"`, hint);
      }
    },
    finishLeaf() {
      this.finish();
      expectNoChildren(element, problems);
    },
  };
}

type Ignored = readonly { readonly name: string; readonly ignored: string }[];

/** Cached, because thousands of elements share the same rules. */
const ignoredBy = new WeakMap<ElementRule['attributes'], Ignored>();

function ignoredOf(rules: ElementRule['attributes']): Ignored {
  return ignoredBy.getOrInsertComputed(rules, () =>
    Object.entries(rules).flatMap(([name, { ignored }]) => (ignored === undefined ? [] : { name, ignored })),
  );
}

/** Warns about attributes that have no effect, unless they are empty or false. */
function reportIgnored(
  element: XmlElement,
  label: string,
  problems: Problems,
  rules: ElementRule['attributes'],
  known: Set<string>,
): void {
  for (const { name, ignored } of ignoredOf(rules)) {
    known.add(name);
    const found = element.attributes.get(name);
    const value = found?.value.trim() ?? '';
    if (found === undefined || value === '' || parseFlag(value) === false) continue;
    problems.warning({ at: found.nameAt, path: element.path }, `${label}: ${name} is ignored: ${ignored}`);
  }
}

/** Throws if the grammar has no such rule. That is a bug in Picket, which any test that reads the attribute detects. */
function valueRule<K extends ValueRule['kind']>(
  rules: Readonly<Record<string, AttributeRule>>,
  name: string,
  kind: K,
): Extract<ValueRule, { kind: K }> {
  const value = rules[name]?.value;
  const candidates = value?.kind === 'either' ? value.rules : [value];
  const found = candidates.find((candidate) => candidate?.kind === kind);
  if (found === undefined) throw new Error(`the grammar has no ${kind} "${name}"`);
  return found as Extract<ValueRule, { kind: K }>;
}
