/** Parses the configuration section of a CIB, and reports findings about its elements by their IDs. */
import { SaxesParser } from 'saxes';
import type { Findings } from '../findings.ts';

export interface Element {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string | undefined>>;
  readonly children: readonly Element[];
  readonly line: number;
}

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
  note(element: Element, message: string): void;
  refuse(element: Element, message: string): void;
  /** Reports a Refusal that `work` throws, so that one run finds all of them. */
  attempt<T>(work: () => T): T | undefined;
}

/** These limits are far above any real configuration. */
const MAX_ELEMENTS = 200_000;
const MAX_DEPTH = 40;

export function idOf({ name, attributes }: Element): string {
  return attributes['id'] ?? `<${name}>`;
}

export function childrenOf(element: Element | undefined, ...names: readonly string[]): readonly Element[] {
  return element?.children.filter(({ name }) => names.includes(name)) ?? [];
}

export function createReport(file: string, findings: Findings): Report {
  const seen = new Set<string>();
  const add = (kind: 'note' | 'problem') => (element: Element, text: string) => {
    const message = `${idOf(element)}: ${text}`;
    // A group, a set or a default can cause the same finding once for each of its resources.
    if (!seen.has(message)) findings[kind]({ file, line: element.line }, message);
    seen.add(message);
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
  const document = { name: 'cib', attributes: {}, children: [] as Element[], line: 1 };
  if (!isCib(text))
    throw new Refusal(document, 'the file is not a CIB in XML. Create one with: cibadmin --query > cib.xml');
  const parser = new SaxesParser();
  const stack = [document];
  let [count, skipped] = [0, 0];
  const fail = (message: string): never => {
    throw new Refusal({ ...document, line: parser.line }, message);
  };
  parser.on('error', ({ message }) => {
    // The rest of the parser's message can quote the input, which may be part of a password.
    fail(
      `invalid XML (${message.split(/:\s/)[1]?.replace(/\.$/, '')}). Create the file again with: cibadmin --query > cib.xml`,
    );
  });
  parser.on('opentag', ({ name, attributes }) => {
    if (skipped + stack.length > MAX_DEPTH) fail(`elements are nested more than ${MAX_DEPTH} levels deep`);
    if (skipped > 0 || name === 'status') return void skipped++;
    if (++count > MAX_ELEMENTS) fail(`the configuration has more than ${MAX_ELEMENTS} elements`);
    const element = { name, attributes, children: [], line: parser.line };
    stack.at(-1)?.children.push(element);
    stack.push(element);
  });
  parser.on('closetag', () => (skipped > 0 ? skipped-- : stack.pop()));
  parser.write(text.trimStart()).close();
  const [root] = document.children;
  const [configuration] = root?.name === 'configuration' ? [root] : childrenOf(root, 'configuration');
  return resolveReferences(configuration ?? fail('the CIB has no <configuration>'));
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
    return { ...target, attributes: { ...target.attributes, ...own }, children };
  };
  return resolve(root, 0);
}
