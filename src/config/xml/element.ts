/** The parsed XML tree: elements and attributes with their positions. */
import type { Position } from '#src/base/xml/positions.ts';
import type { Place } from '#src/config/reading/problems.ts';

export interface XmlAttribute {
  readonly name: string;
  /** The value with entities resolved, and line breaks and tabs converted to spaces. */
  readonly value: string;
  readonly at: Position;
  readonly nameAt: Position;
}

export interface XmlElement extends Place {
  readonly name: string;
  readonly attributes: ReadonlyMap<string, XmlAttribute>;
  readonly children: readonly XmlElement[];
  readonly at: Position;
  /** Element names, each with its `name` or `ref` value: `/cluster/rm/service[web]`. */
  readonly path: string;
}

/** A placeholder for an omitted element, so that problems with its defaults are reported at the parent. */
export function emptyElement(name: string, { at, path }: XmlElement): XmlElement {
  return { name, attributes: new Map(), children: [], at, path };
}

/** The position of an attribute's value, or of the element if it lacks that attribute. */
export function attributePlace(element: XmlElement, name: string): Place {
  return { at: element.attributes.get(name)?.at ?? element.at, path: element.path };
}

/** All elements at that path below `element`: `findElements(cluster, 'clusternodes', 'clusternode')`. */
export function findElements(element: XmlElement, ...path: readonly string[]): readonly XmlElement[] {
  let found = [element];
  for (const name of path)
    found = found.flatMap(({ children }) => children.filter((one) => one.name === name));
  return found;
}
