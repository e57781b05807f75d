/** When a node is late, its peer logs in to the node's BMC, and logs out again when heartbeats resume. */
import { expect, test } from 'vitest';
import { smallBmc, type TestBmc } from '#test/fencing/support/small-bmc.ts';
import { createCluster } from './harness.ts';
import { SOON_LATE } from './settings.ts';

const CLOSE_SESSION = '6 0x3c';

/** Counts open sessions with a completed login. A request that is repeated to a slow BMC leaves a half-open session. */
function logins({ heard }: TestBmc): number {
  const closed = new Set(
    heard.filter(({ command }) => command === CLOSE_SESSION).map(({ session }) => session),
  );
  return new Set(heard.map(({ session }) => session).filter((session) => !closed.has(session))).size;
}

test.each([
  ['a member', 'n2'],
  ['the coordinator', 'n1'],
])('holds BMC sessions only while %s is late', async (_, name) => {
  const bmc = await smallBmc();
  const login = Object.entries(bmc.ipmi().attributes).map(([key, value]) => `${key}="${value}"`);
  const device = [
    new RegExp(`agent="[^"]*" plug="${name}"`),
    `agent="fence_ipmi" ${login.join(' ')}`,
  ] as const;
  const cluster = await createCluster({ heartbeat: SOON_LATE, spoil: [device] });
  const late = (await cluster.startPair()).find(({ node }) => node === name);
  late?.signal('SIGSTOP');
  await expect.poll(() => logins(bmc)).toBe(2);
  late?.signal('SIGCONT');
  await expect.poll(() => logins(bmc)).toBe(0);
  expect(bmc.chassis.orders).toEqual([]);
});
