/** Live migration of a guest on DRBD. Both hosts are Primary only during the migration, whatever fails. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { CommandResult } from '#src/api/types/commands.ts';
import { drbdMissing } from '#test/lab/drbd.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { thorough } from '#test/runner/full-length.ts';

const missing = await drbdMissing();
let hosts: GuestHosts;

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createGuestHosts(
    {
      g1: { home: 'n1', drbd: true },
      // Its memory takes about 6 s to transfer.
      g2: { home: 'n1', drbd: true, fill: 24, attributes: { migrate_bandwidth: '4' } },
    },
    { deadtime: LONG_DEADTIME },
  );
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.logs());
});
afterAll(async () => hosts?.destroy());

const migrate = async (name: string, to: string): Promise<CommandResult> =>
  (await hosts.control('n2')).service({ verb: 'migrate', service: `service:${name}`, node: to });

/**
 * Resolves when only that node is Primary, and both hosts forbid two Primaries. The default limit is too short for the
 * periodic probe, which would also demote the source within 30 s.
 */
async function closed(name: string, on: string, within = 10_000): Promise<void> {
  for (const node of hosts.lab.nodes) {
    const role = node === on ? 'Primary' : 'Secondary';
    const fits = (side: { readonly role: string; readonly allowTwoPrimaries: boolean }): boolean =>
      side.role === role && !side.allowTwoPrimaries;
    await hosts.drbd.when(node, name, `${role} alone`, fits, within);
  }
}

test.skipIf(missing)('after each migration, two Primaries are forbidden again promptly', async () => {
  await hosts.guest('g1').ticks();
  const places = ['n1'];
  for (let round = 0; round < (thorough ? 6 : 2); round++) {
    const to = round % 2 === 0 ? 'n2' : 'n1';
    expect(await migrate('g1', to)).toMatchObject({ code: 'SUCCESS', owner: to });
    await closed('g1', to);
    await hosts.guest('g1').ticks();
    await hosts.watch.seenOn('g1', to);
    places.push(to);
  }
  expect(hosts.watch.places('g1')).toEqual(places);
  expect(await hosts.boots('g1')).toBe(1);
  await hosts.neverTwice();
});

test.skipIf(missing)('a guest can migrate back as soon as it has arrived', async () => {
  for (const to of ['n2', 'n1', 'n2', 'n1'])
    expect(await migrate('g1', to)).toMatchObject({ code: 'SUCCESS', owner: to });
  await closed('g1', 'n1');
  await hosts.neverTwice();
});

/** Resolves when its copy waits for its memory there. */
async function inProgress(name: string, to: string): Promise<void> {
  const check = async (): Promise<true | undefined> =>
    (await hosts.libvirt.virsh(to, 'domstate', name)).stdout.startsWith('paused') ? true : undefined;
  await until(`the copy on ${to}`, check, 40_000, undefined, 50);
}

test.skipIf(missing)('a canceled migration leaves the guest running on the only Primary', async () => {
  await hosts.guest('g2').ticks();
  const moving = migrate('g2', 'n2');
  await inProgress('g2', 'n2');
  const control = await hosts.control('n2');
  expect(await control.cancelMigration({ service: 'service:g2', who: 'root' })).toMatchObject({
    code: 'SUCCESS',
    owner: 'n1',
  });
  expect((await moving).message).toContain('migration to n2 canceled by root');
  await closed('g2', 'n1');
  expect((await hosts.libvirt.virsh('n2', 'list', '--name')).stdout).not.toContain('g2');
  await hosts.guest('g2').ticks();
  expect(hosts.watch.places('g2')).toEqual(['n1']);
  expect(await hosts.boots('g2')).toBe(1);
  expect((await control.status()).services.find(({ id }) => id === 'service:g2')?.notTo).toBeUndefined();
  const { nodes } = await control.reboots.plan({ node: 'n1' });
  expect(nodes[0]?.estimate?.duration).toBeGreaterThanOrEqual(6_000);
  await hosts.neverTwice();
});

test.skipIf(missing).each(['n1', 'n2'])(
  'the daemon on %s is killed during a migration from n1 to n2: one copy runs, and no node is fenced',
  async (node) => {
    if (hosts.watch.places('g2').at(-1) === 'n2') {
      expect(await migrate('g2', 'n1')).toMatchObject({ code: 'SUCCESS' });
      await closed('g2', 'n1');
    }
    await hosts.guest('g2').ticks();
    const moving = migrate('g2', 'n2').catch(String);
    await inProgress('g2', 'n2');
    await hosts.crashDaemon(node);
    await moving;
    await hosts.together();
    await hosts.started('g2');
    await hosts.guest('g2').ticks();
    const place = (await hosts.status('n1')).services.find(({ id }) => id === 'service:g2')?.owner ?? '';
    await hosts.watch.seenOn('g2', place);
    await hosts.started('g2', place);
    await closed('g2', place, 30_000);
    expect(await hosts.boots('g2')).toBe(1);
    for (const one of hosts.lab.nodes) expect(await hosts.lab.orders(one)).toEqual([]);
    await hosts.neverTwice();
  },
);
