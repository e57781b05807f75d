/** Parses the configuration section of a CIB, and reports findings about its elements by their IDs. */
import { parseTree, type XmlNode, XmlSyntaxError } from '#src/base/xml/tree.ts';
import type { Difference, Findings } from '../findings.ts';
import { tracked } from './reads.ts';

export type Element = XmlNode;

/** A construct that cannot be converted. Its message never contains the value of a parameter. */
export class Refusal extends Error {
  override readonly name = 'Refusal';
  readonly element: Element;
  constructor(element: Element, message: string) {
    super(message);
    this.element = element;
  }
}

export interface Report {
  note(element: Element, message: string, difference?: Difference): void;
  refuse(element: Element, message: string): void;
  /** Reports a Refusal that `work` throws, so that one run finds all of them. */
  attempt<T>(work: () => T): T | undefined;
}

/** These limits are far above any real configuration. */
const MAX_ELEMENTS = 200_000;
const MAX_DEPTH = 40;
/** The elements that have their settings in attributes, as opposed to `<nvpair>` children. */
const HAS_SETTINGS = ['op', 'rsc_location', 'rsc_colocation', 'rsc_order', 'resource_set'];

export function idOf({ name, attributes }: Element): string {
  return attributes['id'] ?? `<${name}>`;
}

export function childrenOf(element: Element | undefined, ...names: readonly string[]): readonly Element[] {
  return element?.children.filter(({ name }) => names.includes(name)) ?? [];
}

export function createReport(file: string, findings: Findings): Report {
  const seen = new Set<string>();
  const add = (kind: 'note' | 'problem') => (element: Element, text: string, difference?: Difference) => {
    const message = `${idOf(element)}: ${text}`;
    // A group, a set or a default can cause the same finding once for each of its resources.
    const key = JSON.stringify([message, difference]);
    if (!seen.has(key))
      findings[kind]({ file, line: element.line }, message, { subject: idOf(element), ...difference });
    seen.add(key);
  };
  const refuse = add('problem');
  return {
    note: add('note'),
    refuse,
    attempt(work) {
      try {
        return work();
      } catch (error) {
        if (!(error instanceof Refusal)) throw error;
        refuse(error.element, error.message);
        return undefined;
      }
    },
  };
}

/** Whether the first element is that of a CIB, as `cibadmin --query` or `pcs cluster cib --config` prints it. */
export function isCib(text: string): boolean {
  return /^(?:cib|configuration)$/.test(
    /<([A-Za-z][\w-]*)/.exec(text.slice(0, 65_536).replaceAll(/<!--.*?(?:-->|$)/gs, ''))?.[1] ?? '',
  );
}

/** Returns `<configuration>` with every `id-ref` resolved. Throws Refusal. */
export function parseCib(text: string): Element {
  if (!isCib(text)) fail(1, 'the file is not a CIB in XML. Create one with: cibadmin --query > cib.xml');
  const root = readCib(text.trimStart());
  const [configuration] = root?.name === 'configuration' ? [root] : childrenOf(root, 'configuration');
  return resolveReferences(configuration ?? fail(1, 'the CIB has no <configuration>'));
}

function readCib(text: string): Element | undefined {
  let count = 0;
  try {
    return parseTree(text, ({ name, line }, ancestors) => {
      if (ancestors.length >= MAX_DEPTH) fail(line, `elements are nested more than ${MAX_DEPTH} levels deep`);
      if (name === 'status' || ancestors.some((one) => one.name === 'status')) return false;
      if (++count > MAX_ELEMENTS) fail(line, `the configuration has more than ${MAX_ELEMENTS} elements`);
      return true;
    });
  } catch (error) {
    if (!(error instanceof XmlSyntaxError)) throw error;
    // The rest of the parser's message can quote the input, which may be part of a password.
    const cause = error.message.split(/:\s/)[1]?.replace(/\.$/, '');
    fail(error.line, `invalid XML (${cause}). Create the file again with: cibadmin --query > cib.xml`);
  }
}

function fail(line: number, message: string): never {
  throw new Refusal({ name: 'cib', attributes: {}, children: [], text: '', line }, message);
}

function resolveReferences(root: Element): Element {
  const byId = new Map<string, Element>();
  const index = (element: Element): void => {
    byId.set(`${element.name} ${element.attributes['id']}`, element);
    element.children.forEach(index);
  };
  index(root);
  let count = 0;
  const resolve = (element: Element, depth: number): Element => {
    if (++count > MAX_ELEMENTS || depth > MAX_DEPTH)
      throw new Refusal(element, 'its id-ref references are circular or expand to too many elements');
    const { 'id-ref': reference, ...own } = element.attributes;
    const target = reference === undefined ? element : byId.get(`${element.name} ${reference}`);
    if (target === undefined) throw new Refusal(element, `id-ref "${reference}" does not exist`);
    const children = target.children.map((child) => resolve(child, depth + 1));
    const resolved = { ...target, attributes: { ...target.attributes, ...own }, children };
    return HAS_SETTINGS.includes(resolved.name) ? tracked(resolved) : resolved;
  };
  return resolve(root, 0);
}
