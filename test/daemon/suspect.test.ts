/** When a daemon dies, its host reports the closed port, so the peer detects the failure long before deadtime. */
import { expect, test } from 'vitest';
import { createCluster } from './harness.ts';
import { SOON_LATE, TOLERANT } from './settings.ts';

test('a killed daemon is suspect immediately, but is not declared dead before deadtime', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [n1, n2] = await cluster.startPair();
  n2.signal('SIGKILL');
  const suspect = await n1.event('peer.suspect', { node: 'n2' });
  expect(suspect.message).toBe('n2 is suspect: its host is reachable, but picketd is not listening');
  expect(suspect.data?.['silentFor']).toBeLessThan(20_000);
  expect((await n1.status()).nodes[1]?.peer).toBe('late');
  const again = await cluster.start('n2');
  await again.statusWhere('both are members', ({ view }) => view?.members.length === 2);
  expect(await cluster.powerCommands()).toEqual([]);
});

test('with fast_death, the node is fenced without waiting for deadtime', async () => {
  // n1 has the first turn in the fence race, which the delay extends. Otherwise, a stall of one second would postpone
  // the fence until the next cycle, more than a deadtime later.
  const cluster = await createCluster({
    heartbeat: `${SOON_LATE} fast_death="yes"`,
    fencing: 'fence_delay="25"',
  });
  const [n1, n2] = await cluster.startPair();
  n2.signal('SIGKILL');
  const dead = await n1.event('peer.dead', { node: 'n2' });
  expect(dead.data?.['silentFor']).toBeLessThan(20_000);
  await n1.event('service.started', { service: 'service:b', node: 'n1' });
  // The power-on may already have followed.
  expect((await cluster.powerCommands()).filter((call) => call !== 'on n2')).toEqual(['off n2']);
});

test('picket status --timing measures the link between two real daemons', async () => {
  const cluster = await createCluster({
    heartbeat: 'keepalive="20ms" warntime="1s" deadtime="20s" initdead="20s"',
  });
  const [n1] = await cluster.startPair();
  const { timing } = await n1.statusWhere('enough is measured', (status) => status.timing?.proposal !== null);
  expect(timing?.links).toMatchObject([{ node: 'n2', link: 'default' }]);
  expect(timing?.links[0]?.roundTrip.count).toBeGreaterThanOrEqual(50);
});
