/** Typical mistakes in hand-written XML. Each is reported with its position and cause, without revealing any value. */
import fc from 'fast-check';
import { SaxesParser } from 'saxes';
import { expect, it } from 'vitest';
import { formatProblems } from '#src/config/reading/report.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { SAMPLE } from './sample.ts';

interface Case {
  readonly title: string;
  /** `¦` marks the position of the mistake. */
  readonly text: string;
  readonly cause: string;
  /** The expected hint. */
  readonly out?: string;
  /** The rest of the file is still checked. */
  readonly goesOn?: true;
}

const CASES: readonly Case[] = [
  // Values
  {
    title: 'a plain &',
    text: '<a>\n <b p="x¦&hunter2"/>\n</a>',
    cause: 'unescaped & in the value of p',
    out: '&amp;',
    goesOn: true,
  },
  {
    title: 'a plain & with a ; later',
    text: '<a p="x¦&hunter2" q="r;"/>',
    cause: 'unescaped & in the value of p',
    out: '&amp;',
    goesOn: true,
  },
  {
    title: 'a plain & before a ;',
    text: '<a p="x¦&hunter2;"/>',
    cause: 'unescaped & in the value of p',
    out: '&amp;',
    goesOn: true,
  },
  {
    title: 'an HTML entity',
    text: '<a p="x¦&nbsp;y"/>',
    cause: 'unescaped & in the value of p',
    out: '&#number;',
    goesOn: true,
  },
  {
    title: 'an entity without its ;',
    text: '<a p="x¦&amp y"/>',
    cause: 'missing ; after &amp in the value of p',
    out: '&amp;',
    goesOn: true,
  },
  {
    title: 'a < in a value',
    text: '<a p="x ¦< hunter2"/>',
    cause: 'unescaped < in the value of p',
    out: '&lt;',
    goesOn: true,
  },
  {
    title: 'a " in a value',
    text: '<a p="x ¦"hunter2" y"/>',
    cause: 'the value of p contains a "',
    out: '&quot;',
  },
  // Quotes
  {
    title: 'no closing quote',
    text: '<a p=¦"hunter2>\n<b q="2"/>\n</a>',
    cause: 'the value of p has no closing quote',
    out: 'add " at its end',
  },
  {
    title: 'no closing quote before another value',
    text: '<a p=¦"hunter2 q="2"/>',
    cause: 'the value of p has no closing quote',
  },
  {
    title: 'no closing quote before a path',
    text: '<a p=¦"hunter2 q="/etc/x"/>',
    cause: 'the value of p has no closing quote',
  },
  {
    title: 'no closing quote up to the end',
    text: '<a>\n<b p=¦"hunter2/>\n</a>\n',
    cause: 'the value of p has no closing quote',
  },
  {
    title: 'no opening quote',
    text: '<a p=¦hunter2 x" q="2"/>',
    cause: 'the value of p has no opening quote',
    out: 'add " before it',
  },
  {
    title: 'no quotes',
    text: '<a p=¦hunter2 q="2"/>',
    cause: 'the value of p must be in quotes',
    out: 'name="value"',
    goesOn: true,
  },
  {
    title: 'no quotes at the end',
    text: '<a><b p=¦hunter2/></a>',
    cause: 'the value of p must be in quotes',
    out: 'name="value"',
    goesOn: true,
  },
  {
    title: 'a mismatched closing quote',
    text: '<a p=¦"hunter2\' q="2"/>',
    cause: 'the value of p has no closing quote',
  },
  {
    title: 'curly quotes',
    text: '<a p=¦“hunter2” q="2"/>',
    cause: 'the value of p starts with a curly quote (U+201C)',
    out: 'plain "',
    goesOn: true,
  },
  {
    title: 'a curly quote at the end',
    text: '<a p="hunter2¦” q="2"/>',
    cause: 'the value of p ends with a curly quote (U+201D)',
    out: 'plain "',
    goesOn: true,
  },
  {
    title: 'an extra quote',
    text: '<a p="hunter2"¦"/>',
    cause: 'extra quote after the value of p',
    goesOn: true,
  },
  // Between values
  {
    title: 'no value',
    text: '<a ¦p q="2"/>',
    cause: 'an attribute of <a> has no value',
    out: 'name="value"',
    goesOn: true,
  },
  {
    title: 'no =',
    text: '<a p ¦"hunter2"/>',
    cause: 'missing = before this quote in <a>',
    out: 'name="value"',
    goesOn: true,
  },
  {
    title: 'no space',
    text: '<a p="1"¦q="2"/>',
    cause: 'missing space between two attributes',
    goesOn: true,
  },
  { title: 'a comma', text: '<a p="1"¦, q="2"/>', cause: 'unexpected "," between attributes', goesOn: true },
  {
    title: 'an attribute twice',
    text: '<a p="1" ¦p="2"/>',
    cause: '<a>: duplicate attribute "p"',
    goesOn: true,
  },
  {
    title: 'a non-breaking space',
    text: '<a p="1"¦\u00A0q="2"/>',
    cause: 'a tag contains a non-breaking space (U+00A0)',
    out: 'plain space',
    goesOn: true,
  },
  {
    title: 'a zero-width space',
    text: '<a p="1" ¦\u200Bq="2"/>',
    cause: 'a zero-width space (U+200B)',
    goesOn: true,
  },
  {
    title: 'a non-breaking space after the name',
    text: '<a¦\u00A0q="2"/>',
    cause: 'a non-breaking space (U+00A0)',
    goesOn: true,
  },
  {
    title: 'a long dash in a name',
    text: '<a fail¦\u2013over="1"/>',
    cause: 'an attribute name contains a long dash (U+2013)',
    out: 'replace it with -',
    goesOn: true,
  },
  // Tags
  {
    title: 'no > before the next tag',
    text: '<a>\n¦<b p="2"\n<c/></a>',
    cause: '<b> is not terminated before the next tag on line 3',
    out: '>',
  },
  { title: 'no > up to the end', text: '<a>\n¦<b p="2"\n', cause: 'unterminated <b> tag', out: '>' },
  { title: 'no > of an end tag', text: '<a>\n<b>¦</b\n</a>', cause: 'missing > after </b', out: '</b>' },
  {
    title: 'no < of a start tag',
    text: '<a>\n <c/>\n ¦b p="2"><c/></b>\n</a>',
    cause: 'missing < before b',
    out: '<b',
    goesOn: true,
  },
  {
    title: 'no < of an end tag',
    text: '<a>\n <b><c/>\n ¦/b>\n</a>',
    cause: 'missing < before /b',
    out: '</b',
    goesOn: true,
  },
  {
    title: 'no / in an empty tag',
    text: '<a>\n¦<b p="2">\n<c/>\n</a>',
    cause: '<b> is not closed before </a> on line 4',
    out: '<b .../>',
  },
  { title: 'a space after <', text: '<a>¦< b p="1"/></a>', cause: 'unexpected space after <', goesOn: true },
  {
    title: 'a space after </',
    text: '<a>¦</ a>',
    cause: 'unexpected space between </ and a',
    out: '</a>',
    goesOn: true,
  },
  {
    title: 'a > that is missing after /',
    text: '<a><b p="1"¦/\n<c/></a>',
    cause: 'missing > after /',
    out: '/>',
  },
  {
    title: 'a space between / and >',
    text: '<a><b ¦/ ></a>',
    cause: 'unexpected space between / and >',
    out: '/>',
    goesOn: true,
  },
  {
    title: 'a start tag instead of an end tag',
    text: '<a>\n<b>\n<c/>\n¦<b>\n</a>',
    cause: '<b> is opened again, but the <b> on line 2 is not closed',
    out: '</b>',
  },
  {
    title: 'a start tag instead of the last end tag',
    text: '<a>\n<c/>\n¦<a>\n',
    cause: '<a> is opened again, but the <a> on line 1 is not closed',
    out: '</a>',
  },
  {
    title: 'a misspelled end tag that resembles the child elements',
    text: '<a><itemset><itemse/>\n¦</itemse><b/></a>',
    cause: '</itemse> does not match <itemset> on line 1',
    out: '</itemset>',
  },
  {
    title: 'a tag closed by another name',
    text: '<a>\n<b>¦</bb>\n</a>',
    cause: '</bb> does not match <b> on line 2',
    out: '</b>',
  },
  {
    title: 'a tag closed in a different letter case',
    text: '<a>¦</A>',
    cause: '</A> does not match <a> on line 1',
    out: '</a>',
  },
  {
    title: 'a tag closed twice',
    text: '<a>\n¦<b/>\n<c/></b></a>',
    cause: '<b .../> is self-closing, but </b> on line 3 closes it again',
    out: 'remove the /',
  },
  {
    title: 'an extra end tag',
    text: '<a><b/>¦</c></a>',
    cause: '</c> has no matching start tag',
    out: 'remove',
  },
  {
    title: 'an end tag after the end',
    text: '<a/>¦</b>',
    cause: '</b> has no matching start tag',
    out: 'remove',
  },
  {
    title: 'a stray <',
    text: '<a>x ¦< 5</a>',
    cause: 'unexpected < that does not start a tag',
    out: '&lt;',
    goesOn: true,
  },
  // Unterminated constructs and forbidden content
  {
    title: 'an unterminated comment',
    text: '<a>\n¦<!-- hunter2\n<b/>\n</a>',
    cause: 'unterminated comment',
    out: '-->',
  },
  {
    title: 'an unterminated comment before another one',
    text: '<a>\n¦<!-- x ->\n<b/>\n<!-- y -->\n</a>',
    cause: 'unterminated comment',
    out: 'line 2',
  },
  {
    title: 'a comment in a comment',
    text: '<a>\n<!-- x\n¦<!-- y -->\n<b/> -->\n</a>',
    cause: 'nested comment inside the comment that starts on line 2',
    goesOn: true,
  },
  {
    title: 'dashes in a comment',
    text: '<a><!-- x ¦-- y --></a>',
    cause: 'a comment contains "--"',
    goesOn: true,
  },
  {
    title: 'a comment with a long dash',
    text: '<a>¦<!\u2014 x \u2014></a>',
    cause: 'malformed start of a comment',
    out: '<!--',
  },
  {
    title: 'unterminated CDATA',
    text: '<a>\n¦<![CDATA[ x\n</a>',
    cause: 'unterminated <![CDATA[',
    out: ']]>',
  },
  { title: 'an end of CDATA alone', text: '<a>x ¦]]></a>', cause: 'unexpected ]]>', goesOn: true },
  {
    title: 'an unterminated processing instruction',
    text: '¦<?xml version="1.0">\n<a/>',
    cause: 'unterminated <?xml',
    out: '?>',
  },
  { title: 'an unterminated DOCTYPE', text: '¦<!DOCTYPE a [\n<a/>', cause: 'unterminated <!DOCTYPE' },
  {
    title: 'an XML declaration after a line break',
    text: '\n¦<?xml version="1.0"?>\n<a/>',
    cause: '<?xml ...?> must be at the very start of the file',
    goesOn: true,
  },
  {
    title: 'an XML declaration with an error',
    text: '¦<?xml version=1.0?>\n<a/>',
    cause: 'malformed <?xml ...?> declaration',
    out: '<?xml version="1.0"',
    goesOn: true,
  },
  {
    title: 'two XML declarations',
    text: '<?xml version="1.0"?>\n¦<?xml version="1.0"?>\n<a/>',
    cause: '<?xml ...?> must be at the very start of the file',
    out: 'remove this one',
    goesOn: true,
  },
  {
    title: 'an unresolved merge conflict',
    text: '<a>\n¦<<<<<<< HEAD\n<b/>\n=======\n<c/>\n>>>>>>> x\n</a>',
    cause: 'unresolved merge conflict',
    out: 'keep one side of the conflict',
  },
  {
    title: 'a backslash instead of a /',
    text: '<a>\n<¦\\a>',
    cause: 'unexpected \\ after <',
    out: '</name>',
    goesOn: true,
  },
  {
    title: 'backslash-escaped quotes',
    text: '<a p=¦\\"1\\"/>',
    cause: 'unexpected \\ before the quote of p',
    out: 'remove',
  },
  {
    title: 'a : instead of =',
    text: '<a p¦: "1"/>',
    cause: 'expected = instead of :',
    out: 'name="value"',
    goesOn: true,
  },
  // The start and end of the file
  {
    title: 'two roots',
    text: '<a>\n</a>\n¦<b/>',
    cause: 'unexpected element after the end of <a>',
    out: 'one <cluster>',
  },
  {
    title: 'a self-closing root',
    text: '¦<a p="1"/>\n<b/>\n</a>',
    cause: '<a .../> is self-closing, but more elements follow on line 2',
    out: 'remove the /',
  },
  {
    title: 'text after the end',
    text: '<a>\n</a>\n ¦hunter2',
    cause: 'unexpected text after the end of <a>',
    out: 'remove',
  },
  {
    title: 'text before the beginning',
    text: ' ¦cluster.conf:\n<cluster>\n</cluster>\n',
    cause: 'unexpected text before the root element',
    out: 'remove',
  },
  {
    title: 'a truncated file',
    text: '<a>\n<b>\n¦',
    cause: 'the file ends inside <b>, which starts on line 2',
    out: '</b></a>',
  },
];

it.each(CASES)('$title', ({ text: marked, cause, out = '', goesOn }) => {
  const index = marked.indexOf('¦');
  const text = marked.replace('¦', '');
  const before = marked.slice(0, index).split('\n');
  const { root, problems } = parseXml(text, 'f');
  const errors = problems.filter(({ severity }) => severity === 'error');
  expect(errors).toHaveLength(1);
  expect(errors[0]).toMatchObject({
    line: before.length,
    column: (before.at(-1) ?? '').length + 1,
    message: expect.stringContaining(cause),
    hint: out === '' ? errors[0]?.hint : expect.stringContaining(out),
  });
  expect(JSON.stringify(problems)).not.toContain('hunter2');
  expect(root !== undefined).toBe(goesOn === true);
});

it('non-ASCII spaces around elements are treated as whitespace', () => {
  const { root, problems } = parseXml('\u00A0<a>\u00A0\n\u200B<b/>\u2003</a>\u00A0\n', 'f');
  expect(problems).toEqual([]);
  expect(root?.children.map(({ name }) => name)).toEqual(['b']);
});

it('all mistakes are reported together, and each value is read as intended', () => {
  const text = '<a>\n<b p="1 & 2"/>\n<c q=“3 < 4”/>\n<d r="5" r="6"/>\n</a>';
  const { root, problems } = parseXml(text, 'f');
  expect(problems.map(({ line }) => line)).toEqual([2, 3, 3, 4]);
  expect(root?.children.map(({ attributes }) => [...attributes.values()][0]?.value)).toEqual([
    '1 & 2',
    '3 < 4',
    '5',
  ]);
  expect(problems.map(({ path }) => path)).toEqual(['/a/b', '/a/c', '/a/c', '/a/d']);
});

it('a mistake is reported exactly when the parser rejects the file', () => {
  const parts = [
    '<',
    '>',
    '"',
    "'",
    '/',
    '&',
    '=',
    ' ',
    '-',
    '!',
    '?',
    '<!--',
    '-->',
    ']]>',
    '</',
    '/>',
    '\n',
    ';',
    'x',
    '\u201C',
  ];
  const edit = fc.tuple(fc.nat(SAMPLE.length), fc.nat(2), fc.constantFrom(...parts));
  fc.assert(
    fc.property(fc.array(edit, { minLength: 1, maxLength: 3 }), (edits) => {
      let text = SAMPLE;
      for (const [at, length, part] of edits) text = text.slice(0, at) + part + text.slice(at + length);
      let refused = false;
      const parser = new SaxesParser();
      parser.on('error', () => (refused = true));
      parser.write(text).close();
      expect(parseXml(text, 'f').problems.some(({ severity }) => severity === 'error')).toBe(refused);
    }),
    { numRuns: 500 },
  );
});

it('a value is never shown, regardless of what is missing around it', () => {
  const element = '<b login="admin" passwd="hunter2&hunter2" lanplus="1"/>';
  for (let at = 0; at < element.length; at += 1)
    for (const part of ['', '"', "'", '<', '>', '/', '=', ' ', ',', '\u201C']) {
      const text = `<a>${element.slice(0, at)}${part}${element.slice(part === '' ? at + 1 : at)}<c d="e"/></a>`;
      expect(JSON.stringify(parseXml(text, 'f').problems), text).not.toContain('unter');
    }
});

it.each<readonly [value: string, expected: string | undefined]>([
  [
    'pier1\u200B',
    'f:2:12: warning: <b>: the value of p contains a zero-width space (U+200B) (if it was pasted by mistake, replace it with a plain space, or remove it)',
  ],
  [
    'a \u2013o x',
    'f:2:9: warning: <b>: the value of p contains a long dash (U+2013) (if it was pasted by mistake, replace it with -)',
  ],
  [
    'a \u201Cb\u201D',
    'f:2:9: warning: <b>: the value of p contains a curly quote (U+201C) (if it was pasted by mistake, replace it with ")',
  ],
  ['&#160;', undefined],
  ['B\u00FCro `date`', undefined],
])('a character that was pasted into a value gets a warning: %j', (value, expected) => {
  const { problems } = parseXml(`<a>\n<b p="${value}"/></a>`, 'f');
  expect(formatProblems(problems)).toEqual(expected === undefined ? [] : [expected]);
  expect(parseXml(`<a passwd="${value}"/>`, 'f').problems).toEqual([]);
});
