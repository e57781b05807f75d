/** Debian's fence_redfish, as an independent client of the Redfish test server. */
import { expect } from 'vitest';
import type { RedfishBmc } from '#test/fencing/support/redfish.ts';
import { run } from '#test/lab/run.ts';

/** Asserts that the agent reads, powers off and powers on the server. */
export async function cycleWithDebianAgent(
  bmc: RedfishBmc,
  attributes: Readonly<Record<string, string>> = {},
): Promise<void> {
  const call = async (action: string): Promise<string> => {
    const lines = Object.entries({ ...bmc.fence(attributes).attributes, action }).map(
      (pair) => `${pair.join('=')}\n`,
    );
    const { stdout, stderr } = await run(['/usr/sbin/fence_redfish'], {
      input: lines.join(''),
      timeout: 60_000,
    });
    return stdout.trim() || stderr;
  };
  expect(await call('status')).toBe('Status: ON');
  expect(await call('off')).toBe('Success: Powered OFF');
  expect(bmc.machine.power).toBe('off');
  expect(await call('on')).toBe('Success: Powered ON');
  expect(bmc.machine).toMatchObject({ power: 'on', orders: ['ForceOff', 'On'], refusals: 0 });
}
