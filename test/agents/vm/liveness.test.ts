/** The liveness check of a guest, with the real agent and monitors in simulated time. */
import { describe, expect, it } from 'vitest';
import { createRegistry } from '#src/agents/registry.ts';
import { reviewGuest } from '#src/agents/vm/attributes.ts';
import { createVmAgent } from '#src/agents/vm/vm.ts';
import { HostError } from '#src/base/ports.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { createLocalServices } from '#src/resources/node/local-services.ts';
import type { LocalEvent } from '#src/resources/node/local-types.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { STANDALONE } from '#test/resources/node/local-fixture.ts';
import { service } from '#test/resources/service-samples.ts';
import { LATE, type Reply, SILENCE, scriptLibvirt } from './scripted-libvirt.ts';

const TCP = 'tcp:192.0.2.10:22';
const DOMAIN = `<domain><name>g</name><devices>
  <disk type="block"><source dev="/dev/drbd0"/><target dev="vda"/></disk>
  <interface type="bridge"><source bridge="br0"/><target dev="vnet0"/></interface>
  <channel><target name="org.qemu.guest_agent.0" state="connected"/></channel>
</devices></domain>`;

/** Properties of the host and its guests, which a test changes at any time. */
const HEALTHY = {
  /** The error of a TCP connection. The agent and ping fail with it. */
  error: undefined as string | undefined,
  domstate: 'running (booted)' as Reply,
  domjobinfo: 'Job type: None' as Reply,
  domtime: undefined as Reply | undefined,
  domblkstat: undefined as Reply | undefined,
  ping: undefined as Reply | undefined,
  dd: '' as Reply,
  route: '192.0.2.10 via 10.0.0.1 dev br0 src 10.0.0.2' as Reply,
  neighbor: '10.0.0.1 lladdr 02:00:00:00:00:01 REACHABLE',
  writes: false,
  carrier: '1',
  attached: true,
  evacuating: false,
};

function guest(name: string, attributes: Record<string, string>): ServiceConfig {
  const all = { hypervisor: 'qemu', ...attributes };
  const vm = { ...RESOURCE_DEFAULTS, type: 'vm', name, id: `vm:${name}`, attributes: all };
  return service({ id: `vm:${name}`, resources: [vm] });
}

function host(attributes: Record<string, string>, initial: Partial<typeof HEALTHY> = {}) {
  const world = { ...HEALTHY, ...initial };
  const noAgent = { error: 'Guest agent is not responding', code: 86 };
  const listed = (): string =>
    JSON.stringify([
      { ifname: 'br0', flags: world.carrier === '1' ? ['UP', 'LOWER_UP'] : ['UP'], addr_info: [] },
      { ifname: 'vnet0', flags: [], addr_info: [], ...(world.attached && { master: 'br0' }) },
    ]);
  const { operation, during, advance, calls } = scriptLibvirt({
    domstate: [() => world.domstate],
    domjobinfo: [() => world.domjobinfo],
    dumpxml: [DOMAIN],
    domtime: [() => world.domtime ?? (world.error === undefined ? '' : noAgent)],
    domblkstat: [(now) => world.domblkstat ?? `rd_req 5\nwr_req ${world.writes ? now : 7}\n`],
    domblkerror: ['vda: no space\n'],
    shutdown: [
      () => {
        world.domstate = 'shut off (shutdown)';
        return '';
      },
    ],
    sh: [() => world.dd],
    ip: [
      (_, line) =>
        line.includes('route') ? world.route : line.includes('address') ? listed() : world.neighbor,
    ],
  });
  const { clock, files, commands } = operation.ports;
  const ports: typeof operation.ports = {
    clock,
    files,
    commands: {
      ...commands,
      follow: () => () => {},
      connect: async () => (world.error === undefined ? undefined : new HostError(world.error, world.error)),
      async run(command, cancel) {
        if (command.file !== 'ping') return commands.run(command, cancel);
        if (world.ping === LATE) return { kind: 'timed-out', stdout: '', stderr: '' };
        return { kind: 'exited', code: world.error === undefined ? 0 : 1, stdout: '', stderr: '' };
      },
    },
  };
  const events: LocalEvent[] = [];
  const daemon = () =>
    createLocalServices({
      ...STANDALONE,
      registry: createRegistry([createVmAgent()]),
      ports,
      log: SILENT,
      services: [guest('g', attributes), guest('plain', {})],
      nodeName: 'n1',
      clusterName: 'lab',
      runDirectory: '/nowhere',
      journalDirectory: '/nowhere',
      bootId: 'a'.repeat(32),
      maxParallel: () => 1,
      isEvacuating: () => world.evacuating,
      reported: (event) => events.push(event),
    });
  const local = daemon();
  return {
    local,
    daemon,
    during,
    calls,
    failures: () => events.flatMap((event) => (event.type === 'failed' ? [event.reason] : [])),
    warnings: (of = local) => of.warnings().map(({ code, cause }) => `${code}: ${cause}`),
    /** Applies the changes and lets the time pass. */
    run(seconds: number, changes: Partial<typeof HEALTHY> = {}) {
      Object.assign(world, changes);
      return advance(seconds * 1_000);
    },
  };
}

async function running(attributes: Record<string, string>) {
  const one = host(attributes);
  expect(await one.during(one.local.start('vm:g'))).toEqual({ ok: true });
  return one;
}

const HANG = { error: 'ETIMEDOUT' };

describe('a guest that stops responding', () => {
  it.each(['agent', TCP, 'ping:192.0.2.10'])('is reported, and fails after a minute: %s', async (alive) => {
    const { run, warnings, failures } = await running({ alive });
    await run(35);
    expect(warnings()).toEqual([]);
    await run(55, HANG);
    expect(warnings()).toEqual([
      expect.stringMatching(/^guest.unresponsive: .* restarts the guest after 60 s/),
    ]);
    expect(failures()).toEqual([]);
    await run(30);
    expect(failures()).toEqual([expect.stringContaining(`the guest is hung: liveness check ${alive} fails`)]);
  });

  it('is healthy again after one response', async () => {
    const { run, warnings, failures } = await running({ alive: TCP });
    await run(55, HANG);
    await run(12, HEALTHY);
    expect(warnings()).toEqual([]);
    await run(55, HANG);
    expect(failures()).toEqual([]);
  });

  it.each<[string, string, Partial<typeof HEALTHY>]>([
    ['it writes to its disk', TCP, { writes: true }],
    ['it is paused', TCP, { domstate: 'paused (user)' }],
    ['it is saved', TCP, { domstate: 'shut off (saved)' }],
    ['its disk is full', TCP, { domstate: 'paused (I/O error)' }],
    ['it is migrating', TCP, { domjobinfo: 'Job type: Unbounded\nOperation: Outgoing migration' }],
    ['libvirt does not respond', TCP, { domstate: SILENCE }],
    ['QEMU does not respond', TCP, { domblkstat: LATE }],
    ['the agent query hangs in libvirt', 'agent', { domtime: LATE }],
    ['ping hangs', 'ping:192.0.2.10', { ping: LATE }],
    ['the host is out of file descriptors', TCP, { error: 'EMFILE' }],
    ['the host has no route', TCP, { route: { error: 'Network is unreachable' } }],
    ['the route has changed', TCP, { route: '192.0.2.10 via 10.9.0.1 dev eth1' }],
    ['the gateway is down', TCP, { neighbor: '10.0.0.1 FAILED' }],
    ['the bridge has no carrier', TCP, { carrier: '0' }],
    ['the guest is detached from its bridge', TCP, { attached: false }],
  ])('gets a full minute after %s', async (_, alive, fault) => {
    const { run, warnings, failures } = await running({ alive });
    await run(45, HANG);
    await run(150, fault);
    expect(warnings()).toHaveLength(1);
    await run(45, { ...HEALTHY, ...HANG });
    expect(failures()).toEqual([]);
    await run(45);
    expect(failures()).toHaveLength(1);
  });

  it("does not fail while the host's storage is stalled", async () => {
    const { run, failures } = await running({ alive: 'agent' });
    await run(200, { ...HANG, dd: LATE });
    expect(failures()).toEqual([]);
  });

  it('is only reported with alive_timeout="0"', async () => {
    const { run, warnings, failures } = await running({ alive: TCP, alive_timeout: '0' });
    await run(120, HANG);
    expect([warnings(), failures()]).toEqual([[expect.stringContaining('alive_timeout is 0')], []]);
  });

  it('is only reported by a new daemon', async () => {
    const { local, daemon, during, run, warnings, failures } = await running({ alive: TCP });
    await run(50, HANG);
    await during(local.close());
    const next = daemon();
    next.adopt('vm:g');
    await run(120);
    expect([warnings(next), failures()]).toEqual([
      [expect.stringContaining('not responded on this node')],
      [],
    ]);
  });

  it('is only reported after its check has changed', async () => {
    const { local, during, run, warnings, failures, calls } = await running({ alive: 'agent' });
    local.reconfigure([guest('g', { alive: TCP })]);
    await run(0, { error: 'ECONNREFUSED' });
    for (const step of ['stop-changed', 'start-changed'] as const) await during(local.change('vm:g', step));
    await run(120);
    expect([warnings(), failures()]).toEqual([[expect.stringContaining(`${TCP} fails`)], []]);
    expect(calls.filter((call) => /^(shutdown|destroy)/.test(call))).toEqual([]);
  });

  it('is not saved by the stop, because its memory would restore the hang', async () => {
    const { local, during, run, calls } = await running({ alive: TCP, snapshot: '/nowhere/saved' });
    await run(90, HANG);
    expect(await during(local.stop('vm:g'))).toEqual({ ok: true });
    expect(calls.filter((call) => call.startsWith('save'))).toEqual([]);
  });
});

describe('the start of a guest', () => {
  async function booting() {
    const one = host({ alive: TCP, boot_timeout: '100s' }, HANG);
    const results: unknown[] = [];
    void one.local.start('vm:g').then((result) => results.push(result));
    await one.run(40);
    expect([results, one.warnings()]).toEqual([[], []]);
    return { ...one, results };
  }

  it('completes at the first response, and does not delay other starts', async () => {
    const { local, during, run, results } = await booting();
    expect(await during(local.start('vm:plain'))).toEqual({ ok: true });
    expect(results).toEqual([]);
    await run(2, HEALTHY);
    expect(results).toEqual([{ ok: true }]);
  });

  it('completes with a warning after boot_timeout, and the guest never fails', async () => {
    const { run, results, warnings, failures } = await booting();
    await run(75);
    expect([results, warnings()]).toEqual([[{ ok: true }], [expect.stringContaining('not responded')]]);
    await run(200);
    expect(failures()).toEqual([]);
  });

  it('is interrupted by a stop', async () => {
    const { local, run, results } = await booting();
    void local.stop('vm:g').then((result) => results.push(result));
    await run(2);
    expect(results).toMatchObject([{ ok: false }, { ok: true }]);
  });

  it('completes when the node leaves, or the check is removed', async () => {
    const [leaving, changed] = [await booting(), await booting()];
    changed.local.reconfigure([guest('g', {})]);
    await leaving.run(2, { evacuating: true });
    await changed.run(2);
    expect([leaving.results, changed.results]).toEqual([[{ ok: true }], [{ ok: true }]]);
  });

  it('fails if the guest dies', async () => {
    const { run, results } = await booting();
    await run(12, { domstate: 'shut off (crashed)' });
    expect(results).toMatchObject([{ ok: false, reason: expect.stringContaining('crashed') }]);
  });
});

describe('the alive attribute', () => {
  it.each(['agent', TCP, 'tcp:[2001:db8::10]:22', 'ping:192.0.2.10', 'ping:2001:db8::10', 'ping:[::1]'])(
    'accepts %s',
    (alive) => expect(reviewGuest({ alive })).toEqual([]),
  );

  it.each<[Record<string, string>, string]>([
    [{ alive: 'yes' }, 'unknown liveness check'],
    [{ alive: 'ping:db0.example.com' }, 'does not resolve host names'],
    [{ alive: 'tcp:db0:22' }, 'does not resolve host names'],
    [{ alive: 'tcp:192.0.2.10' }, 'expected an address and a port'],
    [{ alive: 'tcp:2001:db8::10:22' }, 'IPv6 address in brackets'],
    [{ alive: 'tcp:192.0.2.10:ssh' }, 'not a port number'],
    [{ alive: 'tcp:192.0.2.10:65536' }, 'not a port number'],
    [{ alive: 'ping:0.0.0.0' }, 'wildcard'],
    [{ alive: 'agent', hypervisor: 'xen' }, 'requires QEMU'],
    [{ alive: 'agent', alive_timeout: '5s' }, 'so short'],
  ])('rejects %j', (attributes, message) => {
    expect(reviewGuest(attributes)).toMatchObject([
      { severity: 'error', message: expect.stringContaining(message), hint: expect.any(String) },
    ]);
  });
});
