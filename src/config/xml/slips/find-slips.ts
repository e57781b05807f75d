/**
 * Finds the slips that people make in XML, each at its own place and with its cause. The parser can't: it notices a
 * missing quote, or a comment without end, where nothing fits any more. Only for texts that it refused; takes time in
 * proportion to them.
 */
import { readComment } from './comment.ts';
import { createNotes, hidden, MOST_SLIPS, type Notes, type Slips } from './notes.ts';
import { ODD_BLANKS, ODD_DASHES } from './odd-characters.ts';
import { readStartTag } from './start-tag.ts';
import { checkEntities } from './value.ts';

const NAME = /[A-Za-z_:\u0080-\uFFFF][^\s<>"'=/&]*/y;
const END_TAG = new RegExp(`</([${ODD_BLANKS} \\t]*)([^\\s<>"'=/&]*)[^<>]*(>?)`, 'y');
const DECLARATION =
  /^<\?xml\s+version\s*=\s*(["'])1\.\d\1(\s+encoding\s*=\s*(["'])[A-Za-z][\w.-]*\3)?(\s+standalone\s*=\s*(["'])(yes|no)\5)?\s*\?>$/;
/** Each character fits one way only: a bracket that never closes must not be tried in every combination of comments. */
const DOCTYPE =
  /<!DOCTYPE(?:[^[\]<>"']|"[^"]*"|'[^']*'|\[(?:<!--(?:(?!-->)[\s\S])*-->|[^\]"'<]|<(?!!--)|"[^"]*"|'[^']*')*\])*>/iy;
/** Beginning of a merge conflict, as git and others mark it. */
const CONFLICT = '<<<<<<<';
const DASHES = new RegExp(`<[ !]*[-${ODD_DASHES}]`, 'y');

/** `paired`: assume that each tag has its end once the slips are mended, so that text between tags is no broken tag. */
export function findSlips(text: string, paired: boolean, lineOf: (index: number) => number): Slips {
  const { notes, result } = createNotes(text, lineOf);
  let at: number | undefined = 0;
  while (at !== undefined) {
    const open: number = text.indexOf('<', at);
    readWords(notes, at, open === -1 ? text.length : open, paired);
    if (notes.count() > MOST_SLIPS) notes.giveUp(at);
    at = open === -1 || notes.count() > MOST_SLIPS ? undefined : readMarkup(notes, open);
  }
  return result();
}

/** Reads markup; returns the index after it, undefined when that can't be found. */
function readMarkup(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  if (text.startsWith('<!--', at)) return readComment(notes, at);
  if (text.startsWith('<![CDATA[', at)) {
    const end = text.indexOf(']]>', at);
    return end === -1 ? notes.stop(at, 'a <![CDATA[ never ends', 'it ends with ]]>') : end + 3;
  }
  if (text[at + 1] === '?') return readInstruction(notes, at);
  if (text[at + 1] === '/') return readEndTag(notes, at);
  NAME.lastIndex = at + 1;
  const name = NAME.exec(text)?.[0];
  if (name !== undefined) return readStartTag(notes, at, at + 1 + name.length, name);
  return readStrange(notes, at);
}

function readInstruction(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  const end = text.indexOf('?>', at) + 2;
  const all = text.slice(at, end === 1 ? text.length : end);
  const name = /^<\?[\w:-]*/.exec(all)?.[0] ?? '<?';
  if (end === 1 || /<(?!\?)/.test(all)) return notes.stop(at, `${name} never ends`, 'it ends with ?>');
  if (name.toLowerCase() !== '<?xml') return end;
  const only = 'write <?xml version="1.0" encoding="UTF-8"?>, or leave it out';
  if (at > 0) {
    const hint = /^\s*<\?xml\s/i.test(text) ? 'remove this one' : 'remove what stands before it';
    notes.slip(at, '<?xml ...?> must be the very first thing in the file', hint);
  } else if (!DECLARATION.test(all)) notes.slip(at, '<?xml ...?> is not written as it must be', only);
  else return end;
  notes.blank(at, end);
  return end;
}

function readEndTag(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  END_TAG.lastIndex = at;
  const [all = '', blanks = '', name = '', close] = END_TAG.exec(text) ?? [];
  if (name === '') return notes.stop(at, 'an end tag has no name', 'write </name>');
  if (close !== '>') return notes.stop(at, `</${name} has no >`, `write </${name}>`);
  const end = at + all.length;
  if (blanks !== '') {
    notes.slip(at, `a space stands between </ and ${name}`, `write </${name}>`);
    notes.blank(at, at + blanks.length);
    notes.patch(at + blanks.length, '<');
    notes.patch(at + blanks.length + 1, '/');
  }
  const rest = at + 2 + blanks.length + name.length;
  if (/[^ \t\r\n]/.test(text.slice(rest, end - 1)))
    notes.slip(rest, `the end tag holds more than its name`, `write </${name}>`);
  notes.blank(rest, end - 1);
  return end;
}

/** Reads a `<` that begins nothing. */
function readStrange(notes: Notes, at: number): number | undefined {
  const { text } = notes;
  if (text.startsWith(CONFLICT, at))
    return notes.stop(at, 'the conflict of a merge was left here', 'keep one of its two sides');
  if (text[at + 1] === '\\') {
    notes.slip(at + 1, 'a \\ stands after <', 'an end tag is </name>');
    notes.patch(at + 1, '/');
    return text.indexOf('>', at) + 1 || notes.giveUp(at);
  }
  DOCTYPE.lastIndex = at;
  const doctype = DOCTYPE.exec(text)?.[0];
  if (doctype !== undefined) return at + doctype.length;
  if (/^<!DOCTYPE/i.test(text.slice(at, at + 9))) return notes.stop(at, '<!DOCTYPE never ends', 'remove it');
  DASHES.lastIndex = at;
  if (DASHES.test(text) || text[at + 1] === '!')
    return notes.stop(at, 'this is no beginning of a comment', 'write <!-- with two plain dashes');
  const blanks = new RegExp(`^<([ \\t${ODD_BLANKS}]+)/?[A-Za-z_]`).exec(text.slice(at, at + 100))?.[1];
  if (blanks !== undefined) {
    notes.slip(at, 'a space stands after <', 'write the name directly after it');
    // The parser finds the tag where its name is: what was read here is read once more from there.
    notes.blank(at, at + blanks.length);
    notes.patch(at + blanks.length, '<');
    return readShifted(notes, at + blanks.length);
  }
  notes.slip(at, 'a < stands where no tag begins', 'write &lt; for it, or remove it');
  notes.patch(at, hidden('<'));
  return at + 1;
}

/** `at`: index of the blank before a name or a `/` that belongs to a `<` further before. */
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
/** Longest start tag that is looked for. */
const LONGEST = 4_000;

/**
 * Slips between tags: blanks of web pages, and tags that lack their `<`. `paired`: see findSlips.
 */
function readWords(notes: Notes, from: number, to: number, paired: boolean): void {
  const words = notes.text.slice(from, to);
  for (const { index } of words.matchAll(BLANK)) notes.patch(from + index, ' ');
  checkEntities(notes, from, words, 'between tags');
  const cdata = words.indexOf(']]>');
  if (cdata !== -1) {
    notes.slip(from + cdata, 'a ]]> ends nothing', 'remove it, or write <![CDATA[ where that begins');
    notes.patch(from + cdata, ' ');
  }
  const tag = TAG.exec(words.slice(0, LONGEST));
  if (tag === null) return;
  const [, slash = '', name = '', ends] = tag;
  const at = from + tag.index;
  // A tag that ends itself is ignored as any text is, with a warning: the file is good without it.
  if (paired || ends === '/') return;
  notes.slip(at, `a < is missing before ${slash}${name}`, `write <${slash}${name}`);
  if (/[ \t]/.test(notes.text[at - 1] ?? '')) notes.patch(at - 1, '<');
  else notes.giveUp(at);
}
