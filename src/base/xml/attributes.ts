/** Reads and changes the attributes of one element in the text of a cluster.xml. */
import type { ElementPlace } from './places.ts';
import { readTree } from './tree.ts';
import type { Edit } from './version.ts';

const ATTRIBUTE = /\s+([\w:.-]+)\s*=\s*(?:"[^"]*"|'[^']*')/g;

/** A parser would convert a literal tab or line break to a space. */
export function escaped(value: string): string {
  return value
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('"', '&quot;')
    .replaceAll(/[\t\n\r]/g, (sign) => `&#${sign.charCodeAt(0)};`);
}

export function attributesOf(
  text: string,
  { start, inside }: ElementPlace,
): Readonly<Record<string, string>> {
  return readTree(text.slice(start, inside).replace(/\/?>$/, '/>'))?.attributes ?? {};
}

/** An undefined value removes the attribute. Returns undefined if nothing would change. */
export function attributeEdit(
  text: string,
  place: ElementPlace,
  name: string,
  value: string | undefined,
): Edit | undefined {
  if (attributesOf(text, place)[name] === value) return undefined;
  const tag = text.slice(place.start, place.inside);
  const found = [...tag.matchAll(ATTRIBUTE)].find(([, key]) => key === name);
  return {
    at: place.start + (found?.index ?? tag.search(/\s*\/?>$/)),
    remove: found?.[0].length ?? 0,
    insert: value === undefined ? '' : `${/^\s+/.exec(found?.[0] ?? ' ')?.[0]}${name}="${escaped(value)}"`,
  };
}
