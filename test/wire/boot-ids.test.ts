/** Boot IDs survive encoding and decoding, however many there are. */
import { expect, test } from 'vitest';
import { bootBytes, bootText } from '#src/wire/epochs.ts';

/** Many of these IDs share a prefix. */
function bootId(number: number): string {
  return `0a0b0c${(number % 3).toString(16).padStart(2, '0')}${number.toString(16).padStart(24, '0')}`;
}

const MANY = Array.from({ length: 1_000 }, (_, number) => bootId(number));

test('boot IDs round-trip, even if there are far more than a cluster has', () => {
  for (const id of [...MANY, ...MANY]) expect(bootText(bootBytes(id))).toBe(id);
});

test('boot IDs are encoded as 16 bytes, and are unaffected when the receive buffer is reused', () => {
  const bytes = Uint8Array.from(bootBytes(bootId(7)));
  expect(bytes.length).toBe(16);
  expect(bootText(bytes)).toBe(bootId(7));
  bytes.fill(1);
  expect(bootText(bytes)).toBe('01'.repeat(16));
  expect(bootText(bootBytes(bootId(7)))).toBe(bootId(7));
});
