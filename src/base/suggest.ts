/** Suggests corrections for misspelled names. */

/** The maximum number of allowed values that a hint lists. */
const LIST_LIMIT = 24;
/** No suggestion for words longer than this. */
const LONGEST = 64;

/** The maximum number of suggestions. If more candidates are equally close, none is suggested. */
const MOST_MEANT = 3;

/** Returns the closest candidate, or undefined if none is close or there is a tie. See {@link allNearest}. */
export function nearest(word: string, candidates: Iterable<string>): string | undefined {
  const [first, ...others] = allNearest(word, candidates);
  return others.length === 0 ? first : undefined;
}

/**
 * Returns the candidates with the fewest typos: at most one in a short word, and two in a longer one. A typo is a
 * wrong, missing, extra or transposed letter. Case is ignored.
 */
function allNearest(word: string, candidates: Iterable<string>): readonly string[] {
  const wanted = word.toLowerCase();
  if (wanted.length > LONGEST) return [];
  const rows: Rows = [new Uint8Array(LONGEST + 4), new Uint8Array(LONGEST + 4), new Uint8Array(LONGEST + 4)];
  const found = new Set<string>();
  let fewest = wanted.length <= 4 ? 1 : 2;
  for (const candidate of candidates) {
    if (Math.abs(candidate.length - wanted.length) > fewest) continue;
    const distance = editDistance(wanted, candidate.toLowerCase(), rows);
    if (distance > fewest) continue;
    if (distance < fewest) found.clear();
    fewest = distance;
    if (found.size <= MOST_MEANT) found.add(candidate);
  }
  return [...found];
}

/** `did you mean "deadtime"?`, or undefined. */
export function didYouMean(word: string, candidates: Iterable<string>): string | undefined {
  const near = allNearest(word, candidates).map((each) => `"${each}"`);
  if (near.length === 0 || near.length > MOST_MEANT) return undefined;
  return `did you mean ${near.join(' or ')}?`;
}

/** Returns `did you mean "deadtime"?`, otherwise the allowed values, or undefined if there are none. */
export function suggestion(word: string, allowed: readonly string[]): string | undefined {
  const near = didYouMean(word, allowed);
  if (near !== undefined) return near;
  if (allowed.length === 0) return undefined;
  const shown = allowed.slice(0, LIST_LIMIT).join(', ');
  return `allowed: ${shown}${allowed.length > LIST_LIMIT ? ', ...' : ''}`;
}

/** The two previous rows and the current one. They are reused, because a long file may need millions of comparisons. */
type Rows = [Uint8Array, Uint8Array, Uint8Array];

/** Edit distance with adjacent transpositions (optimal string alignment). */
function editDistance(a: string, b: string, rows: Rows): number {
  let [beforeLast, last, current] = rows;
  for (let column = 0; column <= b.length; column += 1) last[column] = column;
  for (let row = 1; row <= a.length; row += 1) {
    current[0] = row;
    for (let column = 1; column <= b.length; column += 1) {
      const same = a[row - 1] === b[column - 1];
      const swapped = row > 1 && column > 1 && a[row - 1] === b[column - 2] && a[row - 2] === b[column - 1];
      let distance = (last[column - 1] ?? 0) + (same ? 0 : 1);
      distance = Math.min(distance, (last[column] ?? 0) + 1, (current[column - 1] ?? 0) + 1);
      current[column] = swapped ? Math.min(distance, (beforeLast[column - 2] ?? 0) + 1) : distance;
    }
    [beforeLast, last, current] = [last, current, beforeLast];
  }
  return last[b.length] ?? LONGEST;
}

/** The hint for a file whose root element is not `<cluster>`. */
export function wrongRootHint(name: string): string | undefined {
  if (name !== 'cib' && name !== 'configuration') return suggestion(name, ['cluster']);
  return 'this is a Pacemaker CIB. Convert it with picket config import --cib FILE, or try it with picket simulate --all FILE';
}
