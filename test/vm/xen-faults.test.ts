/** Daemons and hosts die while a Xen guest migrates. Each test continues from the previous one. */
import { expect, test } from 'vitest';
import { WAIT_MS } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import type { VmLab } from './lab.ts';
import { defineScenarios, ordersOf, peerOf } from './scenarios.ts';
import { beginMigration } from './xen-guest.ts';

let guest: DrbdGuest;
let lab: VmLab;

defineScenarios('xen', (made) => {
  guest = made;
  lab = made.lab;
});

const shell = (node: string, script: string): Promise<string> =>
  lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });

test('all daemons die during a migration: it keeps running on one host, and no node is fenced', async () => {
  const [host, starts, before] = [await guest.place(), await guest.starts(), await ordersOf(lab)];
  const peer = peerOf(host);
  const { ended } = await beginMigration(guest, peer);
  await Promise.all(lab.nodes.map((node) => shell(node, 'systemctl kill -s KILL picket')));
  await ended;
  // A target without its daemon refuses it.
  const place = await guest.place();
  await guest.runsOn(place);
  await guest.settled(place);
  expect(await guest.starts()).toBe(starts);
  expect(await ordersOf(lab)).toEqual(before);
});

test.each(['source', 'target'])(
  'the %s loses power during a migration: it recovers on the survivor',
  async (which) => {
    const [host, reached] = [await guest.place(), await guest.ticks()];
    const victim = which === 'source' ? host : peerOf(host);
    const { ended } = await beginMigration(guest, peerOf(host), peerOf(victim));
    await lab.kill(victim);
    await ended;
    await guest.runsOn(peerOf(victim));
    expect(await guest.ticks()).toBeGreaterThan(reached);
    await guest.returned(victim);
    await guest.settled(peerOf(victim));
  },
);
