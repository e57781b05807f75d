/** Finds the start and end of each element in a text, for edits that preserve all other characters. */
import { SaxesParser } from 'saxes';

export interface ElementPlace {
  readonly name: string;
  /** Names of the elements from the root to this one. */
  readonly path: readonly string[];
  /** Index of the `<`. */
  readonly start: number;
  /** Index after the `>` of the start tag. */
  readonly inside: number;
  /** Index of the `<` of the end tag. Equal to `inside` for a self-closing element. */
  end: number;
  /** Index after the element. */
  after: number;
  /** Whether the element is self-closing: `<rm/>`. */
  empty: boolean;
}

const PIECE = 4_096;

/**
 * Returns all elements in text order. The text must be well-formed and must not start with a BOM. With `onlyRoot`, the
 * search ends soon after the start tag of the root, and the ends of the elements are not valid.
 */
export function elementPlaces(text: string, onlyRoot = false): readonly ElementPlace[] {
  const found: ElementPlace[] = [];
  const open: ElementPlace[] = [];
  let start = 0;
  const parser = new SaxesParser({ position: false });
  parser.on('error', () => {});
  parser.on('opentagstart', () => {
    start = text.lastIndexOf('<', parser.position - 2);
  });
  parser.on('opentag', (tag) => {
    const inside = parser.position;
    const path = [...open.map(({ name }) => name), tag.name];
    const place = {
      name: tag.name,
      path,
      start,
      inside,
      end: inside,
      after: inside,
      empty: tag.isSelfClosing,
    };
    found.push(place);
    open.push(place);
  });
  parser.on('closetag', () => {
    const place = open.pop();
    if (place === undefined || place.empty) return;
    place.after = parser.position;
    place.end = text.lastIndexOf('<', parser.position - 1);
  });
  if (!onlyRoot) parser.write(text).close();
  else
    for (let at = 0; found.length === 0 && at < text.length; at += PIECE)
      parser.write(text.slice(at, at + PIECE));
  return found;
}
