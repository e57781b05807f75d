/** When a DRBD resource may start without its peer. */
import { expect, test } from 'vitest';
import type { Operation } from '#src/agents/agent.ts';
import { promote } from '#src/agents/drbd/role.ts';
import { createClock } from '#src/host/clock.ts';
import type { Command, CommandOutcome } from '#src/host/ports.ts';

const ALONE = 'r0 role:Secondary\n  disk:UpToDate\n  peer connection:Connecting\n';

/** Starts r0 on a host with 1000 s of uptime and no fencing policy. `off` is the daemon's record of the peer. */
async function start(off: string): Promise<{ readonly ok: boolean; readonly promoted: boolean }> {
  let promoted = false;
  const run = ({ file, args }: Command): Promise<CommandOutcome> => {
    const output = file === 'drbdsetup' && args[0] === 'status' ? ALONE : '';
    const isJson = args.includes('--json');
    if (args[0] === 'primary') promoted = true;
    const outcome = { kind: 'exited', code: isJson ? 20 : 0, stdout: isJson ? '' : output, stderr: '' };
    return Promise.resolve(outcome as unknown as CommandOutcome);
  };
  const texts = new Map([
    ['/proc/uptime', '1000.00 1.00\n'],
    ['/run/drbd-off-r0', off],
  ]);
  const files = {
    read: (path: string) => Promise.resolve(new TextEncoder().encode(texts.get(path))),
    stat: () => Promise.resolve({}),
  };
  const { ok } = await promote({
    resource: { type: 'drbd', name: 'r0', attributes: { resource: 'r0', wait_connect: '0' } },
    ports: { clock: createClock(), commands: { run }, files },
    runDirectory: '/run',
    timeout: 1_000,
    cancel: new AbortController().signal,
  } as unknown as Operation);
  return { ok, promoted };
}

test('the resource is promoted if the peer is confirmed off', async () => {
  expect((await start('1010 node2\n')).promoted).toBe(true);
});

test('a record left by a killed daemon does not prove that the peer is off', async () => {
  expect(await start('990 node2\n')).toEqual({ ok: false, promoted: false });
});
