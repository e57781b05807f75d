/** Unicode characters that editors, web pages and mail clients substitute for ASCII ones. */

interface Odd {
  readonly name: string;
  readonly plain: string;
}

const BLANK = { name: 'a Unicode space', plain: ' ' };
const INVISIBLE = { name: 'an invisible character', plain: ' ' };
const QUOTE = { name: 'a curly quote', plain: '"' };
const DASH = { name: 'a long dash', plain: '-' };

const ODD: ReadonlyMap<string, Odd> = new Map<string, Odd>([
  ['\u00A0', { ...BLANK, name: 'a non-breaking space' }],
  ['\u200B', { ...INVISIBLE, name: 'a zero-width space' }],
  ['\uFEFF', { ...INVISIBLE, name: 'a byte-order mark' }],
  ...each('\u0085\u1680\u2028\u2029\u202F\u205F\u3000', BLANK),
  ...each('\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200A', BLANK),
  ...each('\u00AD\u200C\u200D\u200E\u200F\u2060', INVISIBLE),
  ...each('\u201C\u201D\u201E\u201F\u2033\u00AB\u00BB\uFF02', QUOTE),
  ...each('\u2018\u2019\u201A\u201B\u2032\u00B4`', QUOTE),
  ...each('\u2010\u2011\u2012\u2013\u2014\u2015\u2212', DASH),
]);

function each(characters: string, odd: Odd): readonly (readonly [string, Odd])[] {
  return [...characters].map((character) => [character, odd]);
}

/** For use in a character class of a regular expression. */
export const ODD_BLANKS = [...ODD]
  .flatMap(([character, { plain }]) => (plain === ' ' ? character : []))
  .join('');

export interface NamedOdd extends Odd {
  /** `a non-breaking space (U+00A0)` */
  readonly description: string;
}

export function oddCharacter(character: string | undefined): NamedOdd | undefined {
  const odd = ODD.get(character ?? '');
  if (character === undefined || odd === undefined) return undefined;
  const code = character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  return { ...odd, description: `${odd.name} (U+${code})` };
}

const PASTED = new RegExp(`[${[...ODD.keys()].filter((character) => character > '\u007F').join('')}]`);
/** Attributes whose values may be secret. Nothing is reported about their content. */
const SECRET = /pass|secret|key|community|login|user/i;

/** Finds the first such character in a raw value. Entities are not matched, because they are intentional. */
export function pastedInto(
  name: string,
  value: string,
): { readonly index: number; readonly description: string; readonly plain: string } | undefined {
  const index = value.search(PASTED);
  const odd = index === -1 || SECRET.test(name) ? undefined : oddCharacter(value[index]);
  if (odd === undefined) return undefined;
  return {
    index,
    description: odd.description,
    plain: odd.plain === ' ' ? 'a plain space, or remove it' : odd.plain,
  };
}
