/** Shared by the tests in which the source or the target dies during a live migration. */
import { expect } from 'vitest';
import type { ControlClient } from '#src/api/client.ts';
import type { GuestHosts, GuestPlan } from '#test/lab/guest-hosts.ts';
import { until } from '#test/lab/until.ts';

/** Its memory takes about 2 s to transfer. */
export const MOVING: Readonly<Record<string, GuestPlan>> = {
  g1: { home: 'n1', fill: 16, attributes: { migrate_bandwidth: '8' } },
};

export const other = (node: string): string => (node === 'n1' ? 'n2' : 'n1');
/** Never rejects, because the daemon that handles the command may die. */
export const migrate = (control: ControlClient, to: string): Promise<string> =>
  control.service({ verb: 'migrate', service: 'vm:g1', node: to }).then(
    ({ code }) => code,
    (error: unknown) => String(error),
  );

/** Measures an undisturbed migration in ms, and moves the guest back. */
export async function undisturbed(hosts: GuestHosts): Promise<number> {
  await hosts.guest('g1').ticks();
  const control = await hosts.control('n1');
  const begin = Date.now();
  expect(await migrate(control, 'n2')).toBe('SUCCESS');
  const took = Date.now() - begin;
  expect(await migrate(control, 'n1')).toBe('SUCCESS');
  return took;
}

/** Resolves when the survivor has fenced the dead node and the guest is running on the survivor. */
export async function settledOn(
  hosts: GuestHosts,
  survivor: string,
  dead: string,
  killed: number,
): Promise<void> {
  await hosts
    .events(survivor)
    .wait(
      `the fence of ${dead}`,
      (event) => event.name === 'fence.succeeded' && event.node === dead && event.at >= killed,
      60_000,
    );
  // libvirt may have lost the target while connecting to it. Picket abandons such a job after a minute.
  await hosts.started('g1', survivor, 120_000);
  const reached = await hosts.guest('g1').ticks();
  // An incomplete copy that was mistaken for the guest would be gone by now.
  const last = await until('ticks', async () => {
    const count = await hosts.guest('g1').ticks();
    return count > reached + 3 ? count : undefined;
  });
  expect(last).toBeGreaterThan(reached);
  expect((await hosts.libvirt.virsh(survivor, 'domstate', 'g1')).stdout.trim()).toBe('running');
  await hosts.neverTwice();
}

/** Boots the dead node, and waits until both are members and the guest is still on the survivor. */
export async function back(hosts: GuestHosts, dead: string): Promise<void> {
  await hosts.lab.powerOff(dead);
  await hosts.lab.setBootDelay(dead, 0);
  await hosts.boot(dead);
  await hosts.together();
  await hosts.started('g1', other(dead));
}

/** Sleeps in order to hit a particular moment of a migration, not to wait for an outcome. */
export const moment = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
