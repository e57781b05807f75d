/** A name or size for a storage command is either rejected with a message, or safe to pass to LVM, DRBD and libvirt. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MIB, parseName, parseSize } from '#src/admin/storage/values.ts';
import { HostError } from '#src/base/ports.ts';
import { forAll } from './damaged.ts';

const texts = (...parts: string[]) =>
  fc.oneof(fc.string(), fc.string({ unit: fc.constantFrom(...parts), maxLength: 4 }));

function accepted<T>(parse: (text: string) => T, text: string): readonly T[] {
  try {
    return [parse(text)];
  } catch (error) {
    if (error instanceof HostError) return [];
    throw error;
  }
}

test('an accepted name is neither an option nor a path, and needs no quoting', async () => {
  await forAll(texts('web', 'A', '0', '-', '.', '_', '/', ' ', '\n', '"', ';', '$', '<', 'é'), (text) => {
    for (const name of accepted(parseName, text)) {
      expect(encodeURIComponent(name)).toBe(text);
      expect(name).toMatch(/^[a-z]/i);
    }
  });
});

test('reserved and overlong names are rejected, but similar ones are not', () => {
  const valid = ['web0', 'allowed', 'a.b-c_d', 'a'.repeat(48)];
  const invalid = ['', 'all', 'minor-1', 'snapshot1', 'pvmove', 'a_tmeta', 'a'.repeat(49)];
  expect([...valid, ...invalid].flatMap((text) => accepted(parseName, text))).toEqual(valid);
});

test('an accepted size is a whole number of MiB within the limit of DRBD', async () => {
  await forAll(texts('0', '1', '9999', '.3', '-', 'e9', ' ', 'M', 'g', 'TiB'), (text) => {
    for (const size of accepted(parseSize, text))
      expect(size % MIB === 0 && size > 0 && size <= 2 ** 50).toBe(true);
  });
});

test('units are binary in every spelling, and sizes are rounded up', async () => {
  const units = fc.constantFrom(['M', 1], ['mb', 1], ['G', 1024], [' GiB', 1024], ['t', 1024 ** 2]);
  await forAll(fc.tuple(fc.integer({ min: 1, max: 10_240 }), units), ([tenths, [unit, factor]]) => {
    expect(parseSize(`${tenths / 10}${unit}`)).toBe(Math.ceil((tenths * factor) / 10) * MIB);
  });
});

test.each(['', '20', '0G', '-1G', '1K', '1,5G', '1e3M', '1025T'])('the size "%s" is rejected', (text) => {
  expect(() => parseSize(text)).toThrow('Specify a size');
});
