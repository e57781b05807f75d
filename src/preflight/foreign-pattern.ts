/** Tries the regular expressions that stand in other programs' settings. Pure. */

/** Repeats that may stand in one: with more, or with repeated groups, a search could take for ever. */
const MOST_REPEATS = 3;
const LONGEST = 1_000;

/** Whether the pattern is found in the text; undefined for a pattern that is not tried, or none. */
export function isFound(pattern: string, text: string): boolean | undefined {
  const repeats = pattern.match(/[*+?{]/g)?.length ?? 0;
  if (pattern.length > LONGEST || repeats > MOST_REPEATS || /\)[*+?{]/.test(pattern)) return undefined;
  try {
    return new RegExp(pattern).test(text);
  } catch {
    return undefined;
  }
}
