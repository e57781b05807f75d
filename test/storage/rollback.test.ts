/** When one call fails, the new storage exists on all nodes or on none, and the command can be repeated. */
import { describe, expect, test } from 'vitest';
import type { Planner } from '#src/apps/cli/storage/run-plan.ts';
import { CDROMS, diskCreate, diskInit, guestCreate } from './commands.ts';
import { run } from './model/run.ts';
import { GIB, type World } from './model/state.ts';
import { bareWorld, contentsOf, cutLink, DESIGNS, populatedWorld, stateOf, succeed } from './worlds.ts';

/** `view` selects the part of the state that a rollback must restore. */
async function failEachChange(
  initial: World,
  command: Planner,
  disk: string,
  view: (world: World) => unknown,
): Promise<void> {
  const reference = structuredClone(initial);
  const { changes } = await succeed(reference, command);
  for (const [failAt, change] of changes.entries()) {
    const world = structuredClone(initial);
    const { message, output } = await run(world, command, { failAt });
    expect(message, change).toContain('injected failure');
    expect(message, change).not.toContain('rollback also failed');
    if (output.some((line) => line.endsWith('as complete')))
      expect(contentsOf(world, disk), change).toEqual(contentsOf(reference, disk));
    else expect(view(world), change).toEqual(view(initial));
    await succeed(world, command);
    expect(stateOf(world), change).toEqual(stateOf(reference));
  }
}

describe.each(DESIGNS)('with the %s design', (design) => {
  test('disk init creates its groups and resources on all nodes or none', async () => {
    // SSH keys and host settings are kept.
    await failEachChange(bareWorld(), diskInit(design), 'storage', ({ hosts }) =>
      stateOf(
        hosts.map(({ groups, resources, files }) => [
          groups,
          resources,
          files.has('/etc/drbd.d/storage.res'),
        ]),
      ),
    );
  });

  test.each([
    ['disk create', diskCreate('new')],
    ['guest create', guestCreate('new', CDROMS)],
  ])('%s leaves a complete disk or nothing', async (_name, command) => {
    await failEachChange(await populatedWorld(design), command, 'new', stateOf);
  });
});

test('a second disk that cannot be completed is removed, and the first one is kept', async () => {
  const initial = await populatedWorld();
  const create = guestCreate('new', { moreDisks: [GIB] });
  const { changes } = await succeed(structuredClone(initial), create);
  const failAt = changes.findIndex((change) => /create-md.*new-disk2/.test(change));
  expect((await run(initial, create, { failAt })).message).toContain('rolled back');
  expect(['new', 'new-disk2'].map((name) => contentsOf(initial, name).length)).toEqual([2, 0]);
});

test('a disk that cannot connect is rolled back, and the message names its port', async () => {
  const world = await populatedWorld();
  cutLink(world);
  const before = stateOf(world);
  expect((await run(world, diskCreate('new'))).message).toMatch(
    /Allow TCP port 7792 between 198.51.100.1 and 198.51.100.2.*rolled back/s,
  );
  expect(stateOf(world)).toEqual(before);
});
