/** `picket rebalance` after a failover, and the dry runs of `picket move` and `picket standby`, with real guests. */
import { expect, test } from 'vitest';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { DEADTIME } from '#test/lab/picket.ts';

test('guests return after a failover without a reboot', { timeout: 300_000 }, async ({
  skip,
  onTestFinished,
}) => {
  const missing = await libvirtMissing();
  skip(missing !== undefined, missing);
  const plans = { a: { home: 'n1' }, b: { home: 'n2' }, c: { home: 'n2', attributes: { migrate: 'never' } } };
  const hosts = await createGuestHosts(plans, { deadtime: DEADTIME });
  onTestFinished(() => hosts.destroy());
  const names = Object.keys(plans);
  const owners = async (): Promise<string> =>
    (await hosts.status('n1')).services.map(({ owner }) => owner).join(' ');
  async function picket(code: number, ...args: readonly string[]): Promise<string> {
    const run = await hosts.picket('n2', ...args);
    const output = run.stdout + run.stderr;
    expect.soft(run.code, `picket ${args.join(' ')}: ${output}`).toBe(code);
    return output;
  }

  for (const name of names) await hosts.guest(name).ticks();
  await hosts.lab.powerOff('n2');
  for (const name of names) await hosts.started(name, 'n1', 120_000);
  for (const name of names) await hosts.guest(name).ticks();
  await hosts.together();
  const boots = await Promise.all(names.map(hosts.boots));
  await hosts.statusShows('n2', /Balance: +n1 runs all services.*picket\s+rebalance/s, 60_000);
  expect.soft((await hosts.picket('n2', 'status', '--check')).stdout).toContain('PICKET OK');

  expect
    .soft(await picket(0, 'standby', 'n1', '--dry-run'))
    .toMatch(/Migrate live:\n.*vm:a, vm:b.*\nStop and start again:\n.*vm:c/);
  expect.soft(await picket(0, 'move', 'a', 'b', 'n2', '--dry-run')).toContain('vm:a, vm:b from n1 to n2');
  expect.soft(await picket(1, 'move', 'c', '--dry-run')).toContain('cannot migrate');
  expect
    .soft(await picket(0, 'rebalance', '--dry-run'))
    .toMatch(/vm:b from n1 to n2.*vm:c on n1: it cannot migrate/s);
  expect.soft(await picket(2, 'rebalance')).toContain('--yes');
  expect.soft(await owners()).toBe('n1 n1 n1');

  expect.soft(await picket(0, 'rebalance', '--yes')).toContain('Migrated 1 guest');
  expect.soft(await owners()).toBe('n1 n2 n1');
  expect
    .soft(JSON.parse(await picket(0, 'rebalance', '--json')))
    .toMatchObject({ code: 'SUCCESS', moves: [] });
  for (const name of names) await hosts.guest(name).ticks();
  expect(await Promise.all(names.map(hosts.boots))).toEqual(boots);
  await hosts.neverTwice();
});

test('the plans detect a migration that would fail', { timeout: 300_000 }, async ({
  skip,
  onTestFinished,
}) => {
  const missing = await libvirtMissing();
  skip(missing !== undefined, missing);
  // The lab's hosts run no SSH server.
  const attributes = { migrate_transport: 'ssh' };
  const hosts = await createGuestHosts(
    { a: { home: 'n1', attributes }, b: { home: 'n1', attributes: { ...attributes, migrate: 'fallback' } } },
    { deadtime: DEADTIME },
  );
  onTestFinished(() => hosts.destroy());
  const standby = await hosts.picket('n2', 'standby', 'n1', '--dry-run');
  expect.soft(standby.stdout).toMatch(/Stop and start again:\n +vm:b from n1 to n2: it cannot migrate live/);
  expect.soft(standby.stdout).toMatch(/Stay:\n +vm:a on n1: it cannot migrate live/);
  const move = await hosts.picket('n2', 'move', 'a', '--dry-run');
  expect.soft(move).toMatchObject({ code: 1, stderr: expect.stringContaining('vm:a cannot migrate live') });
  expect((await hosts.status('n1')).services).toMatchObject(Array(2).fill({ state: 'started', owner: 'n1' }));
  await hosts.neverTwice();
});

test('a rebalance fails if a migration path is broken, and moves the other guests', {
  timeout: 300_000,
}, async ({ skip, onTestFinished }) => {
  const missing = await libvirtMissing();
  skip(missing !== undefined, missing);
  const plans = { a: { home: 'n2', attributes: { migrate_transport: 'ssh' } }, b: { home: 'n2' } };
  const hosts = await createGuestHosts(plans, { deadtime: DEADTIME });
  onTestFinished(() => hosts.destroy());
  await hosts.lab.powerOff('n2');
  for (const name of ['a', 'b']) await hosts.started(name, 'n1', 120_000);
  await hosts.together();
  const fails = async (option: string, message: RegExp): Promise<void> => {
    const run = await hosts.picket('n2', 'rebalance', option);
    expect.soft(run).toMatchObject({ code: 1, stderr: expect.stringMatching(message) });
  };
  await fails('--dry-run', /Would migrate 1 guest\. Cannot migrate vm:a: .*ssh/);
  await fails('--yes', /Migrated 1 guest\. Cannot migrate vm:a: .*ssh/);
  await fails('--yes', /Cannot rebalance: .*ssh/);
  expect((await hosts.status('n1')).services.map(({ owner }) => owner)).toEqual(['n1', 'n2']);
  await hosts.neverTwice();
});
