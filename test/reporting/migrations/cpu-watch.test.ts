/** When a node compares its guests' CPUs with those of its peers, and what it predicts. */
import { expect, test } from 'vitest';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { createCpuWatch } from '#src/reporting/migrations/cpu-watch.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { scriptLibvirt } from '#test/agents/vm/scripted-libvirt.ts';
import { capabilities, liveXml, MODEL, PASSTHROUGH } from '#test/libvirt/cpu-samples.ts';
import { ledgerOf, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

function watching(here: string, there: string, cpu = PASSTHROUGH) {
  const timeline = createTimeline();
  const guests = ['a', 'b'].map((name) => ({
    ...RESOURCE_DEFAULTS,
    type: 'vm',
    name,
    id: `vm:${name}`,
    attributes: {},
  }));
  const config = clusterConfig({
    nodes: 2,
    services: guests.map((one) => ({ name: one.name, resources: [one] })),
  });
  const host = { here, there, owner: 1, logins: 0, failedUris: new Set<string>() };
  const watch = createCpuWatch({
    self: 1,
    clock: createClock(timeline, () => 0, { over: false }),
    config: () => config,
    ledger: () =>
      ledgerOf(...config.services.map(({ id }) => record(id, { ...entry('started'), owner: host.owner }))),
    nodeName: (id) => `n${id}`,
    notes: scriptLibvirt({}).operation,
    candidates: () =>
      guests.map((resource) => ({ ...host, service: `service:${resource.name}`, resource, to: 2 })),
    routes: async () => [{ uri: 'there', data: undefined }],
    live: () => liveXml(cpu),
    localUri: async () => 'here',
    virshAt:
      (uri) =>
      async ([verb]) => {
        if (uri === 'there') host.logins += 1;
        const report = uri === 'here' ? host.here : host.there;
        return {
          kind: 'done',
          stdout: verb === 'cpu-baseline' ? MODEL : report,
        };
      },
  });
  watch.start();
  return { host, watch, run: (ms: number) => timeline.run(ms, () => {}) };
}

test('the guests share one login, which is not attempted while the connection fails', async () => {
  const { host, run } = watching(capabilities(), capabilities());
  await run(4 * 60_000);
  host.failedUris.add('there');
  await run(20 * 60_000);
  expect(host.logins).toBe(1);
});

test('the guests share one warning, which ends when they have left', async () => {
  const { host, watch, run } = watching(capabilities('pku'), capabilities());
  await run(10_000);
  expect(watch.warnings()).toMatchObject([
    { cause: 'the CPU of n2 lacks the feature pku, which affects service:a, service:b' },
  ]);
  expect(watch.faults().map(({ fix }) => fix.steps[0]?.command[2])).toEqual(['service:a', 'service:b']);
  host.owner = 2;
  expect(watch.warnings()).toEqual([]);
});

test('an update that adds a feature does not affect the running guests', async () => {
  const { host, watch, run } = watching(capabilities(), capabilities());
  await run(10_000);
  for (const updated of ['here', 'there'] as const) {
    host[updated] = capabilities('flush-l1d');
    await watch.refresh();
    expect([...watch.faults(), ...watch.oneWay()]).toEqual([]);
  }
});

test('a passthrough guest cannot return from a better CPU', async () => {
  const { watch } = watching(capabilities(), capabilities('pku'));
  await watch.refresh();
  expect(watch.faults()).toEqual([]);
  expect(watch.oneWay()).toMatchObject([{ to: 2, cause: 'the CPU of n1 lacks the feature pku' }]);
});

test('a guest with a model is affected only by the features of that model', async () => {
  const { host, watch } = watching(
    capabilities('pku'),
    capabilities('sha-ni'),
    '<cpu><model>Haswell</model></cpu>',
  );
  await watch.refresh();
  expect([...watch.faults(), ...watch.oneWay()]).toEqual([]);
  host.there = capabilities('', 'avx2');
  await watch.refresh();
  expect(watch.faults()[0]?.cause).toBe('the CPU of n2 lacks the feature avx2');
});
