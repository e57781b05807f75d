/** What a running daemon, keeper or reset timer of 0.3.0 requires, although the current code itself may not use it. */
import { expect, test } from 'vitest';
import { CALLS } from '#src/cluster/base/calls.ts';
import { showLockspaces } from '#src/cluster/lockspaces/shown.ts';
import { createConfigParticipant } from '#src/cluster/operations/rolling/config-participant.ts';
import { createWatchdogNotes } from '#src/cluster/quorum/watchdog-note.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import { OWN_ABILITIES } from '#src/wire/abilities.ts';
import { writeOperation } from '#src/wire/frame-types.ts';
import { runningCluster } from '#test/cluster/support/cluster.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { testDisk } from '#test/membership/support/disk.ts';

test('the abilities 4 to 17 are announced', () => {
  const checked = Array.from({ length: 14 }, (_, index) => index + 4);
  expect(OWN_ABILITIES).toEqual(expect.arrayContaining(checked));
});

test('watchdog.json keeps the reset timer and the keeper working, and calls the lease "patience"', async () => {
  const { files, done } = testDisk();
  const note = {
    boot: 'a',
    device: '/dev/watchdog',
    timeout: 5_000,
    lease: 8_000,
    strict: true,
    heard: true,
  };
  await done(createWatchdogNotes(files, '/watchdog.json', SILENT).write(note));
  const written = JSON.parse(Buffer.from((await files.read('/watchdog.json')) ?? []).toString());
  expect(written).toMatchObject({ hasResetTimer: true, hasKeeper: true, patience: 8_000 });
});

test('the operations keep their names on the wire', () => {
  const operations = ['probe', 'stop-changed', 'start-changed'] as const;
  expect(operations.map(writeOperation)).toEqual(['settle', 'shrink', 'grow']);
});

test('the status of the lockspaces has the array "waits"', () => {
  expect(showLockspaces({ plans: [] } as never)).toMatchObject({ waits: [] });
});

test.each(['web-supported', 'guest-store', 'reset'])('the call %s exists', (name) => {
  expect(CALLS).toHaveProperty([name]);
});

test('a member reports that it can change nodes and ignores a spare witness', async () => {
  const config = { nodes: [], services: [] };
  const participant = createConfigParticipant({
    node: { configuration: { parse: async () => ({}) } },
    localConfig: { config, current: { config, digest: '' }, reread: async () => ({}) },
    membership: () => ({ peers: () => [] }),
    leaving: () => false,
  } as never);
  expect(await participant.state('')).toMatchObject({ canChangeNodes: true, ignoresSpareWitness: true });
});

test('a node is admitted with the reason "joined"', async () => {
  const world = await runningCluster({ nodes: 2, services: [] });
  const { ledger } = world.host(1).daemon?.core.state ?? expect.unreachable();
  world.end();
  expect(nodeRecord(ledger, 2)).toMatchObject({ standing: 'member', why: 'joined' });
});
