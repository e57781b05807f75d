/** The built-in fence_ipmi logs in to slow BMCs within one call. The cases mostly wait, so they run concurrently. */
import { expect, test } from 'vitest';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { startPyghmi } from '#test/fencing/support/pyghmi.ts';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';
import {
  createTap,
  DUPLICATE,
  type Filter,
  OPEN_SESSION,
  RAKP_1,
  RAKP_3,
  slow,
} from '#test/fencing/support/tap.ts';

const STEPS = { 'every step': undefined, 'Open Session': OPEN_SESSION, 'RAKP 1': RAKP_1, 'RAKP 3': RAKP_3 };

function networks(): readonly (readonly [string, Filter])[] {
  const delays = [300, 700, 1_500].flatMap((ms): (readonly [string, Filter])[] => [
    ...Object.entries(STEPS).map(([step, type]) => [`${ms} ms for ${step}`, slow(ms, type)] as const),
    [`${ms} ms in transit`, (packet, pass) => setTimeout(() => pass(packet), ms)],
  ]);
  return [...delays, ['every request duplicated', DUPLICATE]];
}

test.each([
  ['pyghmi', async () => (await startPyghmi()).ipmi],
  [
    'the small BMC',
    async () => {
      const bmc = await smallBmc();
      return (attributes = {}) => bmc.ipmi(attributes, 60_000);
    },
  ],
])('%s is switched off, and only a wrong password is reported as one', async (_, start) => {
  await Promise.all(
    networks().map(async ([name, filter]) => {
      const ipmi = await start();
      const tap = createTap();
      tap.toBmc = filter;
      expect.soft(await callAgent(tap.ports, ipmi(), 'off', 'node2'), name).toMatchObject({ readOff: true });
      expect.soft(await callAgent(tap.ports, ipmi(), 'status', 'node2'), name).toMatchObject({ on: false });
      const refusal = await callAgent(tap.ports, ipmi({ password: 'wr0ng' }), 'status', 'node2');
      expect.soft(refusal, name).toMatchObject({ reason: expect.stringContaining('rejected the password') });
    }),
  );
});
