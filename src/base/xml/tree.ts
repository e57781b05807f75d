/** Parses the XML of other programs into a plain tree. cluster.xml has its own parser, with exact positions (parse.ts). */
import { SaxesParser } from 'saxes';

export interface XmlNode {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: readonly XmlNode[];
  /** Text of this element alone, trimmed. */
  readonly text: string;
  /** The line on which the start tag ends. */
  readonly line: number;
}

interface Open extends XmlNode {
  readonly children: Open[];
  text: string;
}

/** libvirt's parser has the same limit. Recursive functions on a deeper tree could overflow the stack. */
const MAX_DEPTH = 256;

/** The message can quote the input. */
export class XmlSyntaxError extends Error {
  readonly line: number;
  constructor(message: string, line: number) {
    super(message);
    this.line = line;
  }
}

/**
 * Returns the root element, or throws XmlSyntaxError. `keeps` receives each element before its content, with its
 * ancestors. It can omit the element from the tree, or throw to enforce a limit.
 */
export function parseTree(
  xml: string,
  keeps: (element: XmlNode, ancestors: readonly XmlNode[]) => boolean = () => true,
): XmlNode | undefined {
  const roots: Open[] = [];
  const stack: Open[] = [];
  const parser = new SaxesParser();
  parser.on('error', ({ message }) => {
    throw new XmlSyntaxError(message, parser.line);
  });
  parser.on('opentag', ({ name, attributes }) => {
    const node: Open = { name, attributes: { ...attributes }, children: [], text: '', line: parser.line };
    if (keeps(node, stack)) (stack.at(-1)?.children ?? roots).push(node);
    if (stack.push(node) > MAX_DEPTH)
      throw new XmlSyntaxError(`elements are nested more than ${MAX_DEPTH} levels deep`, parser.line);
  });
  parser.on('closetag', () => {
    const node = stack.pop();
    if (node !== undefined) node.text = node.text.trim();
  });
  const addText = (text: string): void => {
    const node = stack.at(-1);
    if (node !== undefined) node.text += text;
  };
  parser.on('text', addText);
  parser.on('cdata', addText);
  parser.write(xml).close();
  return roots[0];
}

/** Root element; undefined when the text is not well-formed. Never throws. */
export function readTree(xml: string): XmlNode | undefined {
  try {
    return parseRecent(xml);
  } catch {
    return undefined;
  }
}

/** The stored and the live definitions of several hundred guests must fit. */
const MAX_MEMOIZED = 1_024;
/** Several checks of a start read the same definition. Only a few trees are kept, because they are large. */
const parseRecent = memoized(parseTree, 16);

/** Caches the results of a parser, because each guest's definitions are examined repeatedly and rarely change. */
export function memoized<T>(parse: (xml: string) => T, limit = MAX_MEMOIZED): (xml: string) => T {
  const results = new Map<string, T>();
  return (xml) => {
    const result = results.get(xml) ?? parse(xml);
    if (results.size >= limit) results.clear();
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

/** All elements with that name at any depth below `node`, in document order. */
export function descendants(node: XmlNode | undefined, name: string): readonly XmlNode[] {
  const found: XmlNode[] = [];
  const pending = node?.children.toReversed() ?? [];
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (next.name === name) found.push(next);
    for (const child of next.children.toReversed()) pending.push(child);
  }
  return found;
}

/** Writes a tree as XML, without any layout. */
export function renderTree({ name, attributes, children, text }: XmlNode): string {
  const pairs = Object.entries(attributes).map(([key, value]) => ` ${key}='${escaped(value)}'`);
  return `<${name}${pairs.join('')}>${escaped(text)}${children.map(renderTree).join('')}</${name}>`;
}

function escaped(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll("'", '&apos;');
}
