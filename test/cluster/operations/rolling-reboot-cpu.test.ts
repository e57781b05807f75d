/** A rolling reboot with a guest on node1, which has the lesser CPU. */
import { expect, test } from 'vitest';
import { rollingObstacle } from '#src/cluster/ledger/rolling-progress.ts';
import { oneWayFallbacks, oneWayObjection } from '#src/cluster/operations/reboot/plan.ts';
import { commonCpuRemedy, lacksFeatures } from '#src/conditions/cpu-text.ts';
import { guest } from '#test/cluster/support/guests.ts';

const LACKS = lacksFeatures('node1', ['pku']);

test.each([
  ['live', [1, 2], false, true],
  ['live', [2, 1], false, true],
  ['live', [1, 2], true, true],
  ['live', [2, 1], true, false],
  ['live', [1, 2, 3], false, false],
  ['fallback', [1, 2], false, false],
])('migrate=%s in the order %j with stay=%s is refused: %s', (migrate, order, stay, isRefused) => {
  const services = {
    index: { find: (id: string) => ({ ...guest('a', { migrate }), id }) },
    entry: () => ({ owner: 1 }),
    ranks: () => order.map((node) => ({ node, eligible: true })),
  };
  const oneWay = [{ to: 2, services: ['vm:a'], cause: LACKS, fix: commonCpuRemedy('a') }];
  const context = { coordinator: { services }, oneWay, nodeName: (id: number) => `node${id}` };
  const nodes = order.map((id) => ({
    node: `node${id}`,
    migrate: id === 1 ? ['vm:a'] : [],
    restart: [],
    stop: [],
  }));
  expect(oneWayObjection(context as never, nodes, stay)).toEqual(
    isRefused ? expect.stringContaining(LACKS) : undefined,
  );
});

const FAULTS = [{ services: ['vm:a'] }];

test.each([
  ['fallback', 'the return', undefined, { oneWay: FAULTS }],
  ['fallback', 'the first move', undefined, { migrationFaults: new Map([[2, FAULTS]]) }],
  ['fallback', 'nothing', 'failed', {}],
  ['live', 'the return', 'failed', { oneWay: FAULTS }],
])(
  'a failed return with migrate=%s, if the CPU prevents %s, is this obstacle: %s',
  (migrate, _, kind, predicted) => {
    const config = {
      nodes: [{ id: 1, name: 'node1' }],
      services: [{ ...guest('a', { migrate }), id: 'vm:a' }],
    };
    const oneWay = oneWayFallbacks({ coordinator: { services: { index: config } }, ...predicted } as never);
    const notTo = [1, 2, 3].map((at) => ({ node: 1, at, why: LACKS }));
    const value = { state: 'started', owner: 2, home: { node: 1 }, notTo };
    const ledger = { get: (key: string) => (key.endsWith('vm:a') ? { value } : undefined) };
    const record = { nodes: [], services: ['vm:a'], oneWay };
    expect(rollingObstacle(config as never, ledger as never, record as never)?.kind).toBe(kind);
  },
);
