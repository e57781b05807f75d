/** Checks a value against its rule, for attributes whose value need not be parsed. */
import { durationHelp, parseDuration } from '#src/base/duration.ts';
import { didYouMean } from '#src/base/suggest.ts';
import {
  isWhole,
  LONGEST_LABEL,
  LONGEST_NAME,
  oneOf,
  PATTERNS,
  parseFlag,
} from '../reading/attribute-values.ts';
import type { ValueRule } from './rules.ts';

export interface ValueError {
  /** Completes "must be", for example `an integer`. */
  readonly what: string;
  readonly hint?: string | undefined;
}

/** Returns the problem with the trimmed `value`, or undefined if it is valid. Duration ranges are not checked. */
export function valueError(rule: ValueRule, value: string): ValueError | undefined {
  switch (rule.kind) {
    case 'text':
      return undefined;
    case 'name':
      return fitting(PATTERNS.name, value, LONGEST_NAME) ? undefined : { what: 'a name' };
    case 'label':
      return fitting(PATTERNS.label, value, LONGEST_LABEL) ? undefined : { what: 'printable' };
    case 'path':
      return value.startsWith('/') ? undefined : { what: 'an absolute path' };
    case 'flag':
      return parseFlag(value) === undefined ? { what: 'yes or no' } : undefined;
    case 'factor':
      return PATTERNS.factor.test(value) ? undefined : { what: 'a number from 1.0 to 9.99' };
    case 'integer':
      return integerError(rule, value);
    case 'choice': {
      if ([...rule.choices, ...(rule.formerly ?? [])].includes(value.toLowerCase())) return undefined;
      return { what: oneOf(rule.choices), hint: didYouMean(value, rule.choices) };
    }
    case 'time':
      if (parseDuration(value, rule.style) !== undefined) return undefined;
      return { what: 'a duration', hint: durationHelp(value, rule.style) };
    case 'either': {
      const all = rule.rules.map((each) => valueError(each, value));
      if (all.some((each) => each === undefined)) return undefined;
      return { what: all.map((each) => each?.what ?? '').join(', or ') };
    }
  }
}

function integerError(
  { min, max }: Extract<ValueRule, { kind: 'integer' }>,
  value: string,
): ValueError | undefined {
  if (isWhole(value) && Number(value) >= min && Number(value) <= max) return undefined;
  return { what: Number.isFinite(max) ? `an integer from ${min} to ${max}` : 'an integer' };
}

function fitting(pattern: RegExp, value: string, longest: number): boolean {
  return pattern.test(value) && [...value].length <= longest;
}
