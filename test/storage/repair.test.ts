/** The results of `picket node rebuild`, `picket disk verify` and `picket drbd resolve`. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Plan } from '#src/admin/storage/plan.ts';
import { runPlan } from '#src/apps/cli/storage/run-plan.ts';
import { diskVerify, drbdResolve, guestCreate, nodeRebuild } from './commands.ts';
import { adjust } from './model/drbd.ts';
import { volumeAt } from './model/lvm.ts';
import { replicaOf, replicate } from './model/replication.ts';
import { run } from './model/run.ts';
import { GIB, type World } from './model/state.ts';
import {
  addVolume,
  bareWorld,
  contentsOf,
  cutLink,
  disable,
  populatedWorld,
  replaceDisk,
  replaceServer,
  splitBrain,
  stateOf,
  succeed,
} from './worlds.ts';

describe('node rebuild', () => {
  test('resyncs one disk at a time by priority, and reports the remaining time', async () => {
    const world = await populatedWorld();
    await succeed(world, guestCreate('urgent', { attributes: { priority: '10' } }));
    replaceServer(world);
    const [, host] = world.hosts;
    const resyncing = new Set<string>();
    const observe = () =>
      resyncing.add(
        [...host.resources.keys()]
          .filter((name) => replicaOf(world, host, name).metadata.outOfSync > 0)
          .join(),
      );
    const { ok, output } = await run(world, nodeRebuild(), { observe });
    expect(ok).toBe(true);
    expect([...resyncing]).toEqual(['', 'urgent', 'db', 'web', 'spare']);
    const progress = output.filter((line) => line.includes('%'));
    expect(progress[0]).toMatch(/31 % of 2 GiB, 64 MiB\/s, 22 s remaining \(.* for all disks\)$/);
    expect(progress.at(-1)).toMatch(/93 % of 2 GiB, 64 MiB\/s, 2.* s remaining$/);
  });

  test('fails while the second copies belong to a removed node, and rebuilds them once they are reassigned', async () => {
    const world = await populatedWorld();
    replaceServer(world);
    const [{ files }] = world.hosts;
    const reassigned = [...files].filter(([path]) => path.endsWith('.res'));
    for (const [path, file] of reassigned)
      files.set(path, { ...file, content: file.content.replace('node2', 'old').replace('.2:', '.9:') });
    expect(await run(world, nodeRebuild())).toMatchObject({
      ok: false,
      rebuilt: [],
      message: expect.stringContaining('web.res assigns a copy to old, which is not a cluster node'),
    });
    for (const [path, file] of reassigned) files.set(path, file);
    await succeed(world, nodeRebuild());
    expect(contentsOf(world, 'web')).toEqual(['data of web', 'data of web']);
  });

  test('fails if no node has the definition of a disk that a service needs', async () => {
    const world = await populatedWorld();
    replaceServer(world);
    world.hosts[0].files.delete('/etc/drbd.d/web.res');
    expect(await run(world, nodeRebuild())).toMatchObject({ ok: false, rebuilt: ['db', 'spare'] });
  });

  test('does not report copies on a node that has none', async () => {
    expect((await succeed(bareWorld(), nodeRebuild())).message).toContain(
      'No DRBD resource has a copy on node2',
    );
  });

  test('copies the CD images before a guest could fail over', async () => {
    const world = await populatedWorld();
    replaceServer(world);
    const { output } = await succeed(world, nodeRebuild());
    const lastCopy = output.findLastIndex((line) => line.includes('.iso'));
    expect(lastCopy).toBeGreaterThan(0);
    expect(lastCopy).toBeLessThan(output.findIndex((line) => line.includes('%')));
  });

  test('rebuilds the disks even if the CD images do not fit', async () => {
    const world = await populatedWorld();
    replaceServer(world);
    const [, host] = world.hosts;
    host.files.set('/var/lib/libvirt/images/large', { content: '', mode: 0o600, size: 50 * GIB });
    const { ok, message, output } = await run(world, nodeRebuild());
    expect(ok).toBe(false);
    expect(message).toMatch(/^The CD images cannot be copied: .* on node2 has .* free/);
    expect(output.join('\n')).not.toContain('.iso');
    expect(replicaOf(world, host, 'web').metadata.outOfSync).toBe(0);
  });

  test('restores the configuration, the CD images and the tags', async () => {
    const world = await populatedWorld();
    replaceServer(world);
    await succeed(world, nodeRebuild());
    const [source, target] = world.hosts;
    for (const [path, file] of source.files)
      if (/^\/(etc|var)\//.test(path)) expect(target.files.get(path), path).toEqual(file);
    expect(volumeAt(world, target, 'vg0/web').tags).toEqual(['picket']);
    expect((await succeed(world, nodeRebuild())).changes).toEqual([]);
  });

  test('does not copy from a stale source until the operator accepts its data', async () => {
    const world = await populatedWorld();
    disable(world, 'service:web');
    replaceDisk(world);
    world.stale = ['node1'];
    expect(await run(world, nodeRebuild())).toMatchObject({
      ok: false,
      rebuilt: ['db', 'spare'],
      message: expect.stringMatching(/on node1 may be outdated.*--accept-outdated web/),
    });
    expect(contentsOf(world, 'web')).toEqual(['data of web']);
    await succeed(world, nodeRebuild('node2', [], ['web']));
    expect(contentsOf(world, 'web')).toEqual(['data of web', 'data of web']);
  });

  test('copies the disk of a stopped guest if picketd reports it as current', async () => {
    const world = await populatedWorld();
    disable(world, 'service:web');
    replaceDisk(world);
    await succeed(world, nodeRebuild());
    expect(contentsOf(world, 'web')).toEqual(['data of web', 'data of web']);
  });

  test.each(['web', 'web.rebuilding'])('does not write to a foreign volume named %s', async (name) => {
    const world = await populatedWorld();
    const [, host] = world.hosts;
    host.resources.delete('web');
    host.groups.get('vg0')?.volumes.delete('web');
    addVolume(host, `vg0/${name}`, { size: 3 * GIB, content: 'foreign data' });
    replicate(world);
    const before = stateOf(world);
    expect((await run(world, nodeRebuild())).ok).toBe(false);
    expect(stateOf(world)).toEqual(before);
  });

  test('reports a stalled resync', async () => {
    const world = await populatedWorld();
    replaceDisk(world);
    cutLink(world);
    expect((await run(world, nodeRebuild())).message).toContain('the resync is making no progress');
  });
});

describe('disk verify', () => {
  test('reports identical copies', async () => {
    const disks = ['db', 'web', 'spare'].map((name) => ({ name, state: 'identical' }));
    expect(await run(await populatedWorld(), diskVerify())).toMatchObject({ ok: true, disks });
  });

  test('reports the blocks that differ, and leaves them unchanged', async () => {
    const world = await populatedWorld();
    volumeAt(world, world.hosts[1], 'vg0/web').content = 'damaged';
    expect(await run(world, diskVerify('web', 'db'))).toMatchObject({
      ok: false,
      message: expect.stringContaining('web: the copies differ in 8 KiB (8 KiB at byte 1048576)'),
      disks: [{ state: 'different', ranges: [{ device: '/dev/drbd1' }] }, { state: 'identical' }],
    });
    expect(contentsOf(world, 'web')).toEqual(['data of web', 'damaged']);
  });

  test('reports an aborted verification, even if the log shows an earlier success', async () => {
    const world = await populatedWorld();
    await succeed(world, diskVerify('web'));
    const observe = () =>
      world.hosts.some(({ resources }) => (resources.get('web')?.verified ?? 0) > 50) && cutLink(world);
    expect(await run(world, diskVerify('web'), { observe })).toMatchObject({
      ok: false,
      message: expect.stringContaining('the verification was aborted'),
    });
  });

  test('does not adopt a running verification, which may cover only a slice', async () => {
    const world = await populatedWorld();
    for (const host of world.hosts) replicaOf(world, host, 'web').resource.verified = 99;
    const { changes } = await succeed(world, diskVerify('web'));
    expect(changes.join()).toContain('--start=0');
  });

  test('starts on the Secondary', async () => {
    const world = await populatedWorld();
    await succeed(world, diskVerify('web'));
    const sources = world.hosts.filter(({ kernelLog }) => kernelLog.join().includes('Online verify'));
    expect(sources.map(({ resources }) => resources.get('web')?.role)).toEqual(['Secondary']);
  });

  test('skips disconnected copies', async () => {
    const world = await populatedWorld();
    cutLink(world);
    expect(await run(world, diskVerify('web'))).toMatchObject({
      ok: false,
      changes: [],
      disks: [{ state: 'unverified' }],
    });
  });
});

test('drbd resolve names the remedy if it was interrupted while DRBD 9 had no peer', async () => {
  const world = Object.assign(await populatedWorld(), { drbdVersion: 9 as const });
  splitBrain(world, 'spare');
  const resolve = drbdResolve('spare', 'node2', false);
  const { changes } = await succeed(structuredClone(world), resolve);
  await run(world, resolve, { crashAfter: changes.findIndex((one) => one.includes('del-peer')) + 1 });
  expect((await run(world, resolve)).message).toContain('on node1. Run there: drbdadm adjust spare');
  adjust(world, world.hosts[0], 'spare');
  await succeed(world, resolve);
  expect(contentsOf(world, 'spare')).toEqual(['changes of node1', 'changes of node1']);
});

/** Runs `picket drbd resolve web --discard node2`, and presses Ctrl-C as soon as `isDue`. Returns the error. */
async function interruptedResolve(world: World, isDue: () => boolean): Promise<unknown> {
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => stderr.mockRestore());
  let pending: Plan['pending'];
  let error: unknown;
  let hasPressed = false;
  const result = () => ({ ok: true, message: '' });
  const faults = {
    isDisconnected: false,
    observe(): void {
      if (hasPressed || !isDue()) return;
      hasPressed = true;
      process.emit('SIGINT');
      // The signal also terminates ssh and the helpers.
      faults.isDisconnected = true;
    },
  };
  await run(
    world,
    async (cluster) => {
      const session = {
        current: async () => cluster,
        cancelAfterward(given: typeof pending) {
          pending = given;
        },
      };
      error = await runPlan(session, drbdResolve('web', 'node2'), { yes: true }).catch(
        (thrown: unknown) => thrown,
      );
      return { steps: [], result };
    },
    faults,
  );
  await succeed(world, async (cluster) => ({
    steps: [{ text: '', run: async () => pending?.cancel(cluster) }],
    result,
  }));
  return error;
}

describe.each([8, 9] as const)('drbd resolve on DRBD %i', (drbdVersion) => {
  test('discards nothing when the link recovers after Ctrl-C', async () => {
    const world = Object.assign(await populatedWorld(), { drbdVersion });
    splitBrain(world);
    cutLink(world);
    const error = await interruptedResolve(
      world,
      () => world.hosts[1].resources.get('web')?.discards === true,
    );
    world.isLinkUp = true;
    for (const host of world.hosts) adjust(world, host, 'web');
    replicate(world);
    expect(contentsOf(world, 'web')).toEqual(['changes of node1', 'changes of node2']);
    expect(error).toMatchObject({ exitCode: 130 });
  });

  test('stays connected after Ctrl-C during the resync', async () => {
    const world = Object.assign(await populatedWorld(), { drbdVersion });
    splitBrain(world);
    const network = () => world.hosts[1].resources.get('web')?.network;
    expect(await interruptedResolve(world, () => network() === 'Connected')).toMatchObject({ exitCode: 130 });
    expect(network()).toBe('Connected');
  });

  test('continues the resync when the link recovers after Ctrl-C', async () => {
    const world = Object.assign(await populatedWorld(), { drbdVersion });
    splitBrain(world);
    const network = () => world.hosts[1].resources.get('web')?.network;
    await interruptedResolve(world, () => {
      if (network() === 'Connected') cutLink(world);
      return !world.isLinkUp;
    });
    world.isLinkUp = true;
    replicate(world);
    expect(network()).toBe('Connected');
  });

  test('cancels an interrupted request to discard the other copy', async () => {
    const world = Object.assign(await populatedWorld(), { drbdVersion });
    splitBrain(world, 'spare');
    const first = drbdResolve('spare', 'node2', false);
    const { changes } = await succeed(structuredClone(world), first);
    await run(world, first, {
      crashAfter: changes.findIndex((one) => one.includes('--discard-my-data')) + 1,
    });
    expect((await succeed(world, drbdResolve('spare', 'node1', false))).destroys).toBe('node1');
    expect(contentsOf(world, 'spare')).toEqual(['changes of node2', 'changes of node2']);
    expect(contentsOf(world, 'spare.split1')).toEqual([]);
  });

  test('discards nothing when the link recovers after the command has failed', async () => {
    const world = Object.assign(await populatedWorld(), { drbdVersion });
    splitBrain(world);
    cutLink(world);
    expect((await run(world, drbdResolve('web', 'node2'))).message).toContain('did not connect');
    world.isLinkUp = true;
    for (const host of world.hosts) adjust(world, host, 'web');
    replicate(world);
    expect(contentsOf(world, 'web')).toEqual(['changes of node1', 'changes of node2']);
  });
});
