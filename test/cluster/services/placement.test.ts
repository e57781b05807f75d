/** Placement of services that are exclusive, kept apart, kept together, dependent, or need a healthy node. */
import { describe, expect, test } from 'vitest';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { explainService } from '#src/reporting/status/explain.ts';
import { explain } from '#src/resources/rules/placement.ts';
import { prefers } from '#test/cluster/support/cluster.ts';
import { type Bench, bench, type ServicesPlan } from '#test/cluster/support/services.ts';

async function settled(plan: ServicesPlan): Promise<Bench> {
  const made = bench(plan);
  made.controller.begin();
  await made.pass();
  return made;
}

/** The explanation of a service's placement, one line per node. */
function why({ controller }: Bench, id: string): readonly string[] {
  return explain(controller.ranks(id));
}

describe('an exclusive service', () => {
  test('gets a node that no other service may use', async () => {
    const made = await settled({
      nodes: 2,
      services: [{ name: 'a' }, { name: 'b' }, { name: 'alone', exclusive: 1 }],
    });
    expect(made.where()).toBe('a@2 b@2 alone@1');
    expect(why(made, 'service:a')[1]).toBe(
      'node1: not eligible: reserved for exclusive service service:alone',
    );
    expect(why(made, 'service:alone')[1]).toBe(
      'node2: not eligible: the service is exclusive, and this node runs service:a, service:b',
    );
  });

  test('waits and reports why if every node runs a service', async () => {
    const made = await settled({
      nodes: 2,
      services: [
        { name: 'a', priority: 1 },
        { name: 'b', priority: 1 },
        { name: 'alone', exclusive: 1 },
      ],
    });
    expect(made.where()).toBe('a@1 b@2');
    expect(made.controller.unplaced('service:alone')).toContain('exclusive, and this node runs service:a');
    made.controller.apply('service:a', { type: 'disable' });
    made.controller.evaluate();
    await made.pass();
    expect(made.where()).toBe('b@2 alone@1');
  });

  test('shares its node with its dependencies and with per-node instances', async () => {
    const base = (node: number) =>
      ({ name: `base@${node}`, id: `service:base@${node}`, only: node, instanceOf: 'service:base' }) as const;
    const made = await settled({
      nodes: 2,
      services: [
        base(1),
        base(2),
        { name: 'disk', domain: 'two' },
        { name: 'alone', exclusive: 1, depend: ['service:base', 'service:disk'] },
        { name: 'other' },
      ],
      domains: [prefers('two', 2, 1)],
    });
    expect(made.where()).toBe('base@1@1 base@2@2 disk@2 alone@2 other@1');
  });

  test('with the value 2 only prefers an empty node', async () => {
    const services = [
      { name: 'a', weight: 1 },
      { name: 'b', weight: 1 },
      { name: 'shy', exclusive: 2 } as const,
    ];
    expect((await settled({ nodes: 3, services })).where()).toBe('a@1 b@2 shy@3');
    expect((await settled({ nodes: 2, services })).where()).toBe('a@1 b@2 shy@1');
    const heavy = [
      { name: 'a', weight: 5 },
      { name: 'idle', weight: 0 },
      { name: 'shy', exclusive: 2 } as const,
    ];
    expect((await settled({ nodes: 3, services: heavy })).where()).toBe('a@1 idle@2 shy@3');
  });
});

describe('services that are kept apart', () => {
  test('wait for a node instead of sharing one', async () => {
    const db = { keepApart: 'db' };
    const made = await settled({
      nodes: 2,
      services: [
        { name: 'a', ...db },
        { name: 'b', ...db },
        { name: 'c', ...db },
      ],
    });
    expect(made.where()).toBe('a@1 b@2');
    expect(made.controller.unplaced('service:c')).toBe(
      'node1: not eligible: kept apart from service:a; node2: not eligible: kept apart from service:b',
    );
  });

  test('are separated by moving the later one when they are found together', async () => {
    const db = { keepApart: 'db' };
    const made = bench({
      nodes: 2,
      services: [
        { name: 'a', ...db },
        { name: 'b', ...db },
      ],
    });
    for (const id of ['service:a', 'service:b'])
      made.controller.apply(id, { type: 'reported', node: 1, state: 'running' });
    made.controller.begin();
    await made.pass();
    expect(made.where()).toBe('a@1 b@2');
    expect(made.orders).toEqual(['stop service:b@1', 'start service:b@2']);
  });
});

describe('services that are kept together', () => {
  const web = { keepTogether: 'web' };

  test('run on one node that is eligible for all of them', async () => {
    const made = await settled({
      nodes: 3,
      services: [
        { name: 'a', ...web },
        { name: 'b', ...web, domain: 'two' },
      ],
      domains: [{ ...prefers('two', 2), restricted: true }],
    });
    expect(made.where()).toBe('a@2 b@2');
  });

  test('move together when any of them is moved', async () => {
    const made = await settled({
      nodes: 2,
      services: [
        { name: 'a', ...web },
        { name: 'b', ...web },
      ],
    });
    expect(made.where()).toBe('a@1 b@1');
    expect(made.controller.companions('service:b')).toEqual(['service:a']);
    made.unhealthy.add(1);
    expect(made.controller.ranks('service:a', { withGroup: true }).map(({ eligible }) => eligible)).toEqual([
      true,
      true,
    ]);
  });

  test('move to a node that can run the service that failed too often', async () => {
    const made = await settled({
      nodes: 2,
      services: [
        { name: 'a', ...web, recovery: 'relocate' },
        { name: 'b', ...web },
      ],
    });
    made.controller.apply('service:a', { type: 'resource-failed', node: 1, reason: 'died' });
    made.controller.evaluate();
    await made.pass();
    expect(made.where()).toBe('a@2 b@2');
  });

  test('stay in place if no node can run the failed service', async () => {
    const made = await settled({
      nodes: 2,
      services: [
        { name: 'a', ...web, autostart: false },
        { name: 'b', ...web },
      ],
      succeeds: (operation, service) => operation !== 'start' || service !== 'service:a',
    });
    expect(made.where()).toBe('b@1');
    made.controller.apply('service:a', { type: 'enable', target: 0 });
    made.controller.evaluate();
    await made.pass(60_000);
    // The group moves once, and does not follow the service back to a node where it failed recently.
    expect(made.orders.filter((order) => order.startsWith('start service:b')).length).toBeLessThanOrEqual(2);
    expect(made.where()).toMatch(/^b@\d$/);
  });
});

test('a node whose storage hangs keeps its services, and starts no other until the storage returns', async () => {
  const made = await settled({ nodes: 2, services: [{ name: 'a' }, { name: 'b' }] });
  made.hung.add(2);
  made.leaving.add(1);
  made.controller.move('service:a', { why: 'node1 is leaving', must: true });
  await made.pass();
  expect(made.where()).toBe('b@2');
  expect(why(made, 'service:a')).toContain('node2: not eligible: /nas does not respond');
  made.hung.clear();
  made.controller.evaluate();
  await made.pass();
  expect(made.where()).toBe('a@2 b@2');
});

test.each([
  [[1], 'a@2 b@2'],
  [[1, 2], 'a@1 b@2'],
])('the nodes %j, which have failed the guest checks, are tried last', async (unfit, where) => {
  const made = await settled({ nodes: 2, unfit, services: [{ name: 'a' }, { name: 'b' }] });
  expect(made.where()).toBe(where);
});

test('a failback waits until the preferred node passes the guest checks', async () => {
  const unfit = [1];
  const services = [{ name: 'a', domain: 'first', autoFailback: 'on', failbackDelay: 0 }] as const;
  const made = await settled({ nodes: 2, unfit, domains: [prefers('first', 1, 2)], services });
  await made.pass(300_000);
  expect(made.where()).toBe('a@2');
  unfit.pop();
  await made.pass(70_000);
  expect(made.where()).toBe('a@1');
});

test('the only member is tried despite a fault of its storage', async () => {
  const made = bench({ nodes: 2, missing: [1], services: [{ name: 'a' }] });
  made.hung.add(2);
  made.controller.evaluate();
  await made.pass();
  expect(made.where()).toBe('a@2');
});

describe('a node that fails a health check', () => {
  const plan: ServicesPlan = { nodes: 2, services: [{ name: 'a', needs: ['br0'] }, { name: 'b' }] };

  test('loses only the services that need the check', async () => {
    const made = await settled(plan);
    expect(made.where()).toBe('a@1 b@2');
    made.unhealthy.add(1);
    made.controller.evaluate();
    await made.pass();
    expect(made.where()).toBe('a@2 b@2');
    expect(why(made, 'service:a')[1]).toBe('node1: not eligible: health check br0: no carrier');
    made.unhealthy.clear();
    made.controller.evaluate();
    await made.pass();
    expect(made.where()).toBe('a@2 b@2');
  });

  test('keeps services that no healthier node can run', async () => {
    const made = await settled(plan);
    made.unhealthy.add(1).add(2);
    made.controller.evaluate();
    await made.pass();
    expect(made.where()).toBe('a@1 b@2');
    expect(made.orders.filter((order) => order.startsWith('stop'))).toEqual([]);
  });

  test('stops no guest that no healthier node can run, even if the guest may be stopped for a move', async () => {
    const guest = { ...RESOURCE_DEFAULTS, type: 'simguest', name: 'a', id: 'simguest:a' };
    const resources = [{ ...guest, attributes: { migrate: 'fallback' } }];
    const made = await settled({ nodes: 2, services: [{ name: 'a', needs: ['br0'], resources }] });
    made.unhealthy.add(1).add(2);
    made.controller.evaluate();
    await made.pass();
    expect(made.where()).toBe('a@1');
    expect(made.orders.filter((order) => order.startsWith('stop'))).toEqual([]);
  });

  test('also loses the services that are kept together with an affected service', async () => {
    const web = { keepTogether: 'web' };
    const made = await settled({
      nodes: 2,
      services: [
        { name: 'a', needs: ['br0'], ...web },
        { name: 'b', ...web },
      ],
    });
    made.unhealthy.add(1);
    made.controller.evaluate();
    await made.pass();
    expect(made.where()).toBe('a@2 b@2');
  });
});

describe('load', () => {
  test('is counted by weight, as services come and go', async () => {
    const made = await settled({
      nodes: 2,
      services: [{ name: 'big', weight: 10 }, { name: 'a' }, { name: 'b' }, { name: 'c' }],
    });
    expect(made.where()).toBe('big@1 a@2 b@2 c@2');
    expect(why(made, 'service:a')).toEqual([
      'node2: eligible, current owner, 3 services',
      'node1: eligible, 1 service, load 10',
    ]);
  });

  test('excludes per-node instances', async () => {
    const services = [1, 2].map((node) => {
      return { name: `base@${node}`, id: `service:base@${node}`, only: node, instanceOf: 'service:base' };
    });
    const made = await settled({ nodes: 3, services: [...services, { name: 'a' }] });
    expect(made.where()).toBe('base@1@1 base@2@2 a@1');
  });
});

describe('a node that leaves', () => {
  test('stops its services in reverse start order, and its instances last', async () => {
    const only1 = [{ ...prefers('one', 1), restricted: true }];
    const made = await settled({
      nodes: 2,
      services: [
        { name: 'base@1', id: 'service:base@1', only: 1, instanceOf: 'service:base' },
        { name: 'first', priority: 5, domain: 'one' },
        { name: 'second', domain: 'one' },
      ],
      domains: only1,
    });
    made.leaving.add(1);
    made.controller.evaluate();
    await made.pass();
    expect(made.orders.slice(3)).toEqual([
      'stop service:second@1',
      'stop service:first@1',
      'stop service:base@1@1',
    ]);
    expect(made.controller.mayRunOn(1)).toBe(false);
  });
});

test('an explanation lists the rules, the ranked nodes, and what the service waits for', async () => {
  const made = await settled({
    nodes: 2,
    services: [
      { name: 'disk', autostart: false },
      {
        name: 'guest',
        depend: ['service:disk'],
        domain: 'first',
        exclusive: 1,
        needs: ['br0'],
        priority: 3,
        weight: 2,
      },
    ],
    domains: [prefers('first', 2, 1)],
  });
  const deps = {
    services: made.controller.index.services,
    placement: async (id: string) => ({
      entry: made.controller.entry(id),
      ranks: made.controller.ranks(id),
      waits: made.controller.unplaced(id),
    }),
    ledger: new Map(),
    domains: [prefers('first', 2, 1)],
    nodes: [1, 2].map((id) => ({ id, name: `node${id}` })),
  };
  const { code, explanations } = await explainService(deps, 'guest');
  expect(code).toBe('SUCCESS');
  expect(explanations).toEqual([
    {
      service: 'service:guest',
      state: 'stopped',
      owner: null,
      why: 'not started yet',
      waits: 'node2, node1: not eligible: depends on service:disk, which is disabled',
      rules: [
        'failover domain first: node2 (1), node1 (2)',
        'depends on service:disk on the same node',
        'exclusive: runs alone on its node',
        'needs br0',
        'priority 3',
        'weight 2',
      ],
      nodes: [
        {
          node: 'node2',
          eligible: false,
          owner: false,
          reasons: ['depends on service:disk, which is disabled'],
          summaries: ['depends on service:disk, which is disabled'],
        },
        {
          node: 'node1',
          eligible: false,
          owner: false,
          reasons: ['depends on service:disk, which is disabled'],
          summaries: ['depends on service:disk, which is disabled'],
        },
      ],
    },
  ]);
  expect(await explainService(deps, 'nil')).toMatchObject({ code: 'NOSERVICE', explanations: [] });
});
