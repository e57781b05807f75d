import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { withoutImplied } from '#src/config/implied.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { withSettings } from '#test/simulator/scenario/plain-settings.ts';

type Settings = Parameters<typeof withSettings>[1];

const node = (id: number): string => `<clusternode name="n${id}" nodeid="${id}" address="10.0.0.${id}"/>`;
const BARE = `<cluster name="c" config_version="1"><heartbeat/><witness address="10.0.0.9"/><watchdog/><cman/>
  <clusternodes>${node(1)}${node(2)}</clusternodes><fence_daemon allow_none="yes"/><rm/></cluster>`;

/** What `picket init` wrote in version 0.3.0. */
const STATED: Settings = {
  heartbeat: { fast_failover: 'yes', keepalive: '500ms' },
  witness: { optional: 'yes' },
  watchdog: { timeout: '5s', lease: '8s' },
  fence_daemon: { fence_check_interval: '45s' },
  rm: {
    overcommit: '1.0',
    on_network_loss: 'migrate',
    trial_interval: '6h',
    network_probes: 'yes',
    verify_interval: '720h',
  },
};

function read(settings: Settings = {}, xml = BARE): ClusterConfig {
  const { config, problems } = loadConfig(withSettings(xml, settings), 'cluster.xml', agents);
  return config ?? expect.fail(JSON.stringify(problems));
}

test.each([BARE, BARE.replace('<rm/>', '').replace('<heartbeat/>', '')])(
  'a file that states nothing has every protection',
  (xml) => expect({ ...read({}, xml), implied: undefined }).toEqual(read(STATED)),
);

test('each protection can be turned off', () => {
  const config = read({
    heartbeat: { fast_failover: 'no' },
    witness: { optional: 'no' },
    rm: {
      overcommit: 'unlimited',
      on_network_loss: 'warn',
      trial_interval: 'never',
      network_probes: 'no',
      verify_interval: 'never',
    },
  });
  expect(JSON.stringify(config)).not.toMatch(
    /fastFailover|optional|overcommit|onNetworkLoss|trialInterval|networkProbes|verifyInterval/,
  );
});

test.each(['overcommit', 'trial_interval', 'verify_interval'])(
  'the error for a wrong %s names the value that turns it off',
  (name) => {
    const { problems } = loadConfig(withSettings(BARE, { rm: { [name]: 'off' } }), 'cluster.xml', agents);
    expect(problems.map(({ message }) => message).join()).toMatch(/must be (unlimited|never) or/);
  },
);

test('a long deadtime is not cut short', () => {
  const { heartbeat } = read({ heartbeat: { deadtime: '30s' } });
  expect([heartbeat.keepalive, heartbeat.fastFailover]).toEqual([1_000, undefined]);
  expect(read({ heartbeat: { deadtime: '30s', fast_failover: 'yes' } }).heartbeat.fastFailover).toBe(true);
});

test.each<[Settings, number, number | undefined]>([
  [{ watchdog: { timeout: '60s' } }, 60_000, undefined],
  [{ watchdog: { lease: '20s' } }, 10_000, 20_000],
  [{ heartbeat: { deadtime: '30s' } }, 10_000, undefined],
  [{ cman: { no_quorum_grace: '60s' } }, 10_000, undefined],
])('the watchdog of %j keeps its meaning', (settings, timeout, lease) => {
  expect(read(settings).watchdog).toEqual({ device: '/dev/watchdog', timeout, lease });
});

test('until all nodes are upgraded, the shared defaults are those of the previous release', () => {
  const { heartbeat, quorum, watchdog, networkProbes } = withoutImplied(
    read({ heartbeat: { deadtime: '3s' } }),
  );
  expect(heartbeat).toMatchObject({ keepalive: 1_000, warntime: 2_000 });
  expect(watchdog).toEqual({ device: '/dev/watchdog', timeout: 10_000 });
  expect([heartbeat.fastFailover, quorum.witness?.optional, networkProbes]).not.toContain(true);
});

test('a stated value does not wait for the upgrade', () => {
  expect(withoutImplied(read(STATED))).toEqual(read(STATED));
});
