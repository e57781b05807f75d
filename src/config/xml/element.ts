/** The tree that reading XML gives: elements and attributes with their places. */

import type { Place } from '#src/config/problems.ts';
import type { Position } from './positions.ts';

export interface XmlAttribute {
  readonly name: string;
  /** Entities resolved, line ends and tabs turned into spaces. */
  readonly value: string;
  readonly at: Position;
  readonly nameAt: Position;
}

export interface XmlElement extends Place {
  readonly name: string;
  readonly attributes: ReadonlyMap<string, XmlAttribute>;
  readonly children: readonly XmlElement[];
  readonly at: Position;
  /** `/cluster/rm/service[web]`: names of the elements, with what their `name` or `ref` says. */
  readonly path: string;
}

/** Stands for an omitted element, so that problems with its defaults are reported at the parent. */
export function emptyElement(name: string, { at, path }: XmlElement): XmlElement {
  return { name, attributes: new Map(), children: [], at, path };
}
