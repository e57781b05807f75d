/** The service controller: which nodes receive commands, and on which nodes it assumes that nothing runs. */
import { describe, expect, test } from 'vitest';
import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import type { Doubt } from '#src/cluster/ledger/merge-view.ts';
import { createServiceController, type ServiceController } from '#src/cluster/services/controller.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { createClock, createTimeline, type Timeline } from '#src/sim/clock.ts';
import { UNHINDERED } from '#test/cluster/support/unhindered.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { ledgerOf, record } from '#test/membership/support/samples.ts';
import { entry, NOW } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const WEB = 'service:web';
const NO_ANSWER: Performed = { kind: 'unknown', reason: 'no answer' };

interface Probe {
  readonly controller: ServiceController;
  readonly timeline: Timeline;
  /** `stop service:web@2` */
  readonly orders: readonly string[];
}

/** Node 1 coordinates a view with node 2 in a three-node cluster. Commands get no response. */
function coordinator(web: ServiceEntry, doubts: readonly Doubt[] = []): Probe {
  const timeline = createTimeline();
  const config = clusterConfig({ nodes: 3, services: [{ name: 'web' }] });
  const orders: string[] = [];
  const controller = createServiceController({
    memory: () => undefined,
    awaitsMemory: () => false,
    ...UNHINDERED,
    config: () => config,
    ledger: ledgerOf(record(WEB, web)),
    submit: async () => true,
    perform: async (node, service, operation) => {
      orders.push(`${operation} ${service}@${node}`);
      return NO_ANSWER;
    },
    startsBlocked: () => 'node3 is lost and not fenced yet',
    doubts,
    nodes: () => config.nodes,
    members: new Set([1, 2]),
    memberSince: new Map(),
    leaving: () => new Set(),
    clock: createClock(timeline, NOW, { over: false }),
    log: SILENT,
    changed: () => {},
  });
  controller.begin();
  return { controller, timeline, orders };
}

describe('a command', () => {
  test('to a member that does not respond is followed up', async () => {
    const { controller, timeline, orders } = coordinator(entry('started', { owner: 2 }));
    controller.apply(WEB, { type: 'disable' });
    await timeline.run(5_000, () => {});
    expect(orders.length).toBeGreaterThan(3);
    expect(new Set(orders)).toEqual(new Set([`stop ${WEB}@2`]));
  });

  test('to a non-member is not sent, and is not followed up forever', async () => {
    const { controller, timeline, orders } = coordinator(entry('started', { owner: 3 }));
    controller.apply(WEB, { type: 'disable' });
    await timeline.run(5_000, () => {});
    expect(orders).toEqual([]);
    // The fence resolves it.
    controller.ownerGone(3, 'fenced by node1');
    expect(controller.entry(WEB)).toMatchObject({ state: 'disabled', owner: 0 });
  });
});

describe('a service may be running on a node', () => {
  const cases: readonly (readonly [string, ServiceEntry, readonly Doubt[], boolean])[] = [
    ['that owns a service', entry('started', { owner: 2 }), [], true],
    ['about which a doubt is open', entry('started', { owner: 1 }), [{ service: WEB, node: 2 }], true],
    ['while a service is in error', entry('error', { owner: 1 }), [], true],
    ['not when the service is elsewhere', entry('started', { owner: 1 }), [], false],
    ['not for a doubt about another node', entry('started', { owner: 2 }), [], false],
  ];
  test.each(cases)('%s', (title, web, doubts, is) => {
    const node = title.includes('another') ? 1 : 2;
    const others = title.includes('another') ? [{ service: WEB, node: 2 }] : doubts;
    expect(coordinator(web, others).controller.mayRunOn(node)).toBe(is);
  });
});
