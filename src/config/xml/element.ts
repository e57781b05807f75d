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
