/** The first remedy for a failed fence device depends on whether its host is known to have power. */
import { expect, test } from 'vitest';
import { condition } from '#src/conditions/full-catalog.ts';

const FACTS = { node: 'n2', device: 'bmc', cause: 'timed out', from: 'n1', configFile: undefined };

test.each([
  [{ canTest: false }, /^if n2 has lost all power/],
  [{ canTest: false, distrusted: true }, /^if the settings/],
  [{ canTest: false, hasView: false, isSilent: true }, /^if n2 has lost all power/],
  [{ canTest: false, hasView: false, isSilent: false }, /^if the settings/],
  [{ canTest: true }, /^repair the device/],
])('%j', (facts, remedy) => {
  const { ends } = condition('fence.device-failed', { ...FACTS, hasView: true, ...facts });
  expect(ends?.[0]?.text).toMatch(remedy);
});
