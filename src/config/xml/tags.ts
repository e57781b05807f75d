/**
 * Builds the element tree from parser events and pairs start tags with end tags. The parser stops pairing at the first
 * mismatched end tag. This module continues, so that each mismatch gets its own message.
 */
import { nearest } from '#src/base/suggest.ts';
import type { Position } from '#src/base/xml/positions.ts';
import type { Place, Problems } from '#src/config/reading/problems.ts';
import { pastedInto } from '#src/config/xml/syntax-errors/odd-characters.ts';
import type { XmlAttribute, XmlElement } from './element.ts';

/** The maximum nesting depth. */
export const XML_DEPTH_LIMIT = 64;
/** 10,000 services with three resources each have 40,000 elements. */
const MAX_ELEMENTS = 100_000;
const MAX_ATTRIBUTES = 400_000;

/** Thrown when further parsing cannot produce useful messages. */
export class StopParsing extends Error {}
/** Thrown after an exceeded limit has been reported. */
export class LimitExceeded extends StopParsing {}

/** `&#x10FFFF;` */
const LONGEST_ENTITY = 10;
/** Names this short always look similar, so they are not treated as misspellings. */
const SHORT = 4;
/** How far to search for the next end tag, allowing for whitespace and a name. */
const LONGEST_GAP = 1_000;

interface OpenElement extends XmlElement {
  readonly attributes: Map<string, XmlAttribute>;
  readonly children: XmlElement[];
  path: string;
}

export interface TagStack {
  begin(name: string, index: number): void;
  /** `end`: index after the closing quote. */
  attribute(name: string, value: string, end: number): void;
  /** Adds the element after all of its attributes have been read. */
  open(): void;
  /** `name` is used for a self-closing tag. `end` is the index after the `>`. */
  close(name: string, end: number): void;
  text(content: string, end: number): void;
  end(): void;
  /** Marks the tree as unreliable, and suppresses further errors because they would be misleading. */
  spoil(): void;
  lost(): boolean;
  broken(): boolean;
  /** Whether every start tag had a matching end tag. */
  paired(): boolean;
  isOpen(): boolean;
  path(): string;
  root(): XmlElement | undefined;
}

export function createTagStack(
  text: string,
  locate: (index: number) => Position,
  problems: Problems,
): TagStack {
  const stack: OpenElement[] = [];
  let root: XmlElement | undefined;
  let current: OpenElement | undefined;
  let broken = false;
  let lost = false;
  let paired = true;
  /** Self-closing elements. */
  const selfClosing = new WeakSet<XmlElement>();
  let closedAt = -1;
  let [elements, attributes] = [0, 0];

  const path = (): string => stack.at(-1)?.path ?? '/';
  const fail = (place: Place, message: string, hint?: string): void => {
    if (!lost) problems.error(place, message, hint);
    broken = true;
  };

  function exceed(place: Place, message: string, hint: string): never {
    fail(place, message, hint);
    throw new LimitExceeded();
  }

  function mismatch(name: string, end: number): void {
    paired = false;
    const place = { at: locate(text.lastIndexOf('<', end - 1)), path: path() };
    const outer = stack.findLastIndex((element) => element.name === name);
    if (outer !== -1) {
      const open = stack.slice(outer + 1);
      if (!failStart(open))
        for (const each of open) {
          const message = `<${each.name}> is not closed before </${name}> on line ${place.at.line}`;
          fail(each, message, `write <${each.name} .../>, or add </${each.name}> after its content`);
        }
      stack.length = outer;
      return;
    }
    const top = stack.at(-1);
    const isMisspelled = top !== undefined && name.length > SHORT && nearest(name, [top.name]) !== undefined;
    const before = isMisspelled
      ? undefined
      : top?.children.findLast((child) => child.name === name && selfClosing.has(child));
    if (before !== undefined) {
      const message = `<${name} .../> is self-closing, but </${name}> on line ${place.at.line} closes it again`;
      fail(before, message, `remove the / from this tag, or remove </${name}>`);
    } else if (top === undefined || isEndOf(top.name, end))
      fail(place, `</${name}> has no matching start tag`, 'remove it');
    else {
      fail(place, `</${name}> does not match <${top.name}> on line ${top.at.line}`, `write </${top.name}>`);
      stack.pop();
    }
  }

  /** Reports `<rm>` where `</rm>` was intended. */
  function failStart(open: readonly XmlElement[]): boolean {
    const [outer, inner] = open.slice(-2);
    if (inner === undefined || outer?.name !== inner.name) return false;
    if (inner.attributes.size + inner.children.length > 0) return false;
    fail(
      inner,
      `<${inner.name}> is opened again, but the <${outer.name}> on line ${outer.at.line} is not closed`,
      `write </${inner.name}>`,
    );
    return true;
  }

  function refuseSecond(first: XmlElement, second: XmlElement): void {
    const { name } = first;
    if (selfClosing.has(first)) {
      const message = `<${name} .../> is self-closing, but more elements follow on line ${second.at.line}`;
      fail(first, message, `remove the / here, and add </${name}> at the end`);
    } else
      fail(second, `unexpected element after the end of <${name}>`, 'put all elements inside one <cluster>');
    lost = true;
  }

  /** Whether the end tag of `name` comes next, which means that the previous end tag was superfluous. */
  function isEndOf(name: string, from: number): boolean {
    return /^\s*<\/([^\s>]*)/.exec(text.slice(from, from + LONGEST_GAP))?.[1] === name;
  }

  return {
    begin(name, index) {
      current = { name, attributes: new Map(), children: [], at: locate(index), path: `${path()}/${name}` };
      if (stack.length === 0) current.path = `/${name}`;
      if (++elements > MAX_ELEMENTS)
        exceed(
          current,
          `the file has more than ${MAX_ELEMENTS} elements`,
          'remove unused services and resources',
        );
    },
    attribute(name, value, end) {
      if (++attributes > MAX_ATTRIBUTES && current !== undefined)
        exceed(
          current,
          `the file has more than ${MAX_ATTRIBUTES} attributes`,
          'move common resource attributes to <resource-defaults>',
        );
      const quote = text[end - 1];
      const quoted = quote === '"' || quote === "'";
      const valueIndex = quoted ? text.lastIndexOf(quote, end - 2) + 1 : end - 1 - value.length;
      const nameIndex = text.lastIndexOf(name, valueIndex - 1 - name.length);
      const found = { name, value, at: locate(valueIndex), nameAt: locate(Math.max(nameIndex, 0)) };
      // The decoder substitutes this character for bytes that are not valid UTF-8.
      if (value.includes('\uFFFD') && current !== undefined && !lost) {
        const message = `<${current.name}>: the value of ${name} is not valid UTF-8`;
        const hint = 'convert the file with iconv -f WINDOWS-1252 -t UTF-8';
        problems.error({ at: found.at, path: current.path }, message, hint);
      }
      const odd = pastedInto(name, text.slice(valueIndex, end));
      if (odd !== undefined && current !== undefined) {
        const place = { at: locate(valueIndex + odd.index), path: current.path };
        const message = `<${current.name}>: the value of ${name} contains ${odd.description}`;
        problems.warning(place, message, `if it was pasted by mistake, replace it with ${odd.plain}`);
      }
      if (current?.attributes.has(name) === true) {
        const place = { at: found.nameAt, path: current.path };
        problems.error(place, `<${current.name}>: duplicate attribute "${name}"`, 'keep one of them');
      } else current?.attributes.set(name, found);
    },
    open() {
      if (current === undefined) return;
      const label = current.attributes.get('name') ?? current.attributes.get('ref');
      if (label !== undefined && stack.length > 0) current.path += `[${label.value}]`;
      const parent = stack.at(-1);
      if (parent !== undefined) parent.children.push(current);
      else if (root === undefined) root = current;
      else refuseSecond(root, current);
      stack.push(current);
      if (stack.length > XML_DEPTH_LIMIT)
        exceed(
          current,
          `elements are nested more than ${XML_DEPTH_LIMIT} levels deep`,
          'close each element before the next one starts: <x .../>',
        );
    },
    close(started, end) {
      // The parser reports an end tag once for each element that it closes.
      if (end === closedAt) return;
      closedAt = end;
      const endTag = text.slice(text.lastIndexOf('<', end - 1) + 2, end - 1).trim();
      const name = text[end - 2] === '/' ? started : endTag;
      if (stack.at(-1)?.name === name) {
        const element = stack.pop();
        if (element !== undefined && text[end - 2] === '/') selfClosing.add(element);
      } else mismatch(name, end);
    },
    text(content, end) {
      // The parser emits an unmatched end tag as text.
      const stray = content.replace(/<\/[^>]*>/g, '').trim();
      if (stack.length === 0 || stray === '') return;
      // Entities make the source longer than the parsed text. Limit the search, so that it cannot match earlier text.
      const start = Math.max(0, end - LONGEST_ENTITY * content.length);
      const found = text.slice(start, end).lastIndexOf(stray.split('\n')[0] ?? '');
      const index = found === -1 ? end - 1 : start + found;
      problems.warning(
        { at: locate(index), path: path() },
        'text between elements is ignored',
        stray.includes('>') ? 'check for a tag with a missing <' : 'write comments as <!-- text -->',
      );
    },
    end() {
      const top = stack.at(-1);
      if (top === undefined) return;
      paired = false;
      if (failStart(stack)) return;
      const missing = stack.map((element) => `</${element.name}>`).reverse();
      fail(
        { at: locate(text.length), path: path() },
        `the file ends inside <${top.name}>, which starts on line ${top.at.line}`,
        `expected ${missing.join('')}`,
      );
    },
    spoil() {
      broken = true;
      lost = true;
    },
    lost: () => lost,
    broken: () => broken,
    paired: () => paired,
    isOpen: () => stack.length > 0,
    path,
    root: () => root,
  };
}
