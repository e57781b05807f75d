/** The real keeper process, with a peer on loopback, and plain files in place of the feeder and the reset timer. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import type { Commands, ProcessId } from '#src/base/ports.ts';
import { keeperKeys } from '#src/cluster/quorum/keeper-settings.ts';
import type { KeeperSettings } from '#src/cluster/quorum/lease-keeper.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createRandom } from '#src/host/random.ts';
import { createKeeper, openKeptLease } from '#src/host/watchdog/keeper-process.ts';
import { openSharedFile, readTime, writeTime } from '#src/host/watchdog/resident-process.ts';
import { createLeaseGrants } from '#src/membership/lease-grants.ts';
import { deriveKeys } from '#src/wire/keys.ts';

const clock = createClock();
const HOUR = 3_600_000;
const SOON = { timeout: 20_000 };
const keys = deriveKeys('test', [{ id: 1, secret: new Uint8Array(32).fill(7) }]);

async function fixture() {
  const runDirectory = await mkdtemp(`${tmpdir()}/picket-keeper-`);
  const feeder = openSharedFile(`${runDirectory}/watchdog-lease`);
  const reset = openSharedFile(`${runDirectory}/watchdog-reset`);
  const first = clock.now() + (clock.origin ?? 0) + HOUR;
  for (const file of [feeder, reset]) writeTime(file, first);
  onTestFinished(() => rm(runDirectory, { recursive: true, force: true }));
  return { runDirectory, feeder, reset, first };
}

test('the keeper renews the lease only with a grant, and exits when the watchdog is disarmed', async () => {
  const { runDirectory, feeder, reset, first } = await fixture();
  const peer = { requests: 0, grants: false, last: new Uint8Array() };
  const grant = () => ++peer.requests > 0 && peer.grants;
  const answer = createLeaseGrants({ self: 2, keys, random: createRandom(), grant, hasPeerKeys: () => true });
  const socket = createSocket('udp4', (packet, from) => {
    peer.last = packet;
    answer(packet, (reply) => socket.send(reply, from.port, from.address));
  });
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  const real = createCommands();
  const started: ProcessId[] = [];
  const launch: Commands['launch'] = async (...args) => {
    const one = await real.launch(...args);
    started.push(one);
    return one;
  };
  onTestFinished(() => {
    for (const one of started) real.signalGroup(one, 'SIGKILL');
    socket.close();
  });
  const settings: KeeperSettings = {
    node: 1,
    boot: 'ab'.repeat(16),
    lease: 3 * HOUR,
    renewAfter: HOUR,
    resetAfter: 10_000,
    voteLease: 20_000,
    votes: { nodes: [1, 2, 3].map((id) => ({ id, votes: 1 })), expectedVotes: 3, twoNode: false },
    routes: [{ from: '127.0.0.1', to: { host: '127.0.0.1', port: socket.address().port }, isPeer: true }],
    keys: keeperKeys(keys).witness,
  };
  const deps = { commands: { ...real, launch }, clock, runDirectory };
  createKeeper(deps).configure(settings);
  await expect.poll(() => peer.last.length, SOON).toBeGreaterThan(0);
  // The next daemon replaces this keeper, which may be of a release without keys for the peers.
  const keeper = createKeeper(deps);
  const upgrade = (): number => {
    keeper.configure({ ...settings, peerKeys: keeperKeys(keys).peer });
    return started.length;
  };
  await expect.poll(upgrade, SOON).toBe(2);
  expect((await stat(`${runDirectory}/watchdog-keeper`)).mode & 0o777).toBe(0o600);

  await expect.poll(() => peer.requests, SOON).toBeGreaterThan(1);
  expect(readTime(feeder)).toBe(first);
  peer.grants = true;
  await expect.poll(() => readTime(feeder), SOON).toBeGreaterThan(first + HOUR);
  expect(readTime(reset)).toBeGreaterThan(first + HOUR);

  const grantOf = (direction: 'given' | 'received') =>
    keeper.lastGrant({ boot: settings.boot, peer: 2, direction });
  expect(grantOf('received')).toBeGreaterThan(first - HOUR - (clock.origin ?? 0));
  expect(grantOf('received')).toBeLessThan(clock.now());
  expect(grantOf('given')).toBe(-Infinity);

  const { requests } = peer;
  answer(peer.last, () => expect.unreachable('a replay was answered'));
  expect(peer.requests).toBe(requests);

  writeTime(feeder, -1);
  await expect.poll(() => started.map((one) => real.alive(one)), SOON).toEqual([false, false]);
});

test('the keeper starts one feeder if the device is not fed', async () => {
  const { runDirectory, feeder } = await fixture();
  const device = `${runDirectory}/device`;
  await writeFile(device, '');
  const lease = openKeptLease(runDirectory, clock);
  for (let call = 0; call < 3; call++) lease.checkFeeder(device);
  await expect.poll(() => readFile(device, 'latin1'), SOON).toContain('\0');
  writeTime(feeder, -1);
  await expect.poll(() => readFile(device, 'latin1'), SOON).toMatch(/^\0+V$/);
});

test.each([
  ['the daemon has revoked it', 'feeder', 0],
  ['the reset is overdue', 'reset', 1],
] as const)('there is no lease to renew if %s', async (_, file, time) => {
  const files = await fixture();
  const lease = openKeptLease(files.runDirectory, clock);
  expect(lease.end()).toBeDefined();
  writeTime(files[file], time);
  expect(lease.end()).toBeUndefined();
});

test('a renewal does not schedule a reset that the daemon has canceled', async () => {
  const { runDirectory, feeder, reset, first } = await fixture();
  writeTime(reset, -1);
  openKeptLease(runDirectory, clock).extend(3 * HOUR, 4 * HOUR);
  expect([readTime(feeder) > first, readTime(reset)]).toEqual([true, -1]);
});
