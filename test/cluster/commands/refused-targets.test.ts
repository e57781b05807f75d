/** A relocation never stops a guest for a node that is known to refuse it. The guest `a` has another disk on node2. */
import { expect, test } from 'vitest';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import { CallError } from '#src/cluster/base/call-error.ts';
import { createCommandDispatcher } from '#src/cluster/commands/dispatcher.ts';
import { stopRefusal } from '#src/cluster/commands/stop-check.ts';
import { guestKey } from '#src/cluster/ledger/guest-records.ts';
import { createClock } from '#src/sim/clock.ts';
import { prefers } from '#test/cluster/support/cluster.ts';
import { res } from '#test/cluster/support/configs.ts';
import { bench, type ServicesPlan } from '#test/cluster/support/services.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const A = { name: 'a', domain: 'first', resources: [{ ...res('a'), type: 'vm' }] };
const B = { name: 'b', domain: 'first' };
const DIFFERS = { obstacle: { prevents: 'start', cause: 'the disk differs', fix: 'accept it' } };
const USAGE = {
  by: 'node1',
  since: 0,
  disks: [],
  consoles: [],
  devices: [{ source: '/a', fingerprint: { ids: {} } }],
};

async function relocate(
  nodes: readonly number[],
  services: ServicesPlan['services'],
  command: Omit<ServiceCommand, 'verb'>,
  reply: object = DIFFERS,
) {
  const plan = {
    nodes: nodes.length,
    services,
    domains: [{ ...prefers('first', ...nodes), nofailback: true }],
  };
  const config = clusterConfig(plan);
  const { controller, timeline, orders, pass } = bench(plan);
  controller.begin();
  controller.evaluate();
  await pass();
  const before = orders.length;
  const none = (): undefined => undefined;
  const dispatcher = createCommandDispatcher({
    coordinator: {
      services: controller,
      view: { members: config.nodes },
      directives: { maintenance: none, lock: none },
      shutdown: { current: none },
      quorum: () => ({ quorate: true }),
      spared: none,
      annotate: (one: CommandResult) => one,
    },
    config: () => config,
    nodes: () => config.nodes,
    ledger: () =>
      new Map<string, unknown>([
        [guestKey('a', 'usage'), { value: USAGE }],
        ['service:a', { value: controller.entry('service:a') }],
      ]),
    rpc: { ask: async (to: number) => (to === 2 ? reply : {}) },
    clock: createClock(timeline, 0, { over: false }),
  } as never);
  const result = dispatcher.run({ verb: 'relocate', ...command });
  await pass();
  dispatcher.check();
  return { ...(await result), orders: orders.slice(before) };
}

test.each([
  ['the guest', [A], { service: 'a', node: 'node2' }],
  ['the guest to any node', [A], { service: 'a' }],
  ['its group', [A, B].map((one) => ({ ...one, keepTogether: 'shop' })), { service: 'b', node: 'node2' }],
  ['its dependency', [{ ...A, depend: ['service:b'] }, B], { service: 'b', node: 'node2' }],
])('a relocation of %s is refused, and stops nothing', async (_, services, command) => {
  expect(await relocate([1, 2], services, command)).toEqual({
    code: 'RELO',
    owner: 'node1',
    message: expect.stringContaining('service:a cannot start on node2: the disk differs'),
    orders: [],
  });
});

test('a relocation without a target selects another node', async () => {
  expect(await relocate([1, 2, 3], [A], { service: 'a' })).toMatchObject({ code: 'SUCCESS', owner: 'node3' });
});

test.each([
  ['runs an earlier release', new CallError('too-old')],
  ['has an accepted disk', { obstacle: { ...DIFFERS.obstacle, prevents: 'migration' } }],
])('a guest is relocated to a node that %s', async (_, reply) => {
  expect(await relocate([1, 2], [A], { service: 'a' }, reply)).toMatchObject({
    code: 'SUCCESS',
    owner: 'node2',
  });
});

test.each([
  ['restart', [1, 2], true],
  ['relocate', [1, 2], true],
  ['relocate', [1], false],
  ['relocate', [2], false],
  ['migrate', [1, 2], false],
] as const)('%s, if the nodes %j cannot start the guest, is refused: %s', async (verb, unfit, isRefused) => {
  const plan = { nodes: 2, services: [A], domains: [prefers('first', 1, 2)] };
  const config = clusterConfig(plan);
  const { controller, pass } = bench(plan);
  controller.begin();
  controller.evaluate();
  await pass();
  const ledger = new Map([
    [guestKey('a', 'definition'), { value: { digest: 'a'.repeat(64), by: 'node1', at: 0 } }],
    ['service:a', { value: controller.entry('service:a') }],
  ] as [string, unknown][]);
  const fault = { severity: 'error', stops: 'start', text: 'br1 does not exist' };
  const ask = async (node: never) => ({
    text: '<domain/>',
    guests: [{ findings: unfit.includes(node) ? [fault] : [] }],
  });
  const deps = { config: () => config, ledger: () => ledger, rpc: () => ({ ask }) } as never;
  const coordinator = { services: controller, view: { members: config.nodes } } as never;
  const refusal = await stopRefusal(deps, coordinator, { verb, service: 'a' });
  expect(refusal?.steps?.at(-1)?.command).toEqual(
    isRefused ? ['picket', verb, 'service:a', '--force'] : undefined,
  );
  expect(await stopRefusal(deps, coordinator, { verb, service: 'a', force: true })).toBeUndefined();
});
