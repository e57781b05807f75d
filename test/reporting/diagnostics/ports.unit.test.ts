/** The periodic test of the storage ports never opens a listener. */
import { expect, test } from 'vitest';
import type { PortRequest } from '#src/cluster/base/call-schemas.ts';
import { portRules } from '#src/reporting/diagnostics/between-members.ts';

test('a blocked port of DRBD is found without doctor, and a refusal lasts until DRBD uses the port', async () => {
  const port = { purpose: 'drbd', resource: 'r0', port: 7789 } as const;
  const needed = { ...port, host: '10.0.0.2', test: 'unused', sources: [{ node: 'n1' }] };
  const memo = new Map<0, unknown>();
  let result = 'timed-out';
  async function ask(node: number, _: string, { step }: PortRequest) {
    expect(step).not.toBe('listen');
    return { needed: node === 2 ? [needed] : [], result };
  }
  const deps = {
    self: 2,
    memo: () => ({ get: () => memo.get(0), set: (value: unknown) => memo.set(0, value) }),
    state: { view: { members: [{ id: 1 }, { id: 2 }] } },
    ports: { probes: {} },
    nodeName: (id: number) => `n${id}`,
    config: () => ({}),
    core: {},
    neededPorts: async () => [needed],
    status: () => ({ services: [] }),
    rpc: () => ({ ask }),
  };
  const rules = portRules(deps as never, () => [
    { ...port, from: 'n1', to: 'n2', address: needed.host, result: 'refused' },
  ]);
  const problems = async () => rules.problems((await rules.read(false)) ?? []);
  expect(await problems()).toMatchObject([{ code: 'link.port-blocked', severity: 'error' }]);
  result = 'refused';
  expect(await problems()).toEqual([]);
  await rules.read(true);
  expect(await problems()).toHaveLength(1);
  needed.test = 'skip';
  expect(await problems()).toEqual([]);
});
