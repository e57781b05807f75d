/** When a DRBD resource may start without its peer. */
import { expect, test } from 'vitest';
import { promote, share } from '#src/agents/drbd/role.ts';
import type { Command, CommandOutcome, Millis } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { text9 } from './samples.ts';

const ALONE = 'r0 role:Secondary\n  disk:UpToDate\n  peer connection:Connecting\n';
const CONTESTED =
  'r0 role:Secondary\n  disk:UpToDate\n  peer role:Primary\n    replication:Established peer-disk:UpToDate\n';

interface Start {
  readonly ok: boolean;
  readonly promoted: boolean;
  /** The total of the pauses between attempts. */
  readonly paused: Millis;
}

/**
 * Starts r0 on a host with 1000 s of uptime and no fencing policy. `off` is the daemon's record of the peer, and
 * `refusals` are DRBD's responses to the first promotions.
 */
async function start(
  off: string,
  state = ALONE,
  refusals: number[] = [],
  change: typeof share = promote,
): Promise<Start> {
  let promoted = false;
  let paused = 0;
  const clock = {
    now: () => paused,
    after(delay: Millis, done: () => void) {
      paused += delay;
      queueMicrotask(done);
      return () => {};
    },
  };
  const run = ({ file, args }: Command): Promise<CommandOutcome> => {
    const exit = (code: number, stdout = '', stderr = ''): Promise<CommandOutcome> =>
      Promise.resolve({ kind: 'exited', code, stdout, stderr } as unknown as CommandOutcome);
    if (file === 'drbdsetup' && args[0] === 'status') return exit(0, state);
    if (args[0] !== 'primary') return exit(0);
    if (refusals.length > 0) return exit(17, '', `0: State change failed: (${refusals.shift()})`);
    promoted = true;
    return exit(0);
  };
  const texts = new Map([
    ['/proc/uptime', '1000.00 1.00\n'],
    ['/run/drbd-off-r0', off],
  ]);
  const files = {
    read: (path: string) => Promise.resolve(new TextEncoder().encode(texts.get(path))),
    stat: () => Promise.resolve({}),
  };
  const { ok } = await change({
    resource: { type: 'drbd', name: 'r0', attributes: { resource: 'r0', wait_connect: '0' } },
    ports: { clock, commands: { run }, files },
    runDirectory: '/run',
    timeout: 90_000,
    cancel: new AbortController().signal,
  } as unknown as Operation);
  return { ok, promoted, paused };
}

test('the resource is promoted if the peer is confirmed off', async () => {
  expect((await start('1010 node2\n')).promoted).toBe(true);
});

test('a start fails on a diskless node, even if the resource is already Primary there', async () => {
  const client = text9({ disks: ['Diskless'], client: true });
  expect(await start('1010 node2\n', client)).toEqual({ ok: false, promoted: false, paused: 0 });
});

test('a record left by a killed daemon does not prove that the peer is off', async () => {
  expect(await start('990 node2\n')).toMatchObject({ ok: false, promoted: false });
});

test('a promotion that comes before DRBD has detected the fenced peer is retried promptly', async () => {
  expect(await start('1010 node2\n', CONTESTED, [-7])).toEqual({ ok: true, promoted: true, paused: 0 });
  expect(await start('1010 node2\n', CONTESTED, [-1, -7])).toEqual({ ok: true, promoted: true, paused: 300 });
});

test('a refusal because of a live Primary is retried slowly', async () => {
  expect((await start('', CONTESTED, [-1])).paused).toBe(2_000);
});

test('a migration allows two Primaries again if a concurrent `drbdadm adjust` has reset that option', async () => {
  expect(await start('', CONTESTED, [-1], share)).toMatchObject({ ok: true, promoted: true });
  expect(await start('', CONTESTED, [-1, -1], share)).toMatchObject({ ok: false, promoted: false });
});
