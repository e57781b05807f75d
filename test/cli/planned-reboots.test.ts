/** `picket reboot --all`, `--dry-run` and `picket drill` against the API of node 2 of a simulated cluster. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { lastReboot } from '#src/cluster/ledger/reboot-records.ts';
import { toLedger } from '#src/membership/ledger.ts';
import type { MemoryCluster } from '#test/api/memory-cluster.ts';
import { serve } from '#test/api/serve.ts';
import { asked, serviceOn } from '#test/cluster/support/cluster.ts';
import { guestOnEachNode, places, powerLosses } from '#test/cluster/support/guests.ts';
import { readLedger } from '#test/simulator/rules/ledger-file.ts';
import type { World } from '#test/simulator/world-type.ts';
import { runCli } from './run-cli.ts';

/** The world runs until the command exits. */
async function picket(world: World, line: string): ReturnType<typeof runCli> {
  const { socketPath: socket } = await serve({ cluster: world.host(2).daemon as unknown as MemoryCluster });
  const running = runCli('picket', line.split(' '), { socket });
  while ((await Promise.race([running, setImmediate()])) === undefined) {
    await world.run(20);
  }
  return running;
}

test('a dry run and a missing confirmation only show the plan', async () => {
  const world = await guestOnEachNode();
  expect(await picket(world, 'reboot node1 --dry-run')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(
      /^Would reboot node1\nDrain node1\n {2}Migrate live: service:a\nThere is no witness\. .*\n$/,
    ),
  });
  expect(JSON.parse((await picket(world, 'reboot --all --dry-run --json')).stdout).nodes).toHaveLength(2);
  expect(await picket(world, 'reboot --all')).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/Migrate live.*--yes/s),
  });
  expect(await picket(world, 'drill node2')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('ends this session'),
  });
  expect(powerLosses(world)).toEqual([0, 0]);
});

test('migrate --cancel keeps a guest that is waiting in a drain', async () => {
  const world = await guestOnEachNode();
  expect(await picket(world, 'migrate --cancel a node2')).toMatchObject({ code: 2 });
  expect(await picket(world, 'migrate --cancel a')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('service:a is not migrating'),
  });
  await asked(world, world.host(2).daemon?.restrict({ verb: 'lock' }));
  await asked(world, world.host(2).daemon?.restrict({ verb: 'standby', node: 'node1' }));
  expect(await picket(world, 'migrate --cancel a')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^service:a keeps running on node1; its migration was canceled/),
  });
  await asked(world, world.host(2).daemon?.restrict({ verb: 'unlock' }));
  await world.run(30_000);
  expect(places(world)).toBe('1 2');
});

test.each([
  ['drill node1 --yes', /^node1 passed the drill: fence method power powered it off in [\d.]+ s/],
  ['reboot node1', /service:a is running on node1\n$/],
])('%s exits when the guest is back', async (line, output) => {
  const world = await guestOnEachNode();
  const ran = await picket(world, line);
  expect(ran).toMatchObject({ code: 0, stdout: expect.stringMatching(output) });
  expect([powerLosses(world), places(world)]).toEqual([[1, 0], '1 2']);
});

test.each(
  ['reboot node1', 'reboot --all --yes', 'drill node1 --yes'].flatMap((line) => [
    [line, undefined] as const,
    [`${line} --timeout 30min`, true] as const,
  ]),
)('%s has a fixed limit only if the operator has set one', async (line, isFixed) => {
  const world = await guestOnEachNode();
  world.services.behave('service:a', 1, { migrate: 'hang' });
  expect((await picket(world, `${line} --no-wait`)).code).toBe(0);
  await world.until('it migrates', () => serviceOn(world, 2, 'service:a').state === 'migrating');
  const { reboot } = lastReboot(toLedger(readLedger(world.host(1).disk)?.records ?? []), 1) ?? {};
  expect([reboot?.patience, reboot?.isFixed]).toEqual([30 * 60_000, isFixed]);
});

test('a failed drill exits with 1', async () => {
  const world = await guestOnEachNode();
  world.apply({ kind: 'device', node: 1, mode: 'does-nothing' });
  const { code, stdout } = await picket(world, 'drill node1 --yes --json');
  expect([code, JSON.parse(stdout).drill.failed]).toEqual([
    1,
    expect.stringContaining('the power-off failed'),
  ]);
});

test('a rolling reboot that stops exits with 1, and --cancel dismisses it', async () => {
  const world = await guestOnEachNode();
  world.apply({ kind: 'behave', service: 'service:a', node: 1, operation: 'migrate', manner: 'fail' });
  expect(await picket(world, 'reboot --all --yes')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('has stopped: the reboot of node1 was aborted'),
  });
  expect(await picket(world, 'reboot --cancel')).toMatchObject({
    code: 0,
    stdout: 'The rolling reboot is canceled\n',
  });
});

test('a rolling reboot exits with 0 when the local node leaves as the last one', async () => {
  const { socketPath: socket, cluster, server } = await serve();
  cluster.status = () => {
    void setImmediate().then(() => server.close());
    return {
      ...cluster.document,
      rollingReboot: { who: '', since: 0, state: 'running', remaining: ['node1'] },
    };
  };
  expect(await runCli('picket', ['reboot', '--all', '--yes', '-q'], { socket })).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('node1 is the last'),
  });
});

test.each(['node1 --all', '--all --stop', '--cancel --dry-run'])(
  'reboot %s is a usage error',
  async (line) => {
    const { socketPath: socket, cluster } = await serve();
    expect((await runCli('picket', ['reboot', ...line.split(' ')], { socket })).code).toBe(2);
    expect(cluster.received).toEqual([]);
  },
);
