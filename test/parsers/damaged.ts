/**
 * Damaged texts for property tests of parsers. They are the same in every run. Set `PICKET_RUNS=1000000` to try
 * more of them, or `PICKET_SEED=2` to try different ones.
 */
import * as fc from 'fast-check';

const { PICKET_RUNS } = process.env;

/** For fc.assert. */
export const TRIED = { numRuns: Number(PICKET_RUNS ?? 1_000) };

/** Fragments that are special in some format, and numbers and names that are special in JavaScript. */
const PIECES = [
  ...[
    '<',
    '>',
    '</',
    '/>',
    '<!--',
    ']]>',
    '&',
    '&amp;',
    '"',
    "'",
    '{',
    '}',
    '[',
    ']',
    ',',
    ':',
    '=',
    '/',
    '%',
  ],
  ...['\0', '\n', '\r\n', '\t', '    ', '\u001B[31m', '\u202E', '\uFEFF', '\u{1F600}', '\uD800'],
  ...['null', 'true', '-1', '0', '1e999', '99999999999999999999', '__proto__', 'constructor', 'toString'],
];

type Slip = (text: string, at: number, length: number) => string;

const SLIPS: readonly Slip[] = [
  (text, at, length) => text.slice(0, at) + text.slice(at + length),
  (text, at, length) => text.slice(0, at + length) + text.slice(at),
  (text, at) => text.slice(0, at),
  ...PIECES.flatMap((piece): Slip[] => [
    (text, at) => text.slice(0, at) + piece + text.slice(at),
    (text, at) => text.slice(0, at) + piece + text.slice(at + piece.length),
  ]),
];

const slip = fc.record({
  by: fc.constantFrom(...SLIPS),
  at: fc.nat(),
  length: fc.integer({ min: 1, max: 40 }),
});

/** One of the samples with one to four mutations. */
export function damaged(...samples: readonly string[]): fc.Arbitrary<string> {
  return fc
    .tuple(fc.constantFrom(...samples), fc.array(slip, { minLength: 1, maxLength: 4 }))
    .map(([sample, slips]) =>
      slips.reduce((text, { by, at, length }) => by(text, at % (text.length + 1), length), sample),
    );
}

export function damagedBytes(sample: Uint8Array): fc.Arbitrary<Uint8Array> {
  return damaged(Buffer.from(sample).toString('latin1')).map((text) => Buffer.from(text, 'latin1'));
}

/** Calls `holds` with each generated value. */
export function forAll<T>(values: fc.Arbitrary<T>, holds: (value: T) => unknown): Promise<void> {
  return fc.assert(
    fc.property(values, async (value) => void (await holds(value))),
    TRIED,
  );
}
