/** Running services stay monitored while the ledger changes, and a failure is reported until it is handled. */
import { describe, expect, test } from 'vitest';
import { createOrderExecutor } from '#src/cluster/services/order-executor.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { LocalServices } from '#src/resources/node/local-types.ts';
import { asked, prefers, runningCluster } from '#test/cluster/support/cluster.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { ledgerOf, record, view } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';

test('a dead service is detected although the ledger changes constantly', async () => {
  const world = await runningCluster({
    nodes: 2,
    services: [
      { name: 'web', domain: 'second' },
      { name: 'db', domain: 'first' },
    ],
    domains: [prefers('first', 1, 2), prefers('second', 2, 1)],
  });
  world.services.crash('service:web', 2);
  const crashed = world.now;
  const { daemon } = world.host(1);
  for (let change = 0; world.services.starts.length === 2 && world.now - crashed < 60_000; change++) {
    const verb = change % 2 === 0 ? 'freeze' : 'thaw';
    await asked(world, daemon?.service({ verb, service: 'db' }));
    await world.run(2_000);
  }
  // Its monitor runs every 10 s.
  expect(world.now - crashed).toBeLessThan(20_000);
  expect(world.services.starts.at(-1)).toBe('service:web@2');
});

describe('a member that follows the ledger', () => {
  /** Node 1 with the given ledger, and the services that it adopted, in order. */
  function node1() {
    let ledger: Ledger = ledgerOf();
    const adopted: string[] = [];
    const released: string[] = [];
    const reports: string[] = [];
    const inUse: string[] = [];
    const clock = manualClock();
    const local = {
      inUse: () => inUse,
      setFrozen() {},
      adopt: (id: string) => void adopted.push(id),
      release: (id: string) => void released.push(id),
      breakOff() {},
      prerequisites: { check() {}, unready: () => new Map(), known: () => [] },
      parts: () => [],
    } as unknown as LocalServices;
    const executor = createOrderExecutor({
      emit: () => {},
      nodeName: String,
      self: 1,
      boot: 'b',
      target: () => undefined,
      confirmed: () => undefined,
      restarting: () => false,
      forbidsStart: () => undefined,
      heldBack: () => undefined,
      agreement: () => ({ ledger, activeView: view(3, 1, 1, 2), version: 1 }) as unknown as Agreement,
      local,
      services: () => ['service:web'],
      async sendReport({ service }) {
        reports.push(service);
        return true;
      },
      clock,
      log: SILENT,
    });
    return {
      adopted,
      released,
      reports,
      inUse,
      followAgain: () => executor.follow(),
      fails: (service: string) => executor.failed(service, 'sim:httpd', 'gone'),
      async run(ms: number) {
        clock.advance(ms);
        await new Promise((turn) => setImmediate(turn));
      },
      follow(...states: readonly Parameters<typeof entry>[]): void {
        for (const [state, fields] of states) {
          ledger = ledgerOf(record('service:web', entry(state, fields)));
          executor.follow();
        }
      },
    };
  }

  test('adopts a running service once, so a failed service is never treated as running again', () => {
    const node = node1();
    node.follow(['started'], ['started', { frozen: true }], ['started'], ['started', { why: 'else' }]);
    expect(node.adopted).toEqual(['service:web']);
  });

  test('adopts the service again after it ran elsewhere or was restarted', () => {
    const node = node1();
    node.follow(['started'], ['started', { owner: 2 }], ['started']);
    expect(node.adopted).toHaveLength(2);
    node.follow(['recovering'], ['starting'], ['started'], ['started']);
    expect(node.adopted).toHaveLength(3);
  });

  test('releases a service with an unchanged record again only if it is in use here', () => {
    const node = node1();
    node.follow(['started', { owner: 2 }]);
    node.followAgain();
    expect(node.released).toHaveLength(1);
    node.inUse.push('service:web');
    node.followAgain();
    expect(node.released).toHaveLength(2);
  });

  test('stops vouching for a service that the ledger records elsewhere or as stopped', () => {
    const node = node1();
    node.follow(['started'], ['failed'], ['recovering']);
    expect(node.released).toEqual([]);
    node.follow(['disabled', { owner: 0 }], ['started', { owner: 2 }]);
    expect(node.released).toEqual(['service:web', 'service:web']);
  });

  test('reports a failure once a second until it is handled, however often it is detected', async () => {
    const node = node1();
    node.follow(['started']);
    for (let found = 0; found < 3; found++) {
      node.fails('service:web');
      await node.run(300);
    }
    node.reports.length = 0;
    for (let tenths = 0; tenths < 50; tenths++) await node.run(100);
    expect(node.reports).toHaveLength(5);
    node.follow(['recovering']);
    await node.run(1_000);
    expect(node.reports).toHaveLength(5);
  });
});
