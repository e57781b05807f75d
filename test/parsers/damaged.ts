/**
 * Texts with slips, for properties of whatever reads what others wrote. The same ones each time; `PICKET_RUNS=1000000` tries
 * more of them, `PICKET_SEED=2` others.
 */
import fc from 'fast-check';

const { PICKET_RUNS } = process.env;

/** For fc.assert. */
export const TRIED = { numRuns: Number(PICKET_RUNS ?? 1_000) };

/** What has a meaning somewhere, and numbers and names that have one for JavaScript. */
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

/** One of the samples with one to four slips. */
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

/** Calls it with all of them. */
export function forAll<T>(values: fc.Arbitrary<T>, holds: (value: T) => unknown): void {
  fc.assert(
    fc.property(values, (value) => void holds(value)),
    TRIED,
  );
}

export async function forAllAsync<T>(
  values: fc.Arbitrary<T>,
  holds: (value: T) => Promise<unknown>,
): Promise<void> {
  await fc.assert(
    fc.asyncProperty(values, async (value) => void (await holds(value))),
    TRIED,
  );
}
