/**
 * Parses XML into a tree that records the line and column of every element and attribute. Nothing is fetched, and only
 * the five predefined entities are expanded, so a file can neither access external data nor exhaust memory.
 */
import { SaxesParser } from 'saxes';
import { TOO_LONG_HINT, tooLong } from '#src/base/size.ts';
import { createLocator, type Position } from '#src/base/xml/positions.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { createProblems, type Place, type Problems, sortProblems } from '#src/config/reading/problems.ts';
import { findSyntaxErrors } from '#src/config/xml/syntax-errors/find-syntax-errors.ts';
import { MAX_SYNTAX_ERRORS, type SyntaxErrors, unhidden } from '#src/config/xml/syntax-errors/notes.ts';
import { ODD_BLANKS } from '#src/config/xml/syntax-errors/odd-characters.ts';
import type { XmlElement } from './element.ts';
import { createTagStack, LimitExceeded, StopParsing, type TagStack } from './tags.ts';

/** A corrupt file would cause one error per character, so only one per line is reported, for up to this many lines. */
const GARBAGE_LIMIT = 20;

const FIRST = new RegExp(`[^\\s${ODD_BLANKS}]`);

export interface XmlResult {
  /** Undefined if the structure is too broken to validate without reporting false errors. */
  readonly root: XmlElement | undefined;
  readonly problems: readonly ConfigProblem[];
}

interface SyntaxError {
  readonly message: string;
  readonly hint: string | undefined;
  /** Index of the character to point at. */
  readonly index: number;
  /** Whether the error makes the element structure unreliable. */
  readonly structural: boolean;
  /** Whether the file probably has thousands of such errors. */
  readonly garbage: boolean;
}

/** Parser errors that are ignored here, because tags.ts and syntax-errors/ report them with better messages. */
const ELSEWHERE =
  /^(unexpected close tag|unmatched closing tag|unclosed tag|duplicate attribute|unquoted attribute value|documents may contain only one root)/;

/** Text that may precede the root element. */
const PROLOG = /^(?:\s*<\?[\s\S]*?\?>|\s*<!--[\s\S]*?-->)*/;

/** Never throws. `file` is used only in problem messages. */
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
  const read = (errors?: SyntaxErrors): Parsed => parse(given, locate, createProblems(file), errors);
  const first = read();
  if (first.good) return { root: first.tags.root(), problems: sortProblems(first.list) };
  const errorsOf = (list: readonly ConfigProblem[]): XmlResult => ({
    root: undefined,
    problems: sortProblems(list).filter(({ severity }) => severity === 'error'),
  });
  if (first.isOverLimit) return errorsOf(first.list);
  const lineOf = (index: number): number => locate(index).line;
  const repaired = read(findSyntaxErrors(given, true, lineOf));
  const { tags, list } = repaired.tags.paired() ? repaired : read(findSyntaxErrors(given, false, lineOf));
  return tags.broken() ? errorsOf(list) : { root: tags.root(), problems: sortProblems(list) };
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
  readonly isOverLimit: boolean;
}

/**
 * Without `errors`, parsing stops at the first error. With `errors` (the result of findSyntaxErrors), those errors are
 * reported and the repaired text is parsed.
 */
function parse(
  given: string,
  locate: (index: number) => Position,
  problems: Problems,
  errors?: SyntaxErrors,
): Parsed {
  const text = errors === undefined ? given : errors.text.slice(0, errors.end);
  const tags = createTagStack(text, locate, problems);
  const parser = new SaxesParser({ position: false });
  const lines = new Set<number>();
  const complain = (): void => {
    if (errors === undefined || tags.lost() || problems.list.length > MAX_SYNTAX_ERRORS)
      throw new StopParsing();
  };
  let reported = 0;
  const reportUpTo = (before: number): void => {
    for (;;) {
      const fault = errors?.found[reported];
      if (fault === undefined || fault.index >= before) return;
      problems.error({ at: locate(fault.index), path: tags.path() }, fault.message, fault.hint);
      reported += 1;
    }
  };
  parser.on('opentagstart', (tag) => {
    const start = text.lastIndexOf('<', parser.position - 2);
    reportUpTo(start);
    tags.begin(tag.name, start);
  });
  parser.on('attribute', ({ name, value }) => {
    tags.attribute(name, errors === undefined ? value : unhidden(value), parser.position);
  });
  parser.on('opentag', () => {
    tags.open();
    reportUpTo(parser.position);
  });
  parser.on('closetag', (tag) => {
    reportUpTo(parser.position);
    tags.close(tag.name, parser.position);
  });
  parser.on('text', (content) => {
    if (content.trim() !== '') complain();
    tags.text(content, parser.position);
  });
  parser.on('cdata', (content) => tags.text(content, parser.position));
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
  let isOverLimit = false;
  try {
    parser.write(text);
    reportUpTo(Infinity);
    if (errors?.end === undefined) {
      parser.close();
      tags.end();
    } else tags.spoil();
  } catch (error) {
    if (!(error instanceof StopParsing)) throw error;
    isOverLimit = error instanceof LimitExceeded;
    tags.spoil();
  }
  return { tags, list: problems.list, good: errors === undefined && !tags.broken(), isOverLimit };
}

/**
 * Rewords a parser error for an operator who is editing the file. Returns undefined if the error is reported elsewhere.
 * `end` is the index after the character at which the parser stopped. `root` is the root element if it is already
 * closed.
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
      return { ...local, index: text.lastIndexOf('&', at), message: 'unknown or malformed entity (&...;)' };
    case 'no whitespace between attributes.':
      return { ...local, message: 'missing space between two attributes' };
    case 'text data outside of root node.': {
      const before = root === undefined ? (PROLOG.exec(text)?.[0].length ?? 0) : afterMarkup(text, at);
      const index = before + text.slice(before, at).search(/\S|$/);
      const where = root === undefined ? 'before the root element' : `after the end of <${root}>`;
      return {
        ...fatal,
        index,
        message: `unexpected text ${where}`,
        hint: 'remove it, or make it a comment: <!-- text -->',
      };
    }
    case 'unexpected end.':
      return { ...fatal, message: 'the file ends in the middle of a tag, a comment or a value' };
    case 'disallowed character.':
      return { ...local, garbage: true, message: `character ${codeOf(text, at)} is not allowed in XML` };
    default:
      return { ...fatal, message: `not well-formed XML: ${message.replace(/\.$/, '')}` };
  }
}

/** Returns the index after the last tag or comment before `at`. An extra `>` is treated as text. */
function afterMarkup(text: string, at: number): number {
  return text.slice(0, at).search(/(?<!>)>+[^>]*$/) + 1;
}

function codeOf(text: string, index: number): string {
  return `U+${(text.codePointAt(index) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
}
