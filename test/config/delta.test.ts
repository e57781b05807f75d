/** The resources that a change to cluster.xml stops and starts, for examples and for random changes. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createRegistry } from '#src/agents/registry.ts';
import { configDelta, type ServiceDelta, serviceDelta } from '#src/config/delta.ts';
import type { ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { resource, service } from '#test/resources/service-samples.ts';
import { SEEDED, toService, trees } from '#test/rgmanager/trees.ts';
import { agent, attribute } from './sample.ts';

const agents = createRegistry([
  agent('fs', [
    attribute('device'),
    attribute('options', { default: 'rw' }),
    attribute('quick_status', { ignored: 'the monitor is always quick' }),
    attribute('status_program', { reconfigurable: true }),
  ]),
]);

function withAttributes(tree: ResourceConfig, attributes: Readonly<Record<string, string>>): ResourceConfig {
  return { ...tree, attributes };
}

function delta(
  before: readonly ResourceConfig[],
  after: readonly ResourceConfig[],
): ServiceDelta | undefined {
  return serviceDelta(service({ resources: before }), service({ resources: after }), agents);
}

function message(found: ServiceDelta | undefined): readonly string[] {
  if (found === undefined) return [];
  const format = (op: string, list: readonly ResourceConfig[]): string[] =>
    list.map(({ id }) => `${op} ${id}`);
  return [
    ...format('stop', found.stop),
    ...format('start', found.start),
    ...format('reconfigure', found.reconfigure),
  ];
}

const web = [resource('ip:a'), resource('fs:data', resource('script:db'), resource('script:app'))];

describe('a changed service', () => {
  it('keeps running when only the order of its siblings changed', () => {
    const turned = [resource('fs:data', resource('script:app'), resource('script:db')), resource('ip:a')];
    expect(delta(web, turned)).toBeUndefined();
  });

  it('restarts a changed resource and its children in order', () => {
    const found = delta(web, [
      resource('ip:a'),
      withAttributes(web[1] ?? resource('fs:x'), { device: '/dev/sdb' }),
    ]);
    expect(message(found)).toEqual([
      ...['stop script:app', 'stop script:db', 'stop fs:data'],
      ...['start fs:data', 'start script:db', 'start script:app'],
    ]);
    expect(found?.changed).toEqual([{ resource: 'fs:data', attributes: ['device'] }]);
    expect(found?.stop.at(-1)?.attributes).toEqual({});
    expect(found?.start[0]?.attributes).toEqual({ device: '/dev/sdb' });
  });

  it('ignores explicit defaults and attributes without effect', () => {
    const bare = resource('fs:data');
    expect(delta([bare], [withAttributes(bare, { options: 'rw', quick_status: '1' })])).toBeUndefined();
    expect(message(delta([bare], [withAttributes(bare, { options: 'ro' })]))).toEqual([
      'stop fs:data',
      'start fs:data',
    ]);
  });

  it('applies reloadable attributes to a running resource', () => {
    const bare = resource('fs:data', resource('script:s'));
    const found = delta([bare], [withAttributes(bare, { status_program: '/bin/look' })]);
    expect(message(found)).toEqual(['reconfigure fs:data']);
    const more = delta([bare], [withAttributes(bare, { status_program: '/bin/look', device: '/dev/sdb' })]);
    expect(message(more)).toEqual(['stop script:s', 'stop fs:data', 'start fs:data', 'start script:s']);
  });

  it('restarts nothing for a changed interval, timeout or recovery policy', () => {
    const bare = resource('script:s');
    const action = { name: 'monitor', depth: 0, interval: 5_000, timeout: undefined } as const;
    expect(message(delta([bare], [{ ...bare, actions: [action] }]))).toEqual(['reconfigure script:s']);
    expect(message(delta([bare], [{ ...bare, independent: 'restart' }]))).toEqual(['reconfigure script:s']);
  });

  it('stops and starts a resource that moves to another parent', () => {
    const moved = [resource('ip:a', resource('script:app')), resource('fs:data', resource('script:db'))];
    const found = delta(web, moved);
    expect(message(found)).toEqual(['stop script:app', 'start script:app']);
    expect([found?.added, found?.removed, found?.changed]).toEqual([[], [], []]);
    expect(found?.moved).toEqual(['script:app']);
  });

  it('starts added resources and stops removed ones', () => {
    const found = delta(web, [resource('fs:data', resource('script:db'), resource('script:new'))]);
    expect(message(found)).toEqual(['stop ip:a', 'stop script:app', 'start script:new']);
    expect([found?.added, found?.removed]).toEqual([['script:new'], ['ip:a', 'script:app']]);
  });

  it('keeps running when only its own settings changed', () => {
    const found = serviceDelta(
      service({ resources: web }),
      service({ resources: web, domain: 'd', recovery: 'relocate', maxRestarts: 3 }),
      agents,
    );
    expect(message(found)).toEqual([]);
    expect(found?.settings.toSorted()).toEqual(['domain', 'max_restarts', 'recovery']);
  });
});

describe('a whole configuration', () => {
  const one = service({ id: 'service:one', name: 'one', resources: [resource('ip:a'), resource('fs:data')] });
  const two = service({ id: 'service:two', name: 'two', resources: [resource('ip:b')] });
  const guest = service({ id: 'vm:g', kind: 'vm', name: 'g', resources: [resource('vm:g')] });

  it('reports nothing for unchanged services', () => {
    expect(configDelta([one, two], [two, one], agents)).toEqual([]);
  });

  it('stops removed services in order before it starts added ones', () => {
    const found = configDelta([one], [two], agents);
    expect(found.map(({ service: id, change }) => `${id} ${change}`)).toEqual([
      'service:one removed',
      'service:two added',
    ]);
    expect(found.map(message)).toEqual([['stop ip:a', 'stop fs:data'], ['start ip:b']]);
  });

  it('leaves a removed guest running, unless a service takes it over', () => {
    const [left] = configDelta([guest], [], agents);
    expect([left?.leftAlone, message(left)]).toEqual([true, []]);
    const around = service({ id: 'service:g', name: 'g', resources: [resource('drbd:d'), resource('vm:g')] });
    const [taken, added] = configDelta([guest], [around], agents);
    expect([taken?.leftAlone, message(taken)]).toEqual([false, ['stop vm:g']]);
    expect(message(added)).toEqual(['start drbd:d', 'start vm:g']);
    const deep = { ...guest, resources: [resource('vm:g', resource('script:s'))] };
    expect(message(configDelta([deep], [], agents)[0])).toEqual(['stop script:s', 'stop vm:g']);
  });
});

/** Changes a tree at random. The numbers from `next` select the change to each resource. */
function mutate(resources: readonly ResourceConfig[], next: () => number): readonly ResourceConfig[] {
  const spare: ResourceConfig[] = [];
  const pass = (siblings: readonly ResourceConfig[]): readonly ResourceConfig[] => {
    const kept = siblings.flatMap((each) => {
      const children = pass(each.children);
      switch (next() % 12) {
        case 0:
          return [];
        case 1:
          return [{ ...each, children, attributes: { changed: String(next()) } }];
        case 2:
          spare.push({ ...each, children });
          return [];
        case 3:
          return [resource(`script:before-${each.id}`), { ...each, children }];
        case 4:
          return [{ ...each, children: [...children, ...spare.splice(0)] }];
        case 5:
          return children;
        default:
          return [{ ...each, children }];
      }
    });
    return next() % 3 === 0 ? kept.toReversed() : kept;
  };
  const mutated = pass(resources);
  return [...mutated, ...spare];
}

const changes = fc.tuple(trees, fc.array(fc.nat({ max: 1_000_000 }), { minLength: 200, maxLength: 200 }));

function changed([tree, dice]: readonly [Parameters<typeof toService>[0], readonly number[]]): {
  readonly before: ServiceConfig;
  readonly after: ServiceConfig;
} {
  let at = 0;
  const before = toService(tree);
  const next = (): number => {
    at += 1;
    return (dice[at % dice.length] ?? 0) + at;
  };
  return { before, after: { ...before, resources: mutate(before.resources, next) } };
}

/** Describes each startable resource with its ancestors. Equal descriptions mean the same running resource. */
function running(config: ServiceConfig): ReadonlyMap<string, string> {
  const all = new Set(startOrder(config));
  const found = new Map<string, string>();
  const walk = (siblings: readonly ResourceConfig[], below: string): void => {
    for (const each of siblings.filter((one) => all.has(one))) {
      const text = `${below}/${each.id}${JSON.stringify(each.attributes)}`;
      found.set(text, each.id);
      walk(each.children, text);
    }
  };
  walk(config.resources, '');
  return found;
}

describe('500 random changes', () => {
  it('give the same result as a fresh start, and touch nothing else', async () => {
    await fc.assert(
      fc.property(changes, (change) => {
        const { before, after } = changed(change);
        const found = serviceDelta(before, after, agents);
        const [old, now] = [running(before), running(after)];
        const gone = [...old].filter(([text]) => !now.has(text)).map(([, id]) => id);
        const come = [...now].filter(([text]) => !old.has(text)).map(([, id]) => id);
        expect((found?.stop ?? []).map(({ id }) => id).toSorted()).toEqual(gone.toSorted());
        expect((found?.start ?? []).map(({ id }) => id).toSorted()).toEqual(come.toSorted());
      }),
      SEEDED,
    );
  });

  it('never stop a parent before its child, start a child before its parent, or repeat a step', async () => {
    await fc.assert(
      fc.property(changes, (change) => {
        const { before, after } = changed(change);
        const found = serviceDelta(before, after, agents);
        const up = new Set(startOrder(before));
        for (const each of found?.stop ?? []) {
          expect(up.has(each)).toBe(true);
          expect(each.children.filter((child) => up.has(child))).toEqual([]);
          up.delete(each);
        }
        const ids = new Set([...up].map(({ id }) => id));
        for (const each of found?.start ?? []) {
          expect(ids.has(each.id)).toBe(false);
          const parent = startOrder(after).find(({ children }) => children.includes(each));
          expect(parent === undefined || ids.has(parent.id)).toBe(true);
          ids.add(each.id);
        }
        expect([...ids].toSorted()).toEqual(
          startOrder(after)
            .map(({ id }) => id)
            .toSorted(),
        );
      }),
      SEEDED,
    );
  });
});
