/** The XML reader finds every mistake with its position, and withstands hostile files. */
import fc from 'fast-check';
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
      title: 'two wrong end tags are two errors',
      text: '<a>\n<b></bb>\n<c><d></c>\n</a>',
      lines: [
        'f:2:4: error: </bb> does not match <b> on line 2 (write </b>)',
        'f:3:4: error: <d> is not closed before </c> on line 3 (write <d .../>, or add </d> after its content)',
      ],
    },
    {
      title: 'a file cut off between elements',
      text: '<a>\n<b>\n',
      lines: ['f:3:1: error: the file ends inside <b>, which starts on line 2 (expected </b></a>)'],
    },
    {
      title: 'a file cut off inside a tag',
      text: '<a>\n<b x="1',
      lines: [
        'f:2:6: error: the value of x has no closing quote (add " at its end, and check whether the file is truncated)',
      ],
    },
    {
      title: 'no quotes, no value, a value twice, a bare &',
      text: '<a x=1 y>\n<b z="1" z="2"/><c w="AT&T; "/></a>',
      lines: [
        'f:1:6: error: the value of x must be in quotes (write name="value")',
        'f:1:8: error: an attribute of <a> has no value (write it as name="value"; check for a missing or extra quote before this point)',
        'f:2:10: error: <b>: duplicate attribute "z" (keep one of them)',
        'f:2:25: error: unescaped & in the value of w (write &amp; for a literal &; XML supports only &amp; &lt; &gt; &quot; &apos; and &#number;)',
      ],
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

  it('is still checked for content if the elements can be distinguished', () => {
    const lines = formatProblems(
      load(SAMPLE.replace('votes="1">', 'votes=1>').replace('"relocate"', '"move"')).problems,
    );
    expect(lines.some((line) => line.includes('must be in quotes'))).toBe(true);
    expect(lines.some((line) => line.includes('recovery must be'))).toBe(true);
  });
});

describe('a hostile file', () => {
  it('expands no entities of its own and fetches nothing', () => {
    const text = '<!DOCTYPE a [<!ENTITY e SYSTEM "file:///etc/passwd">]>\n<a x="&e;"/>';
    expect(messagesFor(text)).toContainEqual(
      expect.stringContaining('f:2:7: error: unescaped & in the value'),
    );
    expect(parseXml(text, 'f').root?.attributes.get('x')?.value).toBe('&e;');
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

it('any mutated file is rejected exactly when an error is reported at a position inside it', () => {
  const lines = SAMPLE.split('\n').length;
  const edit = fc.tuple(
    fc.nat(SAMPLE.length),
    fc.nat(6),
    fc.oneof(
      fc.string({ maxLength: 4 }),
      fc.constantFrom('<', '>', '"', '/>', '&', '</rm>', '=""', '-1', '\u0000'),
    ),
  );
  fc.assert(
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
