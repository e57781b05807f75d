/** A change of many services must not keep the thread that sends the heartbeats busy. */
import { expect, test } from 'vitest';
import type { Clock } from '#src/base/ports.ts';
import { heldBy } from '#src/cluster/config/held-back.ts';
import { MOST_STEPS } from '#src/cluster/config/rollout.ts';
import { type ChangingService, pendingChange } from '#src/cluster/ledger/config-record.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { findService } from '#src/config/services/find.ts';
import { hostObjections } from '#src/resources/node/host-objections.ts';
import { runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { follows, nextVersion, push, res, svc } from '#test/cluster/support/configs.ts';

const COUNT = 200;
const SERVICES = Array.from({ length: COUNT }, (_, index) => ({
  id: `service:s${index}`,
  resources: [{ id: `ip:${index}`, type: 'ip', name: `${index}`, attributes: {}, children: [] }],
})) as unknown as readonly ServiceConfig[];

test('a query for each service does not scan all services or all changes', () => {
  let reads = 0;
  const counted = <Item>(list: readonly Item[]): readonly Item[] =>
    new Proxy(list, {
      get(target, key) {
        reads += 1;
        return Reflect.get(target, key);
      },
    });
  const services = counted(SERVICES);
  const changing = counted<ChangingService>(
    SERVICES.map(({ id }, index) => ({
      service: id,
      what: 'changed',
      stops: [index === 0 ? 'ip:1' : `old:${index}`],
    })),
  );
  const record = { version: 2, digest: 'd', at: 0, by: '', why: '', changing };
  for (const service of SERVICES) {
    expect(findService(services, service.id)).toBe(service);
    expect(pendingChange(record, service.id)?.service).toBe(service.id);
  }
  expect(SERVICES.flatMap((one) => heldBy(one, changing) ?? [])).toEqual(['service:s0 still holds ip:1']);
  expect(reads).toBeLessThan(10 * COUNT);
});

test('timers run while the resources are checked against the host', async () => {
  let now = 0;
  let pausedAt = 0;
  let longest = 0;
  const clock: Clock = {
    now: () => now,
    wall: () => now,
    after(_, fn) {
      pausedAt = now;
      queueMicrotask(fn);
      return () => {};
    },
  };
  const objection = async (service: string): Promise<string | undefined> => {
    now += 1;
    longest = Math.max(longest, now - pausedAt);
    return service === 'service:s7' ? 'it belongs to the host' : undefined;
  };
  const found = await hostObjections(clock, { objection }, [], SERVICES);
  expect(found.map(({ service }) => service)).toEqual(['service:s7']);
  expect(longest).toBeLessThan(20);
});

test('a rollout takes its steps in portions, and a service can wait for one in a later portion', async () => {
  const count = MOST_STEPS + 20;
  const names = Array.from({ length: count }, (_, index) => `s${index}`);
  const world = await runningCluster({
    nodes: 2,
    services: names.map((name) => ({ name, resources: [res(name)] })),
  });
  const swapped = names.map((name, index) => svc(name, res(`s${count - 1 - index}`)));
  expect(await push(world, 2, nextVersion(world.config, 2, swapped))).toMatchObject({
    ok: true,
    problems: [],
  });
  await world.until('all services run', () => follows(world, 2));

  expect(await push(world, 2, nextVersion(world.config, 3, []))).toMatchObject({ ok: true, problems: [] });
  expect(statusOf(world, 1).services).toEqual([]);
});
