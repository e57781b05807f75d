/**
 * The building blocks of the cluster.xml grammar: one rule for each element and attribute. Validation, the schema and
 * the reference are all derived from these rules, so they cannot diverge. The texts of the reference are in
 * tools/grammar/descriptions.ts.
 */
import { type DurationStyle, SECOND } from '#src/base/duration.ts';
import type { Millis } from '#src/base/ports.ts';

export type ValueRule =
  /** Any text, possibly empty. */
  | { readonly kind: 'text' }
  /** Safe in commands and paths, at most 64 characters. */
  | { readonly kind: 'name' }
  /** A display name: printable, at most 128 characters. */
  | { readonly kind: 'label' }
  /** An absolute path. */
  | { readonly kind: 'path' }
  | { readonly kind: 'integer'; readonly min: number; readonly max: number }
  /** A decimal number from 1 to 9.99. */
  | { readonly kind: 'factor' }
  | { readonly kind: 'flag' }
  /** One of `choices`, case-insensitive. `formerly` lists legacy values that are accepted but never suggested. */
  | { readonly kind: 'choice'; readonly choices: readonly string[]; readonly formerly?: readonly string[] }
  | { readonly kind: 'time'; readonly style: DurationStyle; readonly min: Millis; readonly max: Millis }
  | { readonly kind: 'either'; readonly rules: readonly ValueRule[] };

export interface AttributeRule {
  readonly value: ValueRule;
  readonly required: boolean;
  /** Why the attribute is ignored. Undefined if it has an effect. */
  readonly ignored: string | undefined;
}

/** How often an element may occur in its parent: at most once, at least once, or any number of times. */
export type Occurs = 'optional' | 'some' | 'any';

export interface ChildRule {
  readonly occurs: Occurs;
  readonly element: ElementRule;
}

export interface ElementRule<C extends string = string> {
  readonly attributes: Readonly<Record<string, AttributeRule>>;
  /** Whether additional attributes are passed to an agent unchanged. */
  readonly open: boolean;
  /** Names that are not allowed for agent attributes. */
  readonly except: readonly string[];
  readonly children: Readonly<Record<C, ChildRule>>;
  /** Children that are ignored regardless of their content, each with the reason. */
  readonly ignored: Readonly<Record<string, string>>;
  /** Additional content: a resource tree, resource definitions, or defaults for resource types. */
  readonly holds: 'resources' | 'definitions' | 'defaults' | undefined;
}

export const TEXT: ValueRule = { kind: 'text' };
export const NAME: ValueRule = { kind: 'name' };
export const LABEL: ValueRule = { kind: 'label' };
export const PATH: ValueRule = { kind: 'path' };
export const FACTOR: ValueRule = { kind: 'factor' };
export const FLAG: ValueRule = { kind: 'flag' };

/** The longest delay that a timer supports, which is far beyond any useful value. */
const LONGEST_WAIT: Millis = 24 * 24 * 3600 * SECOND;

export function integer(min: number, max: number): ValueRule {
  return { kind: 'integer', min, max };
}

export function choice(...choices: readonly string[]): ValueRule {
  return { kind: 'choice', choices };
}

export function either(...rules: readonly ValueRule[]): ValueRule {
  return { kind: 'either', rules };
}

/** A duration in Heartbeat's syntax. */
export function time(min: Millis = 0, max: Millis = LONGEST_WAIT): ValueRule {
  return { kind: 'time', style: 'plain', min, max };
}

/** A duration in rgmanager's syntax, which allows sums such as 1h30m. */
export function rgTime(min: Millis = 0, max: Millis = LONGEST_WAIT): ValueRule {
  return { kind: 'time', style: 'rgmanager', min, max };
}

/** An optional attribute. */
export function may(value: ValueRule): AttributeRule {
  return { value, required: false, ignored: undefined };
}

export function must(value: ValueRule): AttributeRule {
  return { value, required: true, ignored: undefined };
}

/** Attributes that have no effect, each with the reason. */
export function ignoring(reasons: Readonly<Record<string, string>>): Readonly<Record<string, AttributeRule>> {
  return Object.fromEntries(
    Object.entries(reasons).map(([name, ignored]) => [name, { ...may(TEXT), ignored }]),
  );
}

export function element<C extends string = never>(
  attributes: ElementRule['attributes'],
  rest: Partial<Omit<ElementRule<C>, 'attributes'>> = {},
): ElementRule<C> {
  const none = {} as Readonly<Record<C, ChildRule>>;
  return { attributes, open: false, except: [], children: none, ignored: {}, holds: undefined, ...rest };
}

/** A child element and how often it may occur. */
export function stands(occurs: Occurs, rule: ElementRule): ChildRule {
  return { occurs, element: rule };
}
