/** `picket drbd use-data` discards the newer copy of a guest's disk, and the host of that copy returns. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { drbdMissing } from '#test/lab/drbd.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough } from '#test/runner/full-length.ts';

const missing = await drbdMissing();
const thoroughTest = ifThorough(test.skipIf(missing));
let hosts: GuestHosts;

beforeAll(async () => {
  if (missing === undefined) hosts = await createGuestHosts({ g1: { home: 'n1', drbd: true } });
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.logs());
});
afterAll(async () => hosts?.destroy());

/** Repeats a command until the daemon accepts it. */
async function succeeds(node: string, ...args: readonly string[]): Promise<void> {
  const attempt = async (): Promise<true | undefined> =>
    (await hosts.picket(node, ...args)).code === 0 || undefined;
  await until(`picket ${args.join(' ')}`, attempt, 60_000);
}

test.skipIf(missing)('an operator chooses the older copy', async () => {
  const { lab, drbd } = hosts;
  await lab.setBootDelay('n2', 'never');
  await lab.kill('n2');
  await drbd.when(
    'n1',
    'g1',
    'alone',
    (side) => side.suspended.size === 0 && side.peerDisk === 'Outdated',
    60_000,
  );
  await lab.setBootDelay('n1', 'never');
  await lab.powerOff('n1');
  await lab.setReach('n1', 'silent');
  await lab.powerOff('n2');
  await lab.setBootDelay('n2', 0);
  await hosts.boot('n2');
  const command = ['drbd', 'use-data', '--all', 'n2', '--confirm-down'];
  expect(await hosts.statusShows('n2', new RegExp(command.join(' ')), 90_000)).toMatch(/g1: last used on n1/);
  expect(await hosts.picket('n2', ...command, '--yes')).toMatchObject({ code: 0 });
  await hosts.started('g1', 'n2');
  await hosts.guest('g1').ticks();
});

test.skipIf(missing)(
  'the discarded copy returns as UpToDate, and the guest does not start on it',
  async () => {
    const { lab, drbd } = hosts;
    await lab.setReach('n1', 'well');
    await lab.setBootDelay('n1', 0);
    await hosts.boot('n1');
    await hosts.together();
    await drbd.when('n1', 'g1', 'split', ({ link, disk }) => link === 'StandAlone' && disk === 'UpToDate');
    await hosts.picket('n2', 'stop', 'g1');
    await succeeds('n2', 'enable', 'g1');
    await hosts.guest('g1').ticks();
    expect(drbd.side('n1', 'g1').role).toBe('Secondary');
    expect((await hosts.picket('n2', 'explain', 'g1')).stdout).toContain('an operator chose the copy on n2');
  },
);

thoroughTest('the commands in status overwrite the discarded copy, which is then used again', async () => {
  const { lab, drbd } = hosts;
  await hosts.statusShows('n1', /DRBD g1 has a split brain/);
  const { advice = [] } = await hosts.status('n1');
  drbd.setResyncTime(2_000);
  const steps = advice.find(({ warning }) => warning.includes('split brain'))?.steps ?? [];
  for (const { on = '', command } of steps.filter((step) => step.command[0] === 'drbdadm'))
    expect((await lab.exec(on, command)).code).toBe(0);
  await drbd.when('n1', 'g1', 'overwritten', ({ resync }) => resync?.state === 'SyncTarget');
  await succeeds('n2', 'migrate', 'g1', 'n1');
  await hosts.started('g1', 'n1');
  expect((await hosts.status('n2')).warnings.join()).not.toContain('split brain');
  await hosts.neverTwice();
});
