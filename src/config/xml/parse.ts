/**
 * Reads XML into a tree in which every element and attribute knows its place, for messages with line and column.
 * Nothing is fetched and no entity expands but XML's own five, so a file can neither reach out nor blow up.
 */
import { SaxesParser } from 'saxes';
import type { ConfigProblem } from '#src/config/model.ts';
import { createProblems, type Place, type Problems, sortProblems } from '#src/config/problems.ts';
import { TOO_LONG_HINT, tooLong } from '#src/config/size.ts';
import { findSlips } from '#src/config/xml/slips/find-slips.ts';
import { MOST_SLIPS, type Slips, unhidden } from '#src/config/xml/slips/notes.ts';
import { ODD_BLANKS } from '#src/config/xml/slips/odd-characters.ts';
import type { XmlElement } from './element.ts';
import { createLocator, type Position } from './positions.ts';
import { createTagStack, type TagStack } from './tags.ts';

/** A file of garbage would give a problem for each character: one a line, and only on so many lines. */
const GARBAGE_LIMIT = 20;

const FIRST = new RegExp(`[^\\s${ODD_BLANKS}]`);

export interface XmlResult {
  /** Undefined when the elements can't be told apart, so that nothing would be judged that is not there. */
  readonly root: XmlElement | undefined;
  readonly problems: readonly ConfigProblem[];
}

interface SyntaxError {
  readonly message: string;
  readonly hint: string | undefined;
  /** Index of the character to point at. */
  readonly index: number;
  /** Whether the elements can't be told apart any more. */
  readonly structural: boolean;
  /** Whether the file probably has thousands of such errors. */
  readonly garbage: boolean;
}

/** Messages about slips that the pairing of tags, the reading of attributes and slips/ report better. */
const ELSEWHERE =
  /^(unexpected close tag|unmatched closing tag|unclosed tag|duplicate attribute|unquoted attribute value|documents may contain only one root)/;

/** Text that may stand before the first element. */
const PROLOG = /^(?:\s*<\?[\s\S]*?\?>|\s*<!--[\s\S]*?-->)*/;

/** `file` only names the text in the problems. Never throws. */
export function parseXml(text: string, file: string): XmlResult {
  const problems = createProblems(file);
  const start: Place = { at: { line: 1, column: 1 }, path: '/' };
  const broken = refuse(text);
  if (broken !== undefined) {
    problems.error(start, broken.message, broken.hint);
    return { root: undefined, problems: problems.list };
  }
  const given = text.startsWith('\uFEFF') ? text.slice(1) : text;
  const locate = createLocator(given);
  const read = (slips?: Slips): Parsed => parse(given, locate, createProblems(file), slips);
  const first = read();
  if (first.good)
    return { root: first.tags.root(), problems: sortProblems([...problems.list, ...first.list]) };
  const lineOf = (index: number): number => locate(index).line;
  const mended = read(findSlips(given, true, lineOf));
  const { tags, list } = mended.tags.paired() ? mended : read(findSlips(given, false, lineOf));
  const all = sortProblems([...problems.list, ...list]);
  if (!tags.broken()) return { root: tags.root(), problems: all };
  return { root: undefined, problems: all.filter(({ severity }) => severity === 'error') };
}

function refuse(text: string): { readonly message: string; readonly hint?: string } | undefined {
  const long = tooLong(Buffer.byteLength(text));
  if (long !== undefined) return { message: long, hint: TOO_LONG_HINT };
  if (text.includes('\0')) return { message: 'the file is not text', hint: 'save it as UTF-8' };
  const first = FIRST.exec(text)?.[0];
  if (first === undefined) return { message: 'the file is empty' };
  if (first !== '<' && !text.includes('<cluster'))
    return { message: 'the file is not XML', hint: 'it must begin with <cluster name="..." ...>' };
  return undefined;
}

interface Parsed {
  readonly tags: TagStack;
  readonly list: readonly ConfigProblem[];
  readonly good: boolean;
}

/** Thrown when the rest of the text can't tell anything more. */
class Enough extends Error {}

/** Parses the text. Without `slips` it stops at the first complaint, else it reports them and reads the mended text. */
function parse(
  given: string,
  locate: (index: number) => Position,
  problems: Problems,
  slips?: Slips,
): Parsed {
  const text = slips === undefined ? given : slips.text.slice(0, slips.end);
  const tags = createTagStack(text, locate, problems);
  const parser = new SaxesParser({ position: false });
  const lines = new Set<number>();
  const complain = (): void => {
    if (slips === undefined || tags.lost() || problems.list.length > MOST_SLIPS) throw new Enough();
  };
  let told = 0;
  const tell = (before: number): void => {
    for (;;) {
      const slip = slips?.found[told];
      if (slip === undefined || slip.index >= before) return;
      problems.error({ at: locate(slip.index), path: tags.path() }, slip.message, slip.hint);
      told += 1;
    }
  };
  parser.on('opentagstart', (tag) => {
    const start = text.lastIndexOf('<', parser.position - 2);
    tell(start);
    tags.begin(tag.name, start);
  });
  parser.on('attribute', ({ name, value }) => {
    tags.attribute(name, slips === undefined ? value : unhidden(value), parser.position);
  });
  parser.on('opentag', () => {
    tags.open();
    tell(parser.position);
  });
  parser.on('closetag', (tag) => {
    tell(parser.position);
    tags.close(tag.name, parser.position);
  });
  parser.on('text', (words) => {
    if (words.trim() !== '') complain();
    tags.text(words, parser.position);
  });
  parser.on('cdata', (words) => tags.text(words, parser.position));
  parser.on('doctype', () => {
    problems.warning({ at: locate(parser.position - 1), path: '/' }, 'the DOCTYPE is ignored');
  });
  parser.on('error', ({ message }) => {
    complain();
    if (message.startsWith('unmatched closing tag')) tags.close('', parser.position);
    const found = explainSyntaxError(
      message,
      text,
      parser.position,
      tags.isOpen() ? undefined : tags.root()?.name,
    );
    if (found === undefined || tags.lost()) return;
    if (found.structural) tags.spoil();
    const at = locate(found.index);
    if (found.garbage && (lines.has(at.line) || lines.size >= GARBAGE_LIMIT)) return;
    if (found.garbage) lines.add(at.line);
    problems.error({ at, path: tags.path() }, found.message, found.hint);
  });
  try {
    parser.write(text);
    tell(Infinity);
    if (slips?.end === undefined) {
      parser.close();
      tags.end();
    } else tags.spoil();
  } catch (error) {
    if (!(error instanceof Enough)) throw error;
    tags.spoil();
  }
  return { tags, list: problems.list, good: slips === undefined && !tags.broken() };
}

/**
 * Puts the parser's messages into words for someone who edits a configuration file. The parser's message in other words;
 * undefined when it says nothing of its own. `end`: index after the character that the parser stopped at; `root`: the
 * element that has ended, if any.
 */
function explainSyntaxError(
  message: string,
  text: string,
  end: number,
  root: string | undefined,
): SyntaxError | undefined {
  if (ELSEWHERE.test(message)) return undefined;
  const at = Math.max(Math.min(end, text.length) - 1, 0);
  const local = { index: at, hint: undefined, structural: false, garbage: false };
  const fatal = { ...local, structural: true };
  switch (message) {
    case 'undefined entity.':
    case 'malformed character entity.':
      return { ...local, index: text.lastIndexOf('&', at), message: 'this &...; stands for no character' };
    case 'no whitespace between attributes.':
      return { ...local, message: 'a space is missing between two attributes' };
    case 'text data outside of root node.': {
      const before = root === undefined ? (PROLOG.exec(text)?.[0].length ?? 0) : afterMarkup(text, at);
      const index = before + text.slice(before, at).search(/\S|$/);
      const where = root === undefined ? 'stands before the first element' : `follows the end of <${root}>`;
      return { ...fatal, index, message: `text ${where}`, hint: 'remove it, or write <!-- text -->' };
    }
    case 'unexpected end.':
      return { ...fatal, message: 'the file ends in the middle of a tag, a comment or a value' };
    case 'disallowed character.':
      return { ...local, garbage: true, message: `character ${codeOf(text, at)} is not allowed in XML` };
    default:
      return { ...fatal, message: `not well-formed XML: ${message.replace(/\.$/, '')}` };
  }
}

/** Index after the last tag or comment before `at`; a `>` too many is text. */
function afterMarkup(text: string, at: number): number {
  return text.slice(0, at).search(/(?<!>)>+[^>]*$/) + 1;
}

function codeOf(text: string, index: number): string {
  return `U+${(text.codePointAt(index) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
}
