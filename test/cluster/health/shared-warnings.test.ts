/** Every member shows a problem of a running resource within seconds. */
import { expect, onTestFinished, test } from 'vitest';
import { createRegistry } from '#src/agents/registry.ts';
import { OWN_WARNINGS } from '#src/cluster/ledger/warning-records.ts';
import type { Agent, MonitorResult } from '#src/config/agent.ts';
import { check } from '#src/views/status/check.ts';
import { serviceRows } from '#src/views/status/services.ts';
import { isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import { simAgent } from '#test/simulator/agents.ts';
import { createWorld } from '#test/simulator/world.ts';

const PAUSED: MonitorResult = { status: 'degraded', reason: 'the guest is paused' };
const FULL: MonitorResult = { ...PAUSED, fullImages: ['/srv/nas/a.raw'] };

async function startPair() {
  const results = new Map<string, MonitorResult | undefined>();
  const watchers = new Map<string, () => void>();
  const agent: Agent = {
    ...simAgent,
    monitor: async (operation, depth) =>
      (operation.periodic && results.get(operation.service)) || simAgent.monitor(operation, depth),
    watch({ service }, changed) {
      watchers.set(service, changed as () => void);
      return () => {};
    },
  };
  const services = [{ name: 'a' }, { name: 'b' }, { name: 'c' }];
  const world = createWorld(1, { nodes: 2, services }, undefined, { agents: createRegistry([agent]) });
  onTestFinished(() => world.end());
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  await world.run(70_000);
  const statuses = () => [1, 2].map((node) => statusOf(world, node));
  return {
    world,
    statuses,
    verdicts: () => statuses().map((status) => check(status).state),
    set(name: string, result?: MonitorResult) {
      results.set(`service:${name}`, result);
      watchers.get(`service:${name}`)?.();
    },
  };
}

test('a degraded resource and its repair are shown on both nodes', async () => {
  const { world, set, verdicts } = await startPair();
  set('a', PAUSED);
  await world.run(5_000);
  expect(verdicts()).toEqual(['WARNING', 'WARNING']);
  set('a');
  await world.run(5_000);
  expect(verdicts()).toEqual(['OK', 'OK']);
});

test('a guest on full storage is critical on both nodes, even while another warning keeps changing', async () => {
  const { world, set, verdicts, statuses } = await startPair();
  expect(world.where('service:c')).toEqual(world.where('service:a'));
  set('a', FULL);
  for (let second = 0; second < 5; second += 1) {
    set('c', { ...PAUSED, reason: `attempt ${second}` });
    await world.run(1_000);
  }
  expect(verdicts()).toEqual(['CRITICAL', 'CRITICAL']);
  for (const status of statuses()) {
    expect(status.readiness?.state).toBe('not-ready');
    expect(status.warnings.join()).toContain('df -h /srv/nas/a.raw');
    expect(serviceRows(status, {} as never)[1]?.[1]?.text).toBe('started [paused]');
  }
});

test('a warning keeps its start time on both nodes when its text changes', async () => {
  const { world, set, statuses } = await startPair();
  const shown = () =>
    statuses().map(({ conditions }) => conditions?.find(({ code }) => code === 'resource.degraded'));
  set('a', PAUSED);
  await world.run(5_000);
  const since = shown()[0]?.since ?? expect.unreachable();
  set('a', { ...PAUSED, reason: 'the guest is still paused' });
  await world.run(5_000);
  const text = expect.stringContaining('still paused');
  expect(shown()).toMatchObject([
    { since, text },
    { since, text },
  ]);
});

test('thirty warnings of one kind do not displace another kind', () => {
  const codes = [...Array<string>(30).fill('resource.degraded'), 'guest.detached'];
  const { warnings } = OWN_WARNINGS.normalize({
    warnings: codes.map((code) => ({ code, text: code, steps: [] })),
  });
  expect(warnings.map(({ code }) => code)).toContain('guest.detached');
});
