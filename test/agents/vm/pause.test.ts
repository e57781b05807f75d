/** A failed pause makes the coordinator pause the other copy of the guest, so the result must be accurate. */
import { expect, it } from 'vitest';
import { LATE, scriptLibvirt } from './scripted-libvirt.ts';

it.each([
  ['paused (user)', true],
  ['running (booted)', false],
  // libvirt resumes this guest automatically when the job ends.
  ['paused (saving)', false],
  ['paused (unknown)', false],
  ['paused (from snapshot)', false],
])('after a suspend that timed out, a guest that is %s is reported as paused: %s', async (state, ok) => {
  const { agent, operation, during } = scriptLibvirt(
    { suspend: [LATE], domstate: [state] },
    {},
    { timeout: 15_000 },
  );
  const pausing = agent.migration?.control(operation, 'pause');
  expect(pausing && (await during(pausing))).toMatchObject({ ok });
});
