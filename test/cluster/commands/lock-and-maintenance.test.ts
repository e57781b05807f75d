/**
 * A locked cluster starts no services, and in maintenance mode all services are unmanaged. Both survive any failure.
 */
import { describe, expect, test } from 'vitest';
import type { CommandResult, RestrictVerb, ServiceVerb } from '#src/api/types/commands.ts';
import { mergeView } from '#src/cluster/ledger/merge-view.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import type { LocalState } from '#src/resources/service-entry.ts';
import {
  asked,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { coordinatorOn } from '#test/cluster/support/coordinator.ts';
import { mergeContext } from '#test/cluster/support/merge.ts';
import { epoch, incarnation, ledgerOf, member, nodeEntry, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';
import type { World } from '#test/simulator/world-type.ts';

const PLAN = {
  nodes: 2,
  services: [
    { name: 'a', domain: 'first' },
    { name: 'b', domain: 'first' },
  ],
  domains: [prefers('first', 1, 2)],
};

async function runDirective(world: World, at: number, verb: RestrictVerb, node?: string): Promise<void> {
  const command = { verb, who: 'root', ...(node === undefined ? {} : { node }) };
  expect(await asked(world, world.host(at).daemon?.restrict(command)), verb).toMatchObject({
    code: 'SUCCESS',
  });
}

function order(world: World, at: number, verb: ServiceVerb, service = 'a'): Promise<CommandResult> {
  return asked(world, world.host(at).daemon?.service({ verb, service }));
}

function crash(world: World, name: string): void {
  for (const node of world.where(`service:${name}`)) world.services.crash(`service:${name}`, node);
}

/** Partitions the cluster while fencing is impossible. */
async function split(world: World): Promise<void> {
  for (const { id } of world.hosts) world.power.setMode(id, 'fails');
  world.network.cut(1, 2);
  await world.until('each is on its own', () =>
    [1, 2].every((id) => statusOf(world, id).view?.members.length === 1),
  );
}

describe('a locked cluster', () => {
  test.each([1, 2])('does not fail services over until it is unlocked (command on node %i)', async (at) => {
    const world = await runningCluster(PLAN);
    await runDirective(world, at, 'lock');
    expect(statusOf(world, 3 - at).locked).toMatchObject({ who: 'root' });
    world.host(1).powerOff();
    await world.until('node 1 is fenced', () => statusOf(world, 2).nodes[0]?.standing === 'fenced');
    await world.run(30_000);
    expect(world.where('service:a')).toEqual([]);
    expect(statusOf(world, 2).waits.map(({ what }) => what)).toEqual([
      'the cluster is locked by root; no services are started',
    ]);
    await runDirective(world, 2, 'unlock');
    await world.run(5_000);
    expect(world.where('service:a')).toHaveLength(1);
  });

  test('still restarts services in place, and lets operators stop them', async () => {
    const world = await runningCluster(PLAN);
    await runDirective(world, 1, 'lock');
    crash(world, 'a');
    await world.until('a was restarted', () => world.services.starts.length === 3);
    expect(await order(world, 2, 'disable', 'b')).toMatchObject({ code: 'SUCCESS' });
    expect(world.services.starts).toEqual(['service:a@1', 'service:b@1', 'service:a@1']);
  });

  test.each(['enable', 'restart', 'relocate'] as const)('refuses to %s, and stops nothing', async (verb) => {
    const world = await runningCluster(PLAN);
    await runDirective(world, 1, 'lock');
    const response = await order(world, 2, verb);
    expect(response).toMatchObject({ code: 'AGAIN' });
    expect(response.message).toContain('picket unlock');
    expect(world.services.stops).toEqual([]);
  });

  test.each(['restart', 'relocate'] as const)('refuses a queued %s, and stops nothing', async (verb) => {
    const world = await runningCluster(PLAN);
    world.services.behave('service:a', 1, { stop: 'slow' });
    crash(world, 'a');
    await world.until('it is being stopped', () => serviceOn(world, 1, 'service:a').state === 'recovering');
    const waiting = world.host(2).daemon?.service({ verb, service: 'a' });
    await world.run(500);
    await runDirective(world, 1, 'lock');
    const response = await asked(world, waiting);
    expect(response).toMatchObject({ code: 'AGAIN' });
    expect(response.message).toContain('picket unlock');
    await world.run(20_000);
    expect(world.services.stops).toEqual(['service:a@1']);
    expect(world.where('service:a')).toEqual([1]);
  });

  test('is still locked after all nodes have lost power', async () => {
    const world = await runningCluster(PLAN);
    await runDirective(world, 2, 'lock');
    for (const node of [1, 2]) world.host(node).powerOff();
    await world.run(2_000);
    world.powerOnAll();
    await world.until('both are members', () =>
      world.hosts.every(({ daemon }) => daemon?.status().view?.members.length === 2),
    );
    await world.run(30_000);
    expect(world.where('service:a')).toEqual([]);
    await runDirective(world, 1, 'unlock');
    await world.until('all runs', () => isWhole(world));
  });

  test('explains to a command in progress why its service does not start', async () => {
    const world = await runningCluster({ ...PLAN, services: [{ name: 'a', autostart: false }] });
    world.services.behave('service:a', 1, { start: 'fail' });
    world.services.behave('service:a', 2, { start: 'fail' });
    const enable = world.host(1).daemon?.service({ verb: 'enable', service: 'a' });
    await world.run(50);
    await runDirective(world, 1, 'lock');
    expect(await asked(world, enable)).toMatchObject({ code: 'AGAIN' });
  });
});

describe('maintenance', () => {
  test.each([1, 2])(
    'suspends management of all services, and resumes it afterward (command on node %i)',
    async (at) => {
      const world = await runningCluster(PLAN);
      await runDirective(world, at, 'maintenance-on');
      crash(world, 'a');
      await world.run(60_000);
      expect(world.where('service:a')).toEqual([]);
      expect(world.services.starts).toHaveLength(2);
      for (const verb of ['enable', 'disable', 'stop', 'restart', 'relocate'] as const)
        expect(await order(world, 2, verb), verb).toMatchObject({ code: 'FROZEN' });
      expect(world.services.stops).toEqual([]);
      await runDirective(world, 3 - at, 'maintenance-off');
      await world.until('a runs again', () => world.where('service:a').length === 1);
      expect(world.services.starts).toEqual(['service:a@1', 'service:b@1', 'service:a@1']);
    },
  );

  test('fences a lost node, but starts its services only after maintenance ends', async () => {
    const world = await runningCluster(PLAN);
    await runDirective(world, 2, 'maintenance-on');
    world.host(1).powerOff();
    await world.until('node 1 is fenced', () => statusOf(world, 2).nodes[0]?.standing === 'fenced');
    await world.run(30_000);
    expect(world.services.starts).toHaveLength(2);
    expect(serviceOn(world, 2, 'service:a')).toMatchObject({ state: 'stopped', frozen: false });
    expect(serviceOn(world, 2, 'service:a').why).toContain('maintenance');
    await runDirective(world, 2, 'maintenance-off');
    await world.until('a runs', () => world.where('service:a').length === 1);
  });

  test('keeps frozen services frozen afterward, unless they were thawed during maintenance', async () => {
    const world = await runningCluster(PLAN);
    for (const name of ['a', 'b']) await order(world, 1, 'freeze', name);
    await runDirective(world, 1, 'maintenance-on');
    expect(await order(world, 1, 'thaw', 'b')).toMatchObject({ code: 'SUCCESS' });
    await runDirective(world, 1, 'maintenance-off');
    expect(['a', 'b'].map((name) => serviceOn(world, 2, `service:${name}`).frozen)).toEqual([true, false]);
    crash(world, 'a');
    crash(world, 'b');
    await world.run(30_000);
    expect(world.services.starts.slice(2)).toEqual(['service:b@1']);
  });

  test('prevents a node with services from leaving, and reports the remedy', async () => {
    const world = await runningCluster(PLAN);
    await runDirective(world, 1, 'maintenance-on');
    expect(await asked(world, world.host(1).leave())).toContain('picket maintenance off');
    await runDirective(world, 1, 'maintenance-off');
    expect(await asked(world, world.host(1).leave())).toBeUndefined();
  });

  describe('a disabled service that is started manually', () => {
    const lock = { on: true, who: 'root', since: 1 };
    const disabled = ledgerOf(record('maintenance', lock), record('service:web', entry('disabled')));

    test('is found running by a new view and is not stopped', () => {
      const acceptance = (id: number, state: LocalState): Acceptance => {
        const services = [{ service: 'service:web', state, reason: '' }];
        return { member: member(id), known: [], view: epoch(8), ledger: disabled, services };
      };
      const acceptances = [acceptance(1, 'running'), acceptance(2, 'stopped')];
      const members = [member(1), member(2)];
      const input = { epoch: epoch(9), members, acceptances, startUp: false };
      const merged = mergeView(input, mergeContext([{ name: 'web' }]));
      expect(merged.get('service:web')?.value).toMatchObject({
        state: 'started',
        owner: 1,
        after: 'disable',
        frozen: false,
      });
    });

    const found = entry('started', { after: 'disable' });

    test('is stopped by the current coordinator when maintenance ends', async () => {
      const members = [1, 2].map((id) => record(`node:${id}`, nodeEntry('member', incarnation(id))));
      const ledger = ledgerOf(...members, record('maintenance', lock), record('service:web', found));
      const { coordinator, orders } = coordinatorOn(ledger, { committed: true });
      expect(orders).toEqual([]);
      await coordinator.directives.issue('maintenance', { ...lock, on: false }).committed;
      await expect.poll(() => orders).toEqual(['stop service:web on 1']);
      const later = coordinatorOn(ledgerOf(...members, record('service:web', found)), { committed: true });
      await expect.poll(() => later.orders).toEqual(['stop service:web on 1']);
    });
  });
});

describe('when two partitions merge, the restricting directive wins:', () => {
  const directives = [
    ['lock', 'unlock', (world: World, node: number) => statusOf(world, node).locked !== undefined],
    [
      'maintenance-on',
      'maintenance-off',
      (world: World, node: number) => statusOf(world, node).maintenance !== undefined,
    ],
    [
      'standby',
      'online',
      (world: World, node: number) => statusOf(world, node).nodes[1]?.standby !== undefined,
    ],
  ] as const;

  test.each(directives)('%s', async (restrict, lift, stands) => {
    const world = await runningCluster(PLAN);
    const node = restrict === 'standby' ? 'node2' : undefined;
    await runDirective(world, 1, restrict, node);
    await split(world);
    // The directive is repeated in one partition and lifted in the other.
    await runDirective(world, 2, lift, node);
    await runDirective(world, 1, lift, node);
    await runDirective(world, 1, restrict, node);
    world.network.heal();
    for (const { id } of world.hosts) world.power.setMode(id, 'ok');
    await world.until('both are members', () =>
      world.hosts.every(({ daemon }) => daemon?.status().view?.members.length === 2),
    );
    expect([1, 2].map((at) => stands(world, at))).toEqual([true, true]);
  });

  test.each(directives)(
    '%s that was lifted while a node was offline is not restored',
    async (restrict, lift, stands) => {
      const world = await runningCluster(PLAN);
      const node = restrict === 'standby' ? 'node2' : undefined;
      await runDirective(world, 1, restrict, node);
      world.host(2).powerOff();
      await world.until('node 2 is fenced', () => statusOf(world, 1).nodes[1]?.standing === 'fenced');
      await runDirective(world, 1, lift, node);
      world.host(2).powerOn();
      await world.until('both are members', () => isWhole(world), 90_000);
      expect([1, 2].map((at) => stands(world, at))).toEqual([false, false]);
    },
  );
});
