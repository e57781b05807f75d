/** Parses libvirt XML into a plain tree. cluster.xml has its own parser, with positions (src/config/xml/parse.ts). */
import { SaxesParser } from 'saxes';

export interface XmlNode {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: readonly XmlNode[];
  /** Text of this element alone, trimmed. */
  readonly text: string;
}

interface Open extends XmlNode {
  readonly children: Open[];
  text: string;
}

/** Root element; undefined when the text is not well-formed. Never throws. */
export function readTree(xml: string): XmlNode | undefined {
  const stack: Open[] = [];
  let root: Open | undefined;
  let broken = false;
  const parser = new SaxesParser();
  parser.on('error', () => {
    broken = true;
  });
  parser.on('opentag', (tag) => {
    const node: Open = { name: tag.name, attributes: { ...tag.attributes }, children: [], text: '' };
    const parent = stack.at(-1);
    if (parent === undefined) root ??= node;
    else parent.children.push(node);
    stack.push(node);
  });
  parser.on('closetag', () => {
    const node = stack.pop();
    if (node !== undefined) node.text = node.text.trim();
  });
  parser.on('text', (text) => {
    const node = stack.at(-1);
    if (node !== undefined) node.text += text;
  });
  parser.write(xml).close();
  return broken ? undefined : root;
}

const MAX_MEMOIZED = 256;

/** Caches the results of a parser, because each guest's definitions are examined repeatedly and rarely change. */
export function memoized<T>(parse: (xml: string) => T): (xml: string) => T {
  const results = new Map<string, T>();
  return (xml) => {
    const result = results.get(xml) ?? parse(xml);
    if (results.size >= MAX_MEMOIZED) results.clear();
    results.set(xml, result);
    return result;
  };
}

/** All elements at that path below `node`: `find(domain, 'devices', 'disk')`. */
export function find(node: XmlNode | undefined, ...path: readonly string[]): readonly XmlNode[] {
  let found = node === undefined ? [] : [node];
  for (const name of path)
    found = found.flatMap(({ children }) => children.filter((one) => one.name === name));
  return found;
}

/** Text of the first element at that path; empty without one. */
export function textAt(node: XmlNode | undefined, ...path: readonly string[]): string {
  return find(node, ...path)[0]?.text ?? '';
}
