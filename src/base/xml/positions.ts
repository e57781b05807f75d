/** Converts a text index to the line and column that an editor would show. */

/** 1-based. Columns count characters (code points), a tab as one. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** Lines end with LF, CR LF or a lone CR, as in XML 1.0 section 2.11. */
export function createLocator(text: string): (index: number) => Position {
  const starts = [0];
  for (const end of text.matchAll(/\r\n|\n|\r/g)) starts.push(end.index + end[0].length);
  const hasPairs = /[\uD800-\uDBFF]/.test(text);
  return (index) => {
    let low = 0;
    let high = starts.length - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if ((starts[middle] ?? 0) <= index) low = middle;
      else high = middle - 1;
    }
    // Limit the code point count, because a file without line breaks would be rescanned for every position.
    const before = text.slice(starts[low], index);
    return {
      line: low + 1,
      column: (hasPairs && before.length < 4096 ? [...before].length : before.length) + 1,
    };
  };
}
