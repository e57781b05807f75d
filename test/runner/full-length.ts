/**
 * `npm run test:lab` runs the `.long` test files in full. `npm run test:integration` has only minutes, so
 * it runs a part of each, which is enough to detect a regression.
 */
export const thorough: boolean = process.env['PICKET_THOROUGH'] !== undefined;

/** Wraps `test` or `describe` so that only a thorough run defines the tests. Skipping them would fail CI. */
export function ifThorough<Define>(define: Define): Define | (() => void) {
  return thorough ? define : () => {};
}

/**
 * Returns all cases in a thorough run, and otherwise one in `step`. For a grid, choose a step that shares no factor with
 * its dimensions, so that the sample varies all parameters.
 */
export function sample<Case>(cases: readonly Case[], step: number, offset = 0): readonly Case[] {
  return cases.filter((_, index) => thorough || index % step === offset % step);
}
