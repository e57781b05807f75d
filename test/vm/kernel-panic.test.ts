/** With fast_failover, a real kernel panic is detected from the BMC timer, which the daemon feeds through /dev/ipmi0. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { followEvents } from '#test/lab/control.ts';
import { bootTogether, createVmCluster, lastConsoles, ownerOf, statusWhen } from './cluster.ts';
import type { VmLab } from './lab.ts';

const RM = '<rm><service name="web"><process name="web" command="/bin/sleep 1000000"/></service></rm>';
/**
 * Evidence skips the fence delay only if the command follows within a second. An emulated host often misses that, and then
 * fences in its turn after the deadtime.
 */
const FENCE_MS = 170_000;
/** The host stays in the panic instead of rebooting. */
const PANIC = 'echo 0 >/proc/sys/kernel/panic; echo c >/proc/sysrq-trigger';

let lab: VmLab;

beforeAll(async () => {
  lab = await createVmCluster({
    rm: RM,
    more: '<bmc_timer/>',
    deadtime: '40s',
    fastFailover: true,
    agent: 'fence_ipmi',
    localBmc: true,
  });
  await bootTogether(lab);
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
});
afterAll(async () => lab?.destroy());

test('a host whose kernel has panicked is declared dead on the evidence of its timer, and fenced', async () => {
  const status = await statusWhen(lab, 'n1', 'web', (one) => ownerOf(one, 'web') !== undefined);
  const [victim, survivor] = ownerOf(status, 'web') === 'n1' ? ['n1', 'n2'] : ['n2', 'n1'];
  const events = followEvents(lab.socket(survivor));
  try {
    const since = Date.now();
    // The command never returns, because the connection dies with the kernel.
    void lab.exec(victim, ['sh', '-c', PANIC], { timeout: FENCE_MS }).catch(() => undefined);
    const fenced = await events.wait('the fence', ({ name }) => name === 'fence.succeeded', FENCE_MS);
    const dead = events.seen.find(({ name }) => name === 'peer.dead');
    expect(dead?.data?.['evidence']).toMatch(/BMC timer/);
    expect(await lab.console(victim)).toContain('Kernel panic');
    await statusWhen(lab, survivor, 'the takeover', (one) => ownerOf(one, 'web') === survivor);
    expect((await lab.orders(victim))[0]?.order).toBe('set power 0');
    expect(await lab.orders(survivor)).toEqual([]);
    console.log(`figure: fenced ${fenced.at - since} ms after the panic: ${dead?.message}`);
  } finally {
    events.close();
  }
});
