/**
 * Finds common XML syntax errors and reports each at its real position, with its cause. The parser cannot do this,
 * because it notices a missing quote or an unterminated comment only much later. This module runs only on text that the
 * parser rejected, and takes linear time.
 */
import { readComment } from './comment.ts';
import { createNotes, hidden, MAX_SYNTAX_ERRORS, type Notes, type SyntaxErrors } from './notes.ts';
import { ODD_BLANKS, ODD_DASHES } from './odd-characters.ts';
import { readStartTag } from './start-tag.ts';
import { checkEntities } from './value.ts';

const NAME = /[A-Za-z_:\u0080-\uFFFF][^\s<>"'=/&]*/y;
const END_TAG = new RegExp(`</([${ODD_BLANKS} \\t]*)([^\\s<>"'=/&]*)[^<>]*(>?)`, 'y');
const DECLARATION =
  /^<\?xml\s+version\s*=\s*(["'])1\.\d\1(\s+encoding\s*=\s*(["'])[A-Za-z][\w.-]*\3)?(\s+standalone\s*=\s*(["'])(yes|no)\5)?\s*\?>$/;
/** Each character can match in only one way, so that an unclosed bracket cannot cause exponential backtracking. */
const DOCTYPE =
  /<!DOCTYPE(?:[^[\]<>"']|"[^"]*"|'[^']*'|\[(?:<!--(?:(?!-->)[\s\S])*-->|[^\]"'<]|<(?!!--)|"[^"]*"|'[^']*')*\])*>/iy;
/** The merge conflict marker of git and other tools. */
const CONFLICT = '<<<<<<<';
const DASHES = new RegExp(`<[ !]*[-${ODD_DASHES}]`, 'y');

/** With `paired`, every tag is assumed to have its end tag, so stray text is not reported as a tag without its `<`. */
export function findSyntaxErrors(
  text: string,
  paired: boolean,
  lineOf: (index: number) => number,
): SyntaxErrors {
  const { notes, result } = createNotes(text, lineOf);
  let at: number | undefined = 0;
  while (at !== undefined) {
    const open: number = text.indexOf('<', at);
    readText(notes, at, open === -1 ? text.length : open, paired);
    if (notes.count() > MAX_SYNTAX_ERRORS) notes.giveUp(at);
    at = open === -1 || notes.count() > MAX_SYNTAX_ERRORS ? undefined : readMarkup(notes, open);
  }
  return result();
}

/** Returns the index after the markup, or undefined if its end is not found. */
function readMarkup(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  if (text.startsWith('<!--', at)) return readComment(notes, at);
  if (text.startsWith('<![CDATA[', at)) {
    const end = text.indexOf(']]>', at);
    return end === -1 ? notes.stop(at, 'unterminated <![CDATA[', 'end it with ]]>') : end + 3;
  }
  if (text[at + 1] === '?') return readInstruction(notes, at);
  if (text[at + 1] === '/') return readEndTag(notes, at);
  NAME.lastIndex = at + 1;
  const name = NAME.exec(text)?.[0];
  if (name !== undefined) return readStartTag(notes, at, at + 1 + name.length, name);
  return readStrayBracket(notes, at);
}

function readInstruction(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  const end = text.indexOf('?>', at) + 2;
  const all = text.slice(at, end === 1 ? text.length : end);
  const name = /^<\?[\w:-]*/.exec(all)?.[0] ?? '<?';
  if (end === 1 || /<(?!\?)/.test(all)) return notes.stop(at, `unterminated ${name}`, 'end it with ?>');
  if (name.toLowerCase() !== '<?xml') return end;
  const only = 'use <?xml version="1.0" encoding="UTF-8"?>, or omit it';
  if (at > 0) {
    const hint = /^\s*<\?xml\s/i.test(text) ? 'remove this one' : 'remove everything before it';
    notes.error(at, '<?xml ...?> must be at the very start of the file', hint);
  } else if (!DECLARATION.test(all)) notes.error(at, 'malformed <?xml ...?> declaration', only);
  else return end;
  notes.blank(at, end);
  return end;
}

function readEndTag(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  END_TAG.lastIndex = at;
  const [all = '', blanks = '', name = '', close] = END_TAG.exec(text) ?? [];
  if (name === '') return notes.stop(at, 'an end tag has no name', 'write </name>');
  if (close !== '>') return notes.stop(at, `missing > after </${name}`, `write </${name}>`);
  const end = at + all.length;
  if (blanks !== '') {
    notes.error(at, `unexpected space between </ and ${name}`, `write </${name}>`);
    notes.blank(at, at + blanks.length);
    notes.patch(at + blanks.length, '<');
    notes.patch(at + blanks.length + 1, '/');
  }
  const rest = at + 2 + blanks.length + name.length;
  if (/[^ \t\r\n]/.test(text.slice(rest, end - 1)))
    notes.error(rest, `unexpected text after the name in an end tag`, `write </${name}>`);
  notes.blank(rest, end - 1);
  return end;
}

/** Handles a `<` that does not start valid markup. */
function readStrayBracket(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  if (text.startsWith(CONFLICT, at))
    return notes.stop(at, 'unresolved merge conflict', 'keep one side of the conflict');
  if (text[at + 1] === '\\') {
    notes.error(at + 1, 'unexpected \\ after <', 'write an end tag as </name>');
    notes.patch(at + 1, '/');
    return text.indexOf('>', at) + 1 || notes.giveUp(at);
  }
  DOCTYPE.lastIndex = at;
  const doctype = DOCTYPE.exec(text)?.[0];
  if (doctype !== undefined) return at + doctype.length;
  if (/^<!DOCTYPE/i.test(text.slice(at, at + 9)))
    return notes.stop(at, 'unterminated <!DOCTYPE', 'remove it');
  DASHES.lastIndex = at;
  if (DASHES.test(text) || text[at + 1] === '!')
    return notes.stop(at, 'malformed start of a comment', 'write <!-- with two plain dashes');
  const blanks = new RegExp(`^<([ \\t${ODD_BLANKS}]+)/?[A-Za-z_]`).exec(text.slice(at, at + 100))?.[1];
  if (blanks !== undefined) {
    notes.error(at, 'unexpected space after <', 'put the name directly after <');
    // Move the `<` next to the name for the parser, and read the tag again from there.
    notes.blank(at, at + blanks.length);
    notes.patch(at + blanks.length, '<');
    return readShifted(notes, at + blanks.length);
  }
  notes.error(at, 'unexpected < that does not start a tag', 'replace it with &lt;, or remove it');
  notes.patch(at, hidden('<'));
  return at + 1;
}

/** `at` is the index of the space before a name or `/` that belongs to an earlier `<`. */
function readShifted(notes: Notes, at: number): number | undefined {
  if (notes.text[at + 1] === '/') {
    const end = notes.text.indexOf('>', at);
    return end === -1 ? notes.giveUp(at) : end + 1;
  }
  NAME.lastIndex = at + 1;
  const name = NAME.exec(notes.text)?.[0] ?? '';
  return readStartTag(notes, at, at + 1 + name.length, name);
}

const BLANK = new RegExp(`[${ODD_BLANKS}]`, 'g');
const VALUE = '(?:"[^"]*"|\'[^\']*\')';
const TAG = new RegExp(`(?<![^\\s>])(/?)([A-Za-z_][\\w:.-]*)(?:\\s+[\\w:.-]+\\s*=\\s*${VALUE})*\\s*(/?)>`);
/** The maximum length of a start tag to search for. */
const LONGEST = 4_000;

/** Checks the text between tags for Unicode spaces and tags that lack their `<`. For `paired`, see findSyntaxErrors. */
function readText(notes: Notes, from: number, to: number, paired: boolean): void {
  const content = notes.text.slice(from, to);
  for (const { index } of content.matchAll(BLANK)) notes.patch(from + index, ' ');
  checkEntities(notes, from, content, 'between tags');
  const cdata = content.indexOf(']]>');
  if (cdata !== -1) {
    notes.error(from + cdata, 'unexpected ]]>', 'remove it, or add the matching <![CDATA[');
    notes.patch(from + cdata, ' ');
  }
  const tag = TAG.exec(content.slice(0, LONGEST));
  if (tag === null) return;
  const [, slash = '', name = '', ends] = tag;
  const at = from + tag.index;
  // A self-closing tag is ignored with a warning like any other text, because the file is valid without it.
  if (paired || ends === '/') return;
  notes.error(at, `missing < before ${slash}${name}`, `write <${slash}${name}`);
  if (/[ \t]/.test(notes.text[at - 1] ?? '')) notes.patch(at - 1, '<');
  else notes.giveUp(at);
}
