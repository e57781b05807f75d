/** When a node tests its migration connections, and what it reports. */
import { expect, test } from 'vitest';
import { type Address, HostError } from '#src/base/ports.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { createLiveMedia } from '#src/reporting/migrations/live-media.ts';
import { createMigrationWatch } from '#src/reporting/migrations/migration-watch.ts';
import { createStreamPorts } from '#src/reporting/migrations/stream-ports.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { ledgerOf, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const [FIRST, SECOND] = ['qemu+ssh://10.0.0.2/system', 'qemu+ssh://10.0.1.2/system'];
const TLS = 'qemu+tls://10.0.0.2/system';
const AGENT = { migration: { timeout: () => 0 }, timing: { startTimeout: 0 } };

const CDROM = "<disk type='file' device='cdrom'><source file='/a.iso'/><target dev='hdc'/><readonly/></disk>";

function watching(attributes: Readonly<Record<string, string>> = {}) {
  const timeline = createTimeline();
  const services = ['a', 'b', 'c'].map((name) => ({
    name,
    resources: [{ ...RESOURCE_DEFAULTS, type: 'vm', name, id: `vm:${name}`, attributes }],
  }));
  const config = clusterConfig({ nodes: 2, services });
  const host = {
    logins: [] as string[],
    broken: [] as string[],
    isBusy: false,
    notTo: [] as object[],
    media: '',
    pathsReply: { missing: ['/a.iso'] } as object,
    members: [1, 2],
    state: 'started',
    routes: [FIRST, SECOND],
    isAllowed: (_port: number): boolean => true,
    qemuConf: '#migration_port_min = 1',
    listening: new Set<number>(),
    probed: [] as number[],
    shared: [] as string[],
  };
  const clock = createClock(timeline, () => 0, { over: false });
  const ledger = () => {
    const migration = host.state === 'migrating' && { migration: { to: 2, by: 'picket', since: 0, why: '' } };
    return ledgerOf(
      record('service:a', {
        ...entry('stopped'),
        owner: 1,
        state: host.state,
        notTo: host.notTo,
        ...migration,
      }),
    );
  };
  const streamsOf = (self: number): ReturnType<typeof createStreamPorts> =>
    createStreamPorts({
      self,
      clock,
      ledger,
      config: () => config,
      nodeName: (id: number) => `node${id}`,
      rpc: () => ({
        ask: (_to: number, _name: string, ...call: Parameters<typeof target.answer>) =>
          target.answer(...call),
      }),
      ports: {
        files: { read: async () => Buffer.from(host.qemuConf) },
        commands: { run: async () => ({ kind: 'exited', stdout: 'table inet firewalld {' }) },
      },
      probes: {
        sourceFor: async () => '10.0.0.1',
        async listen({ port }: Address) {
          if (host.listening.has(port)) throw new HostError('EADDRINUSE', 'in use');
          host.listening.add(port);
          return () => host.listening.delete(port);
        },
        async connect(_from: unknown, { port }: Address) {
          host.probed.push(port);
          return host.listening.has(port) && host.isAllowed(port) ? 'open' : 'refused';
        },
      },
    } as never);
  const target = streamsOf(2);
  const watch = createMigrationWatch({
    self: 1,
    clock,
    config: () => config,
    ledger,
    nodeName: (id) => `node${id}`,
    agents: { types: ['vm'], find: () => AGENT as never },
    members: () => host.members,
    routes: async (guest) =>
      (guest.attributes['migrate_transport'] === 'tls' ? [TLS] : host.routes).map((uri) => ({
        uri,
        data: `tcp://${URL.parse(uri)?.host}`,
        mayTunnel: true,
      })),
    isShared: async (address) => host.shared.includes(address),
    streams: streamsOf(1),
    media: createLiveMedia({
      self: 1,
      config: () => config,
      nodeName: () => 'node1',
      rpc: () => ({ ask: async () => host.pathsReply }),
      core: { storedDefinitions: async () => new Map() },
      state: {
        committed: new Map([['service:a', { value: { state: 'started', owner: 1 } }]]),
        guests: {
          get: (name: string) => ({
            live: name === 'a' ? `<domain><name>a</name><devices>${host.media}</devices></domain>` : '',
          }),
        },
      },
    } as never),
    async connect(uri) {
      host.logins.push(uri);
      if (host.isBusy) return { uri, why: 'timed out', timedOut: true };
      return host.broken.includes(uri) ? { uri, why: 'changed', changedKey: '10.0.0.2' } : { uri, why: '' };
    },
    redactor: async () => (text) => text,
  });
  watch.start();
  return {
    host,
    config,
    watch,
    clock,
    streams: streamsOf(1),
    run: (ms: number) => timeline.run(ms, () => {}),
  };
}

test('all guests share one login every five minutes', async () => {
  const { host, run } = watching();
  await run(60 * 60_000);
  expect(host.logins).toEqual(Array.from({ length: 12 }, () => FIRST));
});

test('nothing is tested for guests that never migrate', async () => {
  const { host, watch, run } = watching({ migrate: 'never' });
  await run(600_000);
  await watch.refresh();
  expect(host.logins).toEqual([]);
});

test('a second address that works is enough', async () => {
  const { host, watch } = watching();
  host.broken = [FIRST];
  expect(await watch.refresh()).toEqual([]);
});

test('a test that was in progress during a reload is repeated with the new addresses', async () => {
  const { host, watch } = watching();
  host.routes = [FIRST];
  host.broken = [FIRST];
  const faults = watch.refresh();
  host.routes = [SECOND];
  watch.reloaded?.();
  expect(await faults).toEqual([]);
  expect(host.logins).toEqual([FIRST, SECOND]);
});

test('a lasting failure is one warning with its remedy, which clears automatically', async () => {
  const { host, watch, run } = watching();
  host.broken = [FIRST, SECOND];
  await run(40_000);
  expect(watch.warnings()).toEqual([]);
  await run(30_000);
  expect(watch.warnings()).toMatchObject([
    { severity: 'warning', text: expect.stringContaining('ssh-keygen -R 10.0.0.2; ssh-copy-id 10.0.0.2') },
  ]);
  host.broken = [];
  await run(125_000);
  expect(watch.warnings()).toEqual([]);
});

test('a requested test warns immediately, until the peer leaves', async () => {
  const { host, watch, run } = watching();
  host.broken = [FIRST, SECOND];
  expect(await watch.refresh()).toMatchObject([{ to: 2, services: ['service:a', 'service:b', 'service:c'] }]);
  expect(watch.warnings()).toHaveLength(1);
  host.members = [1];
  watch.follow();
  await run(5_000);
  expect(watch.warnings()).toEqual([]);
});

test.each([
  { broken: [FIRST, SECOND], warnings: 1 },
  { broken: [], warnings: 0 },
])('the first test of a returning peer decides whether its warning returns: $warnings', async (after) => {
  const { host, watch, run } = watching();
  host.broken = [FIRST, SECOND];
  await watch.refresh();
  host.members = [1];
  watch.follow();
  await run(5_000);
  host.members = [1, 2];
  watch.follow();
  host.broken = after.broken;
  await run(25_000);
  expect(watch.warnings()).toHaveLength(after.warnings);
});

test('a failed migration causes a test', async () => {
  const { host, watch, run } = watching();
  await run(60_000);
  for (const state of ['migrating', 'started']) {
    host.state = state;
    watch.follow();
  }
  await run(5_000);
  expect(host.logins).toHaveLength(2);
});

test('a migration that begins and fails between two notices causes a test', async () => {
  const { host, watch, clock, run } = watching();
  await run(60_000);
  host.notTo = [{ node: 2, at: clock.wall(), why: 'refused' }];
  watch.follow();
  await run(5_000);
  expect(host.logins).toHaveLength(2);
});

test('blocked ports of the memory stream are found without a request, and so is their repair', async () => {
  const { host, watch, run } = watching();
  await run(600_000);
  expect(new Set(host.probed)).toEqual(new Set([49215]));
  host.isAllowed = () => false;
  await run(360_000);
  expect(watch.warnings()).toMatchObject([
    { text: expect.stringMatching(/49152\/tcp.*source address=10.0.0.1 port port=49152-49215/) },
  ]);
  host.isAllowed = (port) => port < 49160;
  await run(125_000);
  expect(watch.warnings()).toEqual([]);
  await run(900_000);
  expect(watch.warnings()).toEqual([]);
  expect(host.listening.size).toBe(0);
});

test('blocked ports are no fault on a shared network, where the memory takes the tunnel', async () => {
  const { host, watch } = watching();
  Object.assign(host, { isAllowed: () => false, shared: ['10.0.0.2'] });
  expect(await watch.refresh()).toEqual([]);
  host.broken = [FIRST];
  expect(await watch.refresh()).toHaveLength(1);
});

test('the port of a running migration is not tested, and the last result stays', async () => {
  const { host, watch } = watching();
  host.isAllowed = () => false;
  await watch.refresh();
  Object.assign(host, { state: 'migrating', probed: [] });
  expect(await watch.refresh()).toHaveLength(1);
  expect(host.probed).toEqual([]);
});

test('the diagnosis of a failed migration tests the port that it used', async () => {
  const { host, streams } = watching();
  host.state = 'migrating';
  host.isAllowed = (port) => port === 49152;
  expect(await streams.test(2, 'tcp://10.0.0.2', 'failed')).toBe('open');
  host.isAllowed = (port) => port !== 49152;
  expect(await streams.test(2, 'tcp://10.0.0.2', 'failed')).toHaveProperty('cause');
});

test('an inserted medium that the target lacks is reported until it is ejected', async () => {
  const { host, watch, run } = watching();
  await run(60_000);
  host.media = CDROM;
  watch.follow();
  await run(10_000);
  expect(watch.warnings()).toMatchObject([{ text: expect.stringContaining('change-media a hdc --eject') }]);
  expect(await watch.refresh()).toMatchObject([{ services: ['service:a'] }]);
  host.media = '';
  watch.follow();
  await run(10_000);
  expect(watch.warnings()).toEqual([]);
});

test('only a reply of the target clears the warning about a medium', async () => {
  const { host, watch, run } = watching();
  host.media = CDROM;
  watch.follow();
  await run(60_000);
  host.pathsReply = new Error('timed out');
  await run(120_000);
  expect(watch.warnings()).toHaveLength(1);
  host.pathsReply = { missing: [] };
  await run(130_000);
  expect(watch.warnings()).toEqual([]);
});

test('a failed migration is a warning, until a test has found a cause and its repair', async () => {
  const { host, watch, clock, run } = watching();
  await run(60_000);
  host.notTo = [{ node: 2, at: clock.wall(), why: 'refused' }];
  await run(600_000);
  expect(watch.warnings()).toMatchObject([{ code: 'migration.unproven', service: 'service:a' }]);
  for (host.broken of [[FIRST, SECOND], []]) await watch.refresh();
  expect(watch.warnings()).toEqual([]);
});

test.each([
  { broken: [FIRST, SECOND], warnings: 1 },
  { broken: [], warnings: 0 },
])('a fault after a change of sshd must outlast its restart: $warnings', async (after) => {
  const { host, watch, run } = watching();
  await run(60_000);
  host.broken = [FIRST, SECOND];
  watch.retest();
  await run(6_000);
  expect(watch.warnings()).toEqual([]);
  host.broken = after.broken;
  await run(15_000);
  expect(watch.warnings()).toHaveLength(after.warnings);
});

test('timeouts cause a warning only if they last', async () => {
  const { host, watch, run } = watching();
  host.isBusy = true;
  await run(150_000);
  expect(watch.warnings()).toEqual([]);
  await run(60_000);
  expect(watch.warnings()).toHaveLength(1);
});

test('another program on the first port hides no firewall, and gets no connection', async () => {
  const { host, watch } = watching();
  host.listening.add(49152);
  host.isAllowed = () => false;
  expect(await watch.refresh()).toHaveLength(1);
  expect(host.probed).toEqual([49153]);
  expect([...host.listening]).toEqual([49152]);
});

test("the range in the target's qemu.conf applies", async () => {
  const { host, watch } = watching();
  host.qemuConf = 'migration_port_min = 50000\nmigration_port_max = 50010';
  await watch.refresh();
  expect(host.probed).toEqual([50000]);
});

test('a change of cluster.xml tests only the changed routes, and raises no warning', async () => {
  const { host, config, watch } = watching();
  host.broken = [TLS];
  expect(await watch.predict(config)).toEqual([]);
  expect(await watch.predict(watching({ migrate_transport: 'tls' }).config)).toMatchObject([
    { to: 2, fix: { text: expect.stringContaining('certificates') } },
  ]);
  expect(host.logins).toEqual([TLS]);
  expect(watch.warnings()).toEqual([]);
});
