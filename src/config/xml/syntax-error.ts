/** Presents an error of the XML parser with the line and a caret. */
import { oneLine } from '#src/base/safe-text.ts';
import { isSecretName, MASK } from '#src/base/secrets/secret-parts.ts';
import type { XmlElement } from './element.ts';
import { oddCharacter } from './odd-characters.ts';

const LONGEST_EXCERPT = 100;

/** Comments, CDATA sections and instructions, which may be cut off. */
const OPAQUE = /<!--[\s\S]*?(?:-->|$)|<!\[CDATA\[[\s\S]*?(?:]]>|$)|<\?[\s\S]*?(?:\?>|$)/.source;
const BARE_AMPERSAND = new RegExp(`${OPAQUE}|&(?!(?:amp|lt|gt|quot|apos|#\\d+|#x[\\da-fA-F]+);)`, 'g');
/** The group matches the names of elements and attributes, and the labels of elements. All other matches are masked. */
const TOKEN = new RegExp(
  `(</?[\\w:.-]+|(?:name|ref)="[\\w:.@+-]*"|[\\w:.-]+(?=\\s*=))|${OPAQUE}|"[^"]*"?|'[^']*'?|(?<=^|>)[^<]+|[\\w:.-]+|[^\\s<>/=]`,
  'g',
);

export interface SyntaxFault {
  readonly index: number;
  readonly message: string;
  readonly hint: string | undefined;
  readonly excerpt: readonly string[];
}

/** `stop` is the index at which the parser failed, and `closed` is the element that it closed last. */
export function describeSyntaxError(
  text: string,
  stop: number,
  reason: string,
  closed: XmlElement | undefined,
): SyntaxFault {
  const last = Math.max(0, text.slice(0, stop + 1).trimEnd().length - 1);
  const fault = (index: number, cause: string, hint?: string): SyntaxFault => {
    const message = `XML syntax error: ${cause.replace(/\.$/, '')}`;
    return { index, message, hint, excerpt: excerptAt(text, index) };
  };
  const odd = oddCharacter(text[stop]);
  // The parser reads an entity up to the next semicolon, so it reports a bare & much later, often as another error.
  for (const { 0: found, index } of text.matchAll(BARE_AMPERSAND)) {
    if (index > stop) break;
    if (found === '&') return fault(index, 'unescaped &', 'write &amp; for a literal &');
  }
  if (odd !== undefined) return fault(stop, reason, `this is ${odd.description}`);
  if (reason === 'unexpected close tag.' && closed !== undefined)
    return fault(last, reason, `<${closed.name}> on line ${closed.at.line} is not closed`);
  return fault(last, reason);
}

/**
 * After a misplaced quote, a password can be in any value, and anywhere behind the error. The line is therefore shown
 * only up to the error, and without values, comments and text.
 */
function excerptAt(text: string, index: number): readonly string[] {
  let followsSecret = false;
  const masked = text.slice(0, index).replace(TOKEN, (token, name?: string) => {
    // What looks like an attribute after a password may be the rest of that password.
    if (name?.startsWith('<')) followsSecret = false;
    if (name === undefined || followsSecret) return mask(token);
    followsSecret = isSecretName(name);
    return name;
  });
  const start = Math.max(masked.lastIndexOf('\n'), masked.lastIndexOf('\r')) + 1;
  const line = oneLine(masked.slice(start)).trimStart();
  const before = line.length > LONGEST_EXCERPT ? `...${line.slice(-LONGEST_EXCERPT)}` : line;
  const culprit = /[<>/="'&]/.test(text.charAt(index)) ? text.charAt(index) : '*';
  const rest = /^[ \t]*[^\s]/.test(text.slice(index + 1)) ? ' ...' : '';
  return [`${before}${culprit}${rest}`, `${' '.repeat(before.length)}^`];
}

/** Keeps the line breaks and the enclosing quotes. */
function mask(token: string): string {
  const quote = /^["']/.exec(token)?.[0] ?? '';
  const end = token.length > 1 && token.endsWith(quote) ? quote : '';
  return quote + token.slice(quote.length, token.length - end.length).replace(/\S[^\r\n]*/g, MASK) + end;
}
