/** The syntax of names, numbers and booleans in cluster.xml, shared by the readers and the schema. */

const FLAGS: ReadonlyMap<string, boolean> = new Map([
  ...['1', 'yes', 'true', 'on'].map((word) => [word, true] as const),
  ...['0', 'no', 'false', 'off'].map((word) => [word, false] as const),
]);

export const FLAG_VALUES: readonly string[] = [...FLAGS.keys()];

/**
 * Patterns for names and labels, in the regular expression syntax common to JavaScript and XML Schema. A name is
 * printable and contains no whitespace or characters that are special in a path, a command line or `service:name`.
 * A label contains no line breaks.
 */
export const PATTERN_TEXTS = {
  name: '[\\p{L}\\p{N}_][\\p{L}\\p{N}_.@+\\-]*',
  label: '[^\\p{C}]+',
  factor: '[1-9](\\.[0-9]{1,2})?',
} as const;

export const PATTERNS = {
  name: new RegExp(`^${PATTERN_TEXTS.name}$`, 'u'),
  label: new RegExp(`^${PATTERN_TEXTS.label}$`, 'u'),
  factor: new RegExp(`^${PATTERN_TEXTS.factor}$`),
} as const;

export const LONGEST_NAME = 64;
export const LONGEST_LABEL = 128;

/** 1/0, yes/no, true/false, on/off in any case; undefined for anything else. */
export function parseFlag(text: string): boolean | undefined {
  return FLAGS.get(text.toLowerCase());
}

export function isWhole(text: string): boolean {
  return /^[+-]?\d{1,15}$/.test(text);
}

export function oneOf(choices: readonly string[]): string {
  return choices.length < 2 ? choices.join('') : `${choices.slice(0, -1).join(', ')} or ${choices.at(-1)}`;
}

/** Splits a list at whitespace and commas. */
export function splitWords(text: string | undefined): readonly string[] {
  return (text ?? '').split(/[\s,]+/).filter((word) => word !== '');
}
