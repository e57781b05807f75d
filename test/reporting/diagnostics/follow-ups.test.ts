/** A fault that doctor has found between two members remains a condition until it is repaired. */
import { expect, test } from 'vitest';
import type { PortRequest } from '#src/cluster/base/call-schemas.ts';
import { createClock } from '#src/host/clock.ts';
import { createFollowUps } from '#src/reporting/diagnostics/follow-ups.ts';
import { createInspection } from '#src/reporting/diagnostics/inspection.ts';

function memo<T>() {
  let value: T | undefined;
  return {
    get: () => value,
    set(next: T) {
      value = next;
    },
  };
}

function followUps(reply: (node: number, request: PortRequest) => object) {
  const clock = createClock();
  const nodes = [1, 2].map((id) => ({ id, name: `n${id}` }));
  const deps = {
    clock,
    memo,
    state: { view: { members: nodes }, committed: new Map() },
    ports: { probes: {} },
    nodeName: (id: number) => `n${id}`,
    config: () => ({ nodes }),
    status: () => ({ services: [] }),
    rpc: () => ({ ask: async (id: number, _: string, request: PortRequest) => reply(id, request) }),
  };
  return createFollowUps(deps as never, (_, rules) =>
    createInspection({ clock, limit: 60_000, raised: memo(), select: async (found) => found }, rules),
  );
}

test('a blocked port of DRBD is tested again without a listener', async () => {
  const port = { purpose: 'drbd', resource: 'r0', port: 7789 } as const;
  const needed = [{ ...port, host: '10.0.0.2', test: 'unused', sources: [{ node: 'n1' }] }];
  let result = 'timed-out';
  const { ports } = followUps((node, { step }) => {
    expect(step).not.toBe('listen');
    return { needed: node === 2 ? needed : [], result };
  });
  await ports.raise([{ ...port, from: 'n1', to: 'n2', address: '10.0.0.2', result: 'timed-out' }]);
  await ports.run(false);
  expect(ports.conditions()).toMatchObject([{ code: 'link.port-blocked', severity: 'error' }]);
  result = 'refused';
  await ports.run(false);
  expect(ports.conditions()).toEqual([]);
});

test('the sizes of a disk are compared again', async () => {
  let size = 99;
  const { sizes } = followUps((node) => ({ size: node === 2 ? size : 100 }));
  const on = (node: string) => ({ node, source: '/dev/a' });
  await sizes.raise([{ guest: 'web', text: 'another size', disks: [on('n2'), on('n1')] }]);
  await sizes.run(false);
  expect(sizes.conditions()).toMatchObject([{ code: 'volume.size-differs', node: 'n2' }]);
  size = 100;
  await sizes.run(false);
  expect(sizes.conditions()).toEqual([]);
});
