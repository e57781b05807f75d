/**
 * A guest on a DRBD device that is Primary where the guest runs. Its host dies, returns with stale data, and is not used
 * until the resync has finished.
 */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { drbdMissing } from '#test/lab/drbd.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { until } from '#test/lab/until.ts';

const missing = await drbdMissing();
let hosts: GuestHosts;

beforeAll(async () => {
  if (missing !== undefined) return;
  const plans = { g1: { home: 'n1', drbd: true }, g2: { home: 'n2', drbd: true } };
  // The deadtime must be shorter than the 3.5 s after which a Secondary loses its peer.
  hosts = await createGuestHosts(plans, { rm: 'auto_failback="on" failback_delay="500ms"', deadtime: '3s' });
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.logs());
});
afterAll(async () => hosts?.destroy());

test.skipIf(missing)(
  'replication fails: each host outdates its idle copy, and both guests continue without a fence',
  async () => {
    const { lab, drbd } = hosts;
    const guests = Object.entries({ g1: 'n2', g2: 'n1' });
    for (const [name] of guests) await hosts.guest(name).ticks();
    drbd.cut();
    for (const [name, standby] of guests) {
      await drbd.when(standby, name, 'Outdated', ({ disk }) => disk === 'Outdated');
      await hosts.guest(name).ticks();
    }
    drbd.heal();
    for (const [name, standby] of guests) {
      await drbd.when(standby, name, 'up to date', ({ disk }) => disk === 'UpToDate');
      expect(await hosts.boots(name)).toBe(1);
    }
    // The next test needs the ledger to show that the copies are in sync again.
    await until('failover to be ready', async () => {
      const { readiness } = await (await hosts.control('n2')).status();
      return readiness?.nodes.every(({ causes }) => causes.every(({ kind }) => kind !== 'data')) || undefined;
    });
    expect([...(await lab.orders('n1')), ...(await lab.orders('n2'))]).toEqual([]);
    await hosts.neverTwice();
  },
);

test.skipIf(missing)(
  'its host dies: the device is promoted once that host is off, and the guest boots from its disk',
  async () => {
    const { lab, drbd } = hosts;
    // A Secondary host detects the failure through the cluster, before DRBD does.
    await drbd.when('n2', 'g1', 'Secondary', ({ role }) => role === 'Secondary');
    const reached = await hosts.guest('g1').ticks();
    await lab.setBootDelay('n1', 'never');
    const killed = await lab.kill('n1');
    await hosts.started('g1', 'n2');
    expect(await hosts.guest('g1').ticks()).toBeGreaterThan(reached);
    expect((await lab.orders('n1')).some(({ at, order }) => at >= killed && order === 'set power 0')).toBe(
      true,
    );
    expect(drbd.side('n2', 'g1')).toMatchObject({ role: 'Primary', peerDisk: 'Outdated' });
    // The I/O of g2 was suspended until n1 was off, but g2 was not restarted.
    await hosts.guest('g2').ticks();
    expect(await hosts.boots('g2')).toBe(1);
    await hosts.neverTwice();
  },
);

test.skipIf(missing)(
  'the host returns: the guest stays until the resync has finished, then fails back live',
  async () => {
    const { lab, drbd, watch } = hosts;
    await watch.seenOn('g1', 'n2');
    const [boots, places] = [await hosts.boots('g1'), watch.places('g1')];
    // The resync must outlast the start of the daemon and `picket explain`.
    drbd.setResyncTime(15_000);
    await lab.setBootDelay('n1', 0);
    await hosts.boot('n1');
    await drbd.when('n1', 'g1', 'being filled', ({ resync }) => resync?.state === 'SyncTarget', 60_000);
    const placesWhenInSync = drbd
      .when('n1', 'g1', 'up to date', ({ disk }) => disk === 'UpToDate')
      .then(() => watch.places('g1'));
    await hosts.together();
    await until('the reason why it stays', async () => {
      const { stdout } = await hosts.picket('n2', 'explain', 'g1');
      return stdout.includes('n1') && /resync/.test(stdout) && /g1.*\d+ %/.test(stdout) ? stdout : undefined;
    });
    expect(await placesWhenInSync).toEqual(places);
    await hosts.started('g1', 'n1');
    await hosts.guest('g1').ticks();
    await watch.seenOn('g1', 'n1');
    expect(watch.places('g1')).toEqual([...places, 'n1']);
    expect(await hosts.boots('g1')).toBe(boots);
    await hosts.neverTwice();
  },
);

test.skipIf(missing)(
  'it does not start from a disk that is not up to date, and explain shows why',
  async () => {
    const { drbd } = hosts;
    const control = await hosts.control('n2');
    expect(await control.service({ verb: 'disable', service: 'service:g1' })).toMatchObject({
      code: 'SUCCESS',
    });
    drbd.setResyncTime(600_000);
    drbd.failDisk('n2', 'g1');
    expect((await hosts.lab.exec('n2', ['drbdadm', 'adjust', 'g1'])).code).toBe(0);
    await until('n2 to be ineligible', async () => {
      const { stdout } = await hosts.picket('n2', 'explain', 'g1');
      return /n2.*DRBD g1.*Inconsistent/.test(stdout) ? true : undefined;
    });
    const refused = await control.service({ verb: 'enable', service: 'service:g1', node: 'n2' });
    expect(refused.code).not.toBe('SUCCESS');
    expect(drbd.side('n2', 'g1').role).toBe('Secondary');
    expect(await control.service({ verb: 'enable', service: 'service:g1' })).toMatchObject({ owner: 'n1' });
    await hosts.guest('g1').ticks();
    await hosts.neverTwice();
  },
);
