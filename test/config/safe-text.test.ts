/** Control characters in agent output and names never affect the reader's terminal. */
import { expect, test } from 'vitest';
import { escapeControls, oneLine } from '#src/base/safe-text.ts';

test.each([
  ['a cleared screen', 'a\u001b[2Jb', 'a\\u001b[2Jb'],
  ['a window title', '\u001b]0;x\u0007', '\\u001b]0;x\\u0007'],
  ['hidden text', '\u001b[8mx', '\\u001b[8mx'],
  ['a line that is written over', 'bad\rgood', 'bad\\u000dgood'],
  ['8-bit controls', 'a\u009b2Jb\u007f', 'a\\u009b2Jb\\u007f'],
  ['a turned direction', 'a\u202egpj.exe\u2066b\u200f', 'a\\u202egpj.exe\\u2066b\\u200f'],
  ['colours, lines and tabs', '\u001b[31ma\u001b[39m\r\n\tb\n', '\u001b[31ma\u001b[39m\r\n\tb\n'],
  ['letters of any language', 'Größe 機 שלום é 👩‍🚒', 'Größe 機 שלום é 👩‍🚒'],
])('%s', (_, text, shown) => {
  expect(escapeControls(text)).toBe(shown);
});

test('JSON keeps its meaning', () => {
  const value = { message: 'a\u202eb\u009bc\u0000\n"' };
  const text = escapeControls(JSON.stringify(value));
  expect(text).toMatch(/^[\u0020-\u007e]+$/);
  expect(JSON.parse(text)).toEqual(value);
});

test('single-line output replaces each run of control characters with a space', () => {
  expect(oneLine('a\r\n\u001bb\u202ec')).toBe('a b c');
});
