/** The XML reader reports the first syntax error with its position, and withstands hostile files. */
import * as fc from 'fast-check';
import { SaxesParser } from 'saxes';
import { describe, expect, it } from 'vitest';
import { formatProblems } from '#src/config/reading/report.ts';
import { parseXml } from '#src/config/xml/parse.ts';
import { load, SAMPLE } from './sample.ts';

function messagesFor(text: string): readonly string[] {
  return formatProblems(parseXml(text, 'f').problems);
}

describe('positions', () => {
  it('are correct with entities, CR LF, tabs, wide characters and a byte order mark', () => {
    const text = '\uFEFF<a>\r\n <b x="&lt;&#228;&amp;" y = \'é\u{1F600}"\' z="q"/>\r<c/></a>';
    const root = parseXml(text, 'f').root;
    const [b, c] = root?.children ?? [];
    expect(root?.at).toEqual({ line: 1, column: 1 });
    expect(b?.at).toEqual({ line: 2, column: 2 });
    expect(b?.attributes.get('x')).toMatchObject({
      value: '<ä&',
      nameAt: { line: 2, column: 5 },
      at: { line: 2, column: 8 },
    });
    expect(b?.attributes.get('y')).toMatchObject({
      value: 'é\u{1F600}"',
      nameAt: { line: 2, column: 25 },
      at: { line: 2, column: 30 },
    });
    expect(b?.attributes.get('z')?.at).toEqual({ line: 2, column: 38 });
    expect(c?.at).toEqual({ line: 3, column: 1 });
  });

  it('come with the path of the element', () => {
    const root = parseXml('<cluster><rm><service name="web"><x ref="y"/></service></rm></cluster>', 'f').root;
    expect(root?.children[0]?.children[0]?.children[0]?.path).toBe('/cluster/rm/service[web]/x[y]');
  });
});

describe('a file in a legacy encoding', () => {
  const latin1 = '<a>\n<!-- B\u00FCro -->\n<b path="/b\u00FCro"/></a>';

  it('is rejected if a value would reach an agent altered, but not for comments', () => {
    expect(messagesFor(new TextDecoder().decode(Buffer.from(latin1, 'latin1')))).toEqual([
      'f:3:10: error: <b>: the value of path is not valid UTF-8 (convert the file with iconv -f WINDOWS-1252 -t UTF-8)',
    ]);
    expect(messagesFor(latin1)).toEqual([]);
  });
});

describe('malformed XML', () => {
  const cases: readonly { title: string; text: string; lines: readonly string[] }[] = [
    {
      title: 'only the first of two wrong end tags',
      text: '<a>\n  <b></bb>\n<c><d></c>\n</a>',
      lines: [
        'f:2:10: error: XML syntax error: unexpected close tag (<b> on line 2 is not closed)',
        '  | <b></bb>',
        '  |        ^',
      ],
    },
    {
      title: 'a file that is cut off',
      text: '<a>\n<b>\n',
      lines: ['f:2:3: error: XML syntax error: unclosed tag: b', '  | <b>', '  |   ^'],
    },
    {
      title: 'a value without quotes',
      text: '<a>\r\n\t<b name="web" p="secret" x=1 y="2"/></a>',
      lines: [
        'f:2:29: error: XML syntax error: unquoted attribute value',
        '  | <b name="web" p="***" x=* ...',
        '  |                         ^',
      ],
    },
    {
      title: 'a password with a quote',
      text: '<a passwd="SEC" RET=x"/>',
      lines: [
        'f:1:21: error: XML syntax error: unquoted attribute value',
        '  | <a passwd="***" ***=* ...',
        '  |                     ^',
      ],
    },
    {
      title: 'a bare &, but not in a comment',
      text: '<a><!-- & -->\n<b p="AT&T"/>\n</a>',
      lines: [
        'f:2:9: error: XML syntax error: unescaped & (write &amp; for a literal &)',
        '  | <b p="***& ...',
        '  |          ^',
      ],
    },
    {
      title: 'a curly quote',
      text: '<a p=“x”/>',
      lines: [
        'f:1:6: error: XML syntax error: unquoted attribute value (this is a curly quote (U+201C))',
        '  | <a p=* ...',
        '  |      ^',
      ],
    },
    {
      title: 'a value that spans lines',
      text: '<a p="x\ny=z" q/>',
      lines: [
        'f:2:7: error: XML syntax error: disallowed character in attribute name',
        '  | ***" ***/ ...',
        '  |         ^',
      ],
    },
    {
      title: 'text after the root',
      text: '<a/>\nx\n',
      lines: ['f:2:1: error: XML syntax error: text data outside of root node', '  | *', '  | ^'],
    },
    { title: 'an empty file', text: ' \n', lines: ['f:1:1: error: the file is empty'] },
    {
      title: 'an ha.cf',
      text: 'keepalive 1\n',
      lines: ['f:1:1: error: the file is not XML (it must begin with <cluster name="..." ...>)'],
    },
    {
      title: 'a file in UTF-16',
      text: '<\0a\0/\0>\0',
      lines: ['f:1:1: error: the file is not text (save it as UTF-8)'],
    },
  ];
  it.each(cases)('$title', ({ text, lines }) => {
    expect(messagesFor(text)).toEqual(lines);
    expect(load(text).config).toBeUndefined();
  });
});

describe('a hostile file', () => {
  it('expands no entities of its own and fetches nothing', () => {
    const text = '<!DOCTYPE a [<!ENTITY e SYSTEM "file:///etc/passwd">]>\n<a x="&e;"/>';
    expect(messagesFor(text)).toContainEqual(
      expect.stringContaining('f:2:7: error: XML syntax error: unescaped &'),
    );
    expect(parseXml(text, 'f').root).toBeUndefined();
  });

  it('is refused when it is too large or too deep, with one message', () => {
    expect(messagesFor(`<a x="${'y'.repeat(16 * 1024 * 1024)}"/>`)).toEqual([
      'f:1:1: error: the file is 16 MiB; the limit for cluster.xml is 7 MiB (shorten the comments, or move common resource attributes to <resource-defaults>)',
    ]);
    expect(messagesFor('<a>'.repeat(100_000))).toEqual([
      'f:1:193: error: elements are nested more than 64 levels deep (close each element before the next one starts: <x .../>)',
    ]);
  });

  it('of garbage gives a bounded number of messages', () => {
    expect(messagesFor(`<a>${'\u0001\n'.repeat(10_000)}</a>`).length).toBeLessThan(30);
  });

  it('cannot exploit names that are special in JavaScript', () => {
    expect(parseXml('<a __proto__="1" constructor="2"/>', 'f').root?.attributes.get('__proto__')?.value).toBe(
      '1',
    );
    expect(load('<__proto__/>').config).toBeUndefined();
    expect(
      load(SAMPLE.replace('</rm>', '<service name="e"><constructor name="x"/></service></rm>')).config,
    ).toBeUndefined();
  });
});

it('any mutated file is rejected exactly when an error is reported at a position inside it', async () => {
  const lines = SAMPLE.split('\n').length;
  const edit = fc.tuple(
    fc.nat(SAMPLE.length),
    fc.nat(6),
    fc.oneof(
      fc.string({ maxLength: 4 }),
      fc.constantFrom('<', '>', '"', '/>', '&', '</rm>', '=""', '-1', '\u0000'),
    ),
  );
  await fc.assert(
    fc.property(fc.array(edit, { minLength: 1, maxLength: 3 }), (edits) => {
      let text = SAMPLE;
      for (const [at, length, insert] of edits) text = text.slice(0, at) + insert + text.slice(at + length);
      const { config, problems } = load(text);
      expect(config === undefined).toBe(problems.some(({ severity }) => severity === 'error'));
      for (const { line, column, message } of problems) {
        expect(line).toBeGreaterThan(0);
        expect(line).toBeLessThanOrEqual(lines + 12);
        expect(column).toBeGreaterThan(0);
        expect(message).not.toMatch(/undefined|NaN|\[object/);
      }
    }),
    { numRuns: 300 },
  );
});

it('non-ASCII spaces around elements are treated as whitespace', () => {
  const { root, problems } = parseXml('\u00A0<a>\u00A0\n\u200B<b/>\u2003</a>\u00A0\n', 'f');
  expect(problems).toEqual([]);
  expect(root?.children.map(({ name }) => name)).toEqual(['b']);
});

it('a mistake is reported exactly when the parser rejects the file', async () => {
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
  await fc.assert(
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
