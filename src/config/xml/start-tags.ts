/**
 * Scans a text for start tags and their raw attribute values, including those in comments, so that single values can be
 * edited in place. The scanner is lenient, because the text may be an unfinished draft.
 */

export interface RawValue {
  readonly name: string;
  /** The text between the quotes: entities are not resolved. */
  readonly raw: string;
  readonly quote: '"' | "'";
  /** Index of the first character after the quote. */
  readonly index: number;
}

export interface StartTag {
  readonly name: string;
  /** Value of its `name` or `ref`; empty without one. */
  readonly label: string;
  /** The path of the enclosing elements, with their labels: `/cluster/rm/service[web]`. */
  readonly parents: string;
  readonly attributes: readonly RawValue[];
  /** Whether the tag is commented out. */
  readonly inComment: boolean;
}

export interface CommentPlace {
  /** Index after its `<!--`. */
  readonly start: number;
  /** Index of its `-->`. */
  readonly end: number;
}

export interface ScannedText {
  readonly tags: readonly StartTag[];
  readonly comments: readonly CommentPlace[];
}

export function scanStartTags(text: string): ScannedText {
  const tags: StartTag[] = [];
  const comments: CommentPlace[] = [];
  scan(text, { from: 0, to: text.length, open: [], inComment: false }, tags, comments);
  return { tags, comments };
}

interface Piece {
  readonly from: number;
  readonly to: number;
  /** The enclosing elements. */
  readonly open: readonly OpenTag[];
  readonly inComment: boolean;
}

interface OpenTag {
  readonly name: string;
  readonly path: string;
}

function scan(text: string, piece: Piece, tags: StartTag[], comments: CommentPlace[]): void {
  const { to, inComment } = piece;
  const open = [...piece.open];
  const next = /<!--|<(\/?)([\w:.-]+)/g;
  next.lastIndex = piece.from;
  for (let found = next.exec(text); found !== null && found.index < to; found = next.exec(text)) {
    const [whole, slash, name] = found;
    if (name === undefined) {
      // Comments don't nest.
      if (inComment) continue;
      const start = found.index + whole.length;
      const ending = text.indexOf('-->', start);
      const end = ending < 0 ? to : ending;
      comments.push({ start, end });
      scan(text, { from: start, to: end, open, inComment: true }, tags, comments);
      next.lastIndex = end;
    } else if (slash === '/') {
      const last = open.findLastIndex((one) => one.name === name);
      if (last >= 0) open.length = last;
    } else {
      const { attributes, end } = readValues(text, next.lastIndex);
      const value = (wanted: string): string | undefined =>
        attributes.find((one) => one.name === wanted)?.raw.trim();
      const label = value('name') ?? value('ref') ?? '';
      const parents = open.at(-1)?.path ?? '';
      tags.push({ name, label, parents, attributes, inComment });
      next.lastIndex = end;
      const path = `${parents}/${name}${label === '' || parents === '' ? '' : `[${label}]`}`;
      if (!/^\s*\//.test(text.slice(end, end + 100))) open.push({ name, path });
    }
  }
}

function readValues(
  text: string,
  from: number,
): { readonly attributes: readonly RawValue[]; readonly end: number } {
  const attributes: RawValue[] = [];
  const one = /\s*([\w:.-]+)\s*=\s*(?:"([^"]*)"|'([^']*)')/y;
  one.lastIndex = from;
  let end = from;
  for (let found = one.exec(text); found !== null; found = one.exec(text)) {
    const [, name = '', double, single = ''] = found;
    const raw = double ?? single;
    end = one.lastIndex;
    const quote = double === undefined ? "'" : '"';
    attributes.push({ name, raw, quote, index: end - 1 - raw.length });
  }
  return { attributes, end };
}
