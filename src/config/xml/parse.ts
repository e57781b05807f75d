/**
 * Parses XML into a tree that records the line and column of every element and attribute. Nothing is fetched, and only
 * the five predefined entities are expanded, so a file can neither access external data nor exhaust memory.
 */
import { SaxesParser } from 'saxes';
import { TOO_LONG_HINT, tooLong } from '#src/base/size.ts';
import { createLocator } from '#src/base/xml/positions.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { createProblems, type Place, type Problems, sortProblems } from '#src/config/reading/problems.ts';
import type { XmlAttribute, XmlElement } from './element.ts';
import { ODD_BLANKS, pastedInto } from './odd-characters.ts';
import { describeSyntaxError } from './syntax-error.ts';

const MAX_DEPTH = 64;
/** 10,000 services with three resources each have 40,000 elements. */
const MAX_ELEMENTS = 100_000;
const MAX_ATTRIBUTES = 400_000;
/** `&#x10FFFF;` */
const LONGEST_ENTITY = 10;

/** Text that was pasted from a web page is often indented with Unicode spaces. */
const NOT_BLANK = new RegExp(`[^\\s${ODD_BLANKS}]`);
const OUTSIDE_ROOT = 'text data outside of root node.';

export interface XmlResult {
  /** Undefined after a syntax error or an exceeded limit, which is then the only problem. */
  readonly root: XmlElement | undefined;
  readonly problems: readonly ConfigProblem[];
}

interface OpenElement extends XmlElement {
  readonly attributes: Map<string, XmlAttribute>;
  readonly children: XmlElement[];
  path: string;
}

class Rejection extends Error {
  readonly problem: Omit<ConfigProblem, 'severity' | 'file'>;

  constructor({ at, path }: Place, message: string, hint?: string, excerpt?: readonly string[]) {
    super(message);
    this.problem = { ...at, path, message, hint, ...(excerpt && { excerpt }) };
  }
}

/** Never throws. `file` is used only in problem messages. */
export function parseXml(text: string, file: string): XmlResult {
  const problems = createProblems(file);
  try {
    requireXml(text);
    const root = readTree(text.replace(/^\uFEFF/, ''), problems);
    return { root, problems: sortProblems(problems.list) };
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    return { root: undefined, problems: [{ severity: 'error', file, ...error.problem }] };
  }
}

function requireXml(text: string): void {
  const start: Place = { at: { line: 1, column: 1 }, path: '/' };
  const long = tooLong(Buffer.byteLength(text));
  if (long !== undefined) throw new Rejection(start, long, TOO_LONG_HINT);
  if (text.includes('\0')) throw new Rejection(start, 'the file is not text', 'save it as UTF-8');
  const first = NOT_BLANK.exec(text)?.[0];
  if (first === undefined) throw new Rejection(start, 'the file is empty');
  if (first !== '<' && !text.includes('<cluster'))
    throw new Rejection(start, 'the file is not XML', 'it must begin with <cluster name="..." ...>');
}

function readTree(text: string, problems: Problems): XmlElement | undefined {
  const locate = createLocator(text);
  const parser = new SaxesParser({ position: false });
  const stack: OpenElement[] = [];
  let root: XmlElement | undefined;
  let closed: XmlElement | undefined;
  let [elements, attributes] = [0, 0];
  const placeOf = (index: number): Place => ({ at: locate(index), path: stack.at(-1)?.path ?? '/' });

  function rejectSyntax(index: number, reason: string): never {
    const found = describeSyntaxError(text, index, reason, closed);
    throw new Rejection(placeOf(found.index), found.message, found.hint, found.excerpt);
  }

  parser.on('opentagstart', ({ name }) => {
    const at = locate(text.lastIndexOf('<', parser.position - 2));
    const parent = stack.at(-1);
    const element = { name, attributes: new Map(), children: [], at, path: `${parent?.path ?? ''}/${name}` };
    if (++elements > MAX_ELEMENTS) {
      const hint = 'remove unused services and resources';
      throw new Rejection(element, `the file has more than ${MAX_ELEMENTS} elements`, hint);
    }
    if (stack.push(element) > MAX_DEPTH) {
      const hint = 'close each element before the next one starts: <x .../>';
      throw new Rejection(element, `elements are nested more than ${MAX_DEPTH} levels deep`, hint);
    }
    parent?.children.push(element);
    root ??= element;
  });
  parser.on('attribute', ({ name, value }) => {
    const element = stack.at(-1);
    if (element === undefined) return;
    if (++attributes > MAX_ATTRIBUTES) {
      const hint = 'move common resource attributes to <resource-defaults>';
      throw new Rejection(element, `the file has more than ${MAX_ATTRIBUTES} attributes`, hint);
    }
    const end = parser.position - 1;
    const start = text.lastIndexOf(text.charAt(end), end - 1) + 1;
    const nameAt = locate(text.lastIndexOf(name, start - 1 - name.length));
    element.attributes.set(name, { name, value, at: locate(start), nameAt });
    const subject = `<${element.name}>: the value of ${name}`;
    // The decoder substitutes this character for bytes that are not valid UTF-8.
    if (value.includes('\uFFFD')) {
      const hint = 'convert the file with iconv -f WINDOWS-1252 -t UTF-8';
      problems.error(placeOf(start), `${subject} is not valid UTF-8`, hint);
    }
    const odd = pastedInto(name, text.slice(start, end));
    if (odd !== undefined) {
      const hint = `if it was pasted by mistake, replace it with ${odd.plain}`;
      problems.warning(placeOf(start + odd.index), `${subject} contains ${odd.description}`, hint);
    }
  });
  parser.on('opentag', () => {
    const element = stack.at(-1);
    const label = element?.attributes.get('name') ?? element?.attributes.get('ref');
    if (element !== undefined && element !== root && label !== undefined) element.path += `[${label.value}]`;
  });
  parser.on('closetag', () => {
    closed = stack.pop();
  });
  function readText(content: string): void {
    const first = content.search(NOT_BLANK);
    if (first === -1) return;
    // Entities make the source longer than the parsed text. Limit the search, so that it cannot match earlier text.
    const from = Math.max(0, parser.position - LONGEST_ENTITY * content.length);
    const found = text.slice(from, parser.position).lastIndexOf(content.slice(first).split('\n')[0] ?? '');
    const index = found === -1 ? parser.position - 1 : from + found;
    if (stack.length === 0) rejectSyntax(index, OUTSIDE_ROOT);
    const hint = content.includes('>')
      ? 'check for a tag with a missing <'
      : 'write comments as <!-- text -->';
    problems.warning(placeOf(index), 'text between elements is ignored', hint);
  }
  parser.on('text', readText);
  parser.on('cdata', readText);
  parser.on('doctype', () => problems.warning(placeOf(parser.position - 1), 'the DOCTYPE is ignored'));
  parser.on('error', ({ message }) => {
    const index = parser.position - 1;
    // Outside the root, readText rejects plain text unless it is blank. An entity or CDATA section is never allowed there.
    if (message !== OUTSIDE_ROOT || /[&[]/.test(text.charAt(index))) rejectSyntax(index, message);
  });
  parser.write(text).close();
  return root;
}
