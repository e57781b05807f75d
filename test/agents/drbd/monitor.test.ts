/** How the result of a DRBD monitor affects the guest on the device. */
import { expect, test } from 'vitest';
import type { Operation } from '#src/agents/agent.ts';
import { createDrbdAgent } from '#src/agents/drbd/drbd.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

test('an unresponsive DRBD does not stop the resources that use it', async () => {
  const clock = manualClock();
  const commands = { run: () => new Promise(() => {}), follow: () => () => {} };
  const check = createDrbdAgent().monitor(
    {
      resource: { type: 'drbd', name: 'r0', attributes: { resource: 'r0' } },
      ports: { clock, commands },
      log: SILENT,
      timeout: 10_000,
      cancel: new AbortController().signal,
    } as unknown as Operation,
    0,
  );
  clock.advance(10_000);
  expect(await check).toMatchObject({ status: 'degraded', reason: 'DRBD did not respond within 10s' });
});
