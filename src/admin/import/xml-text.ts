/** Writes XML for manual editing: one element per line, indented by depth. */
import { escaped } from '#src/base/xml/attributes.ts';

export interface XmlText {
  readonly name: string;
  /** Attributes with an undefined value are omitted. */
  readonly attributes?: Readonly<Record<string, string | undefined>>;
  readonly children?: readonly XmlText[];
}

/** Returns the whole document, ending in a newline. Names must be valid. Values may contain any XML 1.0 character. */
export function writeXml(element: XmlText): string {
  return `<?xml version="1.0" encoding="UTF-8"?>\n${write(element, '')}`;
}

/** Returns the lines of one element, for insertion into an existing document. */
export function elementLines(element: XmlText): readonly string[] {
  return write(element, '').trimEnd().split('\n');
}

function write({ name, attributes = {}, children = [] }: XmlText, indent: string): string {
  const written = Object.entries(attributes).flatMap(([key, value]) =>
    value === undefined ? [] : [` ${key}="${escaped(value).replaceAll('>', '&gt;')}"`],
  );
  const opening = `${indent}<${name}${written.join('')}`;
  if (children.length === 0) return `${opening}/>\n`;
  return `${opening}>\n${children.map((child) => write(child, `${indent}  `)).join('')}${indent}</${name}>\n`;
}

/** Without `read_as`, a later `priority` or `depend` in a generated `<rm>` would cause a warning about its meaning in rgmanager. */
export function withOwnReading(rm: XmlText): XmlText {
  return { ...rm, attributes: { read_as: 'picket', ...rm.attributes } };
}
