/** A Xen guest migrates, which libvirt's Xen driver cannot cancel. Each test continues from the previous one. */
import { expect, test } from 'vitest';
import { WAIT_MS } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import type { VmLab } from './lab.ts';
import { defineScenarios, peerOf } from './scenarios.ts';
import { beginMigration, goneFrom } from './xen-guest.ts';

let guest: DrbdGuest;
let lab: VmLab;

defineScenarios('xen', (made) => {
  guest = made;
  lab = made.lab;
});

const shell = (node: string, script: string): Promise<string> =>
  lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });

test('a stop waits for the migration, and leaves the guest off on both hosts', async () => {
  const [host, starts] = [await guest.place(), await guest.starts()];
  const peer = peerOf(host);
  const { ended } = await beginMigration(guest, peer);
  await shell(host, 'picket disable web0');
  await ended;
  await Promise.all(lab.nodes.map((node) => goneFrom(guest, node)));
  await shell(host, 'picket enable web0');
  const place = await guest.place();
  await guest.runsOn(place);
  await guest.settled(place);
  expect(await guest.starts()).toBe(starts + 1);
});

test('its host is drained for a reboot: it migrates away, and fails back after the resync', async () => {
  if ((await guest.place()) !== 'n1') await guest.migrate('n1');
  await guest.settled('n1');
  const starts = await guest.starts();
  await shell(
    'n2',
    `sed 's/auto_failback="off"/auto_failback="live"/; s/config_version="1"/config_version="2"/' \\
    /etc/picket/cluster.xml >/run/next.xml && picket config push /run/next.xml`,
  );
  await shell('n2', 'picket reboot n1 --timeout 15m');
  await guest.returned('n1');
  await guest.runsOn('n1');
  await guest.settled('n1');
  expect(await guest.starts()).toBe(starts);
});
