/** The slips that people make in XML by hand: each is told where it is, with its cause, and without a piece of any value. */
import fc from 'fast-check';
import { SaxesParser } from 'saxes';
import { expect, it } from 'vitest';
import { formatProblems } from '#src/config/report.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { SAMPLE } from './sample.ts';

interface Case {
  readonly title: string;
  /** `¦` is where the slip is. */
  readonly text: string;
  readonly cause: string;
  /** What to write. */
  readonly out?: string;
  /** The rest of the file is checked all the same. */
  readonly goesOn?: true;
}

const CASES: readonly Case[] = [
  // Values
  {
    title: 'a plain &',
    text: '<a>\n <b p="x¦&hunter2"/>\n</a>',
    cause: 'plain & stands in the value of p',
    out: '&amp;',
    goesOn: true,
  },
  {
    title: 'a plain & with a ; later',
    text: '<a p="x¦&hunter2" q="r;"/>',
    cause: 'plain & stands in the value of p',
    out: '&amp;',
    goesOn: true,
  },
  {
    title: 'a plain & before a ;',
    text: '<a p="x¦&hunter2;"/>',
    cause: 'plain & stands in the value of p',
    out: '&amp;',
    goesOn: true,
  },
  {
    title: 'an entity of HTML',
    text: '<a p="x¦&nbsp;y"/>',
    cause: 'plain & stands in the value of p',
    out: '&#number;',
    goesOn: true,
  },
  {
    title: 'an entity without its ;',
    text: '<a p="x¦&amp y"/>',
    cause: '&amp in the value of p has no ;',
    out: '&amp;',
    goesOn: true,
  },
  {
    title: 'a < in a value',
    text: '<a p="x ¦< hunter2"/>',
    cause: 'a < stands in the value of p',
    out: '&lt;',
    goesOn: true,
  },
  {
    title: 'a " in a value',
    text: '<a p="x ¦"hunter2" y"/>',
    cause: 'the value of p has a " inside',
    out: '&quot;',
  },
  // Quotes
  {
    title: 'no closing quote',
    text: '<a p=¦"hunter2>\n<b q="2"/>\n</a>',
    cause: 'the value of p has no closing quote',
    out: 'write "',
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
    out: 'write "',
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
    title: 'another quote at the end',
    text: '<a p=¦"hunter2\' q="2"/>',
    cause: 'the value of p has no closing quote',
  },
  {
    title: 'curly quotes',
    text: '<a p=¦“hunter2” q="2"/>',
    cause: 'a curly quote (U+201C) begins the value of p',
    out: 'plain "',
    goesOn: true,
  },
  {
    title: 'a curly quote at the end',
    text: '<a p="hunter2¦” q="2"/>',
    cause: 'a curly quote (U+201D) ends the value of p',
    out: 'plain "',
    goesOn: true,
  },
  {
    title: 'a quote too many',
    text: '<a p="hunter2"¦"/>',
    cause: 'a quote too many stands after the value of p',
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
  { title: 'no =', text: '<a p ¦"hunter2"/>', cause: 'a = is missing', out: 'name="value"', goesOn: true },
  {
    title: 'no space',
    text: '<a p="1"¦q="2"/>',
    cause: 'a space is missing between two attributes',
    goesOn: true,
  },
  { title: 'a comma', text: '<a p="1"¦, q="2"/>', cause: 'a "," stands between attributes', goesOn: true },
  {
    title: 'an attribute twice',
    text: '<a p="1" ¦p="2"/>',
    cause: 'attribute "p" is given twice',
    goesOn: true,
  },
  {
    title: 'a non-breaking space',
    text: '<a p="1"¦\u00A0q="2"/>',
    cause: 'a non-breaking space (U+00A0) stands inside of a tag',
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
    cause: 'a long dash (U+2013) stands in the name',
    out: 'write -',
    goesOn: true,
  },
  // Tags
  {
    title: 'no > before the next tag',
    text: '<a>\n¦<b p="2"\n<c/></a>',
    cause: '<b> is not ended before the next tag begins in line 3',
    out: '>',
  },
  { title: 'no > up to the end', text: '<a>\n¦<b p="2"\n', cause: '<b> never ends', out: '>' },
  { title: 'no > of an end tag', text: '<a>\n<b>¦</b\n</a>', cause: '</b has no >', out: '</b>' },
  {
    title: 'no < of a start tag',
    text: '<a>\n <c/>\n ¦b p="2"><c/></b>\n</a>',
    cause: 'a < is missing before b',
    out: '<b',
    goesOn: true,
  },
  {
    title: 'no < of an end tag',
    text: '<a>\n <b><c/>\n ¦/b>\n</a>',
    cause: 'a < is missing before /b',
    out: '</b',
    goesOn: true,
  },
  {
    title: 'no / of a tag that holds nothing',
    text: '<a>\n¦<b p="2">\n<c/>\n</a>',
    cause: '<b> is not ended before </a> in line 4',
    out: '<b .../>',
  },
  { title: 'a space after <', text: '<a>¦< b p="1"/></a>', cause: 'a space stands after <', goesOn: true },
  {
    title: 'a space after </',
    text: '<a>¦</ a>',
    cause: 'a space stands between </ and a',
    out: '</a>',
    goesOn: true,
  },
  {
    title: 'a > that is missing after /',
    text: '<a><b p="1"¦/\n<c/></a>',
    cause: 'a > is missing after this /',
    out: '/>',
  },
  {
    title: 'a space between / and >',
    text: '<a><b ¦/ ></a>',
    cause: 'a space stands between / and >',
    out: '/>',
    goesOn: true,
  },
  {
    title: 'a start tag for an end tag',
    text: '<a>\n<b>\n<c/>\n¦<b>\n</a>',
    cause: '<b> begins inside of the one from line 2',
    out: '</b>',
  },
  {
    title: 'a start tag for the last end tag',
    text: '<a>\n<c/>\n¦<a>\n',
    cause: '<a> begins inside of the one from line 1',
    out: '</a>',
  },
  {
    title: 'a misspelt end tag like those within',
    text: '<a><itemset><itemse/>\n¦</itemse><b/></a>',
    cause: '</itemse> does not end <itemset> of line 1',
    out: '</itemset>',
  },
  {
    title: 'a tag closed by another name',
    text: '<a>\n<b>¦</bb>\n</a>',
    cause: '</bb> does not end <b> of line 2',
    out: '</b>',
  },
  {
    title: 'a tag closed in other letters',
    text: '<a>¦</A>',
    cause: '</A> does not end <a> of line 1',
    out: '</a>',
  },
  {
    title: 'a tag ended twice',
    text: '<a>\n¦<b/>\n<c/></b></a>',
    cause: '<b .../> has ended itself, and </b> in line 3 ends it again',
    out: 'remove the /',
  },
  { title: 'an end tag too many', text: '<a><b/>¦</c></a>', cause: '</c> ends nothing', out: 'remove' },
  { title: 'an end tag after the end', text: '<a/>¦</b>', cause: '</b> ends nothing', out: 'remove' },
  {
    title: 'a < of its own',
    text: '<a>x ¦< 5</a>',
    cause: 'a < stands where no tag begins',
    out: '&lt;',
    goesOn: true,
  },
  // What never ends, and what holds what it must not
  {
    title: 'a comment without end',
    text: '<a>\n¦<!-- hunter2\n<b/>\n</a>',
    cause: 'this comment has no end',
    out: '-->',
  },
  {
    title: 'a comment without end before another one',
    text: '<a>\n¦<!-- x ->\n<b/>\n<!-- y -->\n</a>',
    cause: 'this comment has no end',
    out: 'line 2',
  },
  {
    title: 'a comment in a comment',
    text: '<a>\n<!-- x\n¦<!-- y -->\n<b/> -->\n</a>',
    cause: 'a comment begins inside of the one from line 2',
    goesOn: true,
  },
  {
    title: 'dashes in a comment',
    text: '<a><!-- x ¦-- y --></a>',
    cause: 'a comment holds "--"',
    goesOn: true,
  },
  {
    title: 'a comment with a long dash',
    text: '<a>¦<!\u2014 x \u2014></a>',
    cause: 'this is no beginning of a comment',
    out: '<!--',
  },
  {
    title: 'CDATA without end',
    text: '<a>\n¦<![CDATA[ x\n</a>',
    cause: 'a <![CDATA[ never ends',
    out: ']]>',
  },
  { title: 'an end of CDATA alone', text: '<a>x ¦]]></a>', cause: 'a ]]> ends nothing', goesOn: true },
  {
    title: 'a processing instruction without end',
    text: '¦<?xml version="1.0">\n<a/>',
    cause: '<?xml never ends',
    out: '?>',
  },
  { title: 'a DOCTYPE without end', text: '¦<!DOCTYPE a [\n<a/>', cause: '<!DOCTYPE never ends' },
  {
    title: 'an XML declaration after a line end',
    text: '\n¦<?xml version="1.0"?>\n<a/>',
    cause: '<?xml ...?> must be the very first thing',
    goesOn: true,
  },
  {
    title: 'an XML declaration with an error',
    text: '¦<?xml version=1.0?>\n<a/>',
    cause: '<?xml ...?> is not written as it must be',
    out: '<?xml version="1.0"',
    goesOn: true,
  },
  {
    title: 'two XML declarations',
    text: '<?xml version="1.0"?>\n¦<?xml version="1.0"?>\n<a/>',
    cause: 'must be the very first thing',
    out: 'remove this one',
    goesOn: true,
  },
  {
    title: 'the conflict of a merge',
    text: '<a>\n¦<<<<<<< HEAD\n<b/>\n=======\n<c/>\n>>>>>>> x\n</a>',
    cause: 'the conflict of a merge',
    out: 'one of its two sides',
  },
  { title: 'a \\ for a /', text: '<a>\n<¦\\a>', cause: 'a \\ stands after <', out: '</name>', goesOn: true },
  {
    title: 'quotes as in a program',
    text: '<a p=¦\\"1\\"/>',
    cause: 'a \\ stands before the quote of p',
    out: 'remove',
  },
  {
    title: 'a : for a =',
    text: '<a p¦: "1"/>',
    cause: 'a : stands where = should',
    out: 'name="value"',
    goesOn: true,
  },
  // The ends of the file
  {
    title: 'two roots',
    text: '<a>\n</a>\n¦<b/>',
    cause: 'a second element begins after the end of <a>',
    out: 'one <cluster>',
  },
  {
    title: 'a root that ends itself',
    text: '¦<a p="1"/>\n<b/>\n</a>',
    cause: '<a .../> has ended itself, and more follows in line 2',
    out: 'remove the /',
  },
  {
    title: 'text after the end',
    text: '<a>\n</a>\n ¦hunter2',
    cause: 'text follows the end of <a>',
    out: 'remove',
  },
  {
    title: 'text before the beginning',
    text: ' ¦cluster.conf:\n<cluster>\n</cluster>\n',
    cause: 'text stands before the first element',
    out: 'remove',
  },
  {
    title: 'a file cut off',
    text: '<a>\n<b>\n¦',
    cause: 'the file ends inside <b> of line 2',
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

it('blanks of web pages around elements are blanks', () => {
  const { root, problems } = parseXml('\u00A0<a>\u00A0\n\u200B<b/>\u2003</a>\u00A0\n', 'f');
  expect(problems).toEqual([]);
  expect(root?.children.map(({ name }) => name)).toEqual(['b']);
});

it('all slips of a file are told at once, and each value is read as it was meant', () => {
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

it('what the parser refuses is always told, and nothing else', () => {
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

it('a value is shown nowhere, whatever is missing around it', () => {
  const element = '<b login="admin" passwd="hunter2&hunter2" lanplus="1"/>';
  for (let at = 0; at < element.length; at += 1)
    for (const part of ['', '"', "'", '<', '>', '/', '=', ' ', ',', '\u201C']) {
      const text = `<a>${element.slice(0, at)}${part}${element.slice(part === '' ? at + 1 : at)}<c d="e"/></a>`;
      expect(JSON.stringify(parseXml(text, 'f').problems), text).not.toContain('unter');
    }
});

it.each<readonly [value: string, said: string | undefined]>([
  [
    'pier1\u200B',
    'f:2:12: warning: <b>: a zero-width space (U+200B) stands in the value of p (was it pasted? What you type is a plain space, or nothing)',
  ],
  [
    'a \u2013o x',
    'f:2:9: warning: <b>: a long dash (U+2013) stands in the value of p (was it pasted? What you type is -)',
  ],
  [
    'a \u201Cb\u201D',
    'f:2:9: warning: <b>: a curly quote (U+201C) stands in the value of p (was it pasted? What you type is ")',
  ],
  ['&#160;', undefined],
  ['B\u00FCro `date`', undefined],
])('a character that was pasted into a value gets a warning: %j', (value, said) => {
  const { problems } = parseXml(`<a>\n<b p="${value}"/></a>`, 'f');
  expect(formatProblems(problems)).toEqual(said === undefined ? [] : [said]);
  expect(parseXml(`<a passwd="${value}"/>`, 'f').problems).toEqual([]);
});
