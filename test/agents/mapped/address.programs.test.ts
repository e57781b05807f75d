/** The ip type on a real pair of test interfaces. Requires root. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { parseInterfaces } from '#src/base/interfaces.ts';
import type { Operation } from '#src/config/agent.ts';
import { type Fixture, makeFixture } from '#test/agents/fixture.ts';
import { until } from '#test/host/until.ts';

/** RFC 2544 reserves 198.18.0.0/15 for tests. Each run has its own network, as a killed run leaves interfaces. */
const NETWORK = `198.18.${process.pid % 256}`;
const NETWORK_6 = `fd00:feed:${(1 + (process.pid % 65_535)).toString(16)}`;
const [HERE, THERE] = [`pkh${process.pid}`, `pkt${process.pid}`];

const agent = agents.find('ip');
if (agent === undefined) throw new Error('no agent for ip');
const ip = agent;

function run(...args: readonly string[]): string {
  return execFileSync('ip', args, { encoding: 'utf8' });
}

let fixture: Fixture;
beforeAll(() => {
  run('link', 'add', HERE, 'type', 'veth', 'peer', 'name', THERE);
  for (const name of [HERE, THERE]) run('link', 'set', name, 'up');
  run('address', 'add', `${NETWORK}.1/24`, 'dev', HERE);
  run('address', 'add', `${NETWORK_6}::1/64`, 'dev', HERE, 'nodad');
});
afterAll(() => {
  run('link', 'delete', HERE);
});
beforeEach(() => {
  fixture = makeFixture();
});
afterEach(() => {
  for (const name of [HERE, THERE]) run('link', 'set', name, 'up');
  fixture.clear();
});

const at = (address: string, rest: Record<string, string> = {}): Operation => {
  const attributes = { address, ...rest };
  return fixture.operation({
    timeout: 20_000,
    attributes,
    resource: { type: 'ip', name: address, attributes },
  });
};

const addresses = (): string => run('-brief', 'address', 'show', 'dev', HERE);

/** A tap device that is held open, as QEMU does for a guest. */
async function holdTap(name: string): Promise<ChildProcess> {
  const program = `import fcntl, os, signal, struct
fd = os.open('/dev/net/tun', os.O_RDWR)
fcntl.ioctl(fd, 0x400454ca, struct.pack('16sH', b'${name}', 0x1002))
print('held', flush=True)
signal.pause()`;
  const holder = spawn('python3', ['-c', program], { stdio: ['ignore', 'pipe', 'inherit'] });
  await new Promise((resolve) => holder.stdout.once('data', resolve));
  return holder;
}

describe('an address', () => {
  it('is added to the interface of its network, detected and removed; start and stop are idempotent', async () => {
    const operation = at(`${NETWORK}.50`);
    expect(await ip.monitor({ ...operation, probe: true }, 0)).toMatchObject({ status: 'not-running' });
    expect(await ip.start(operation)).toEqual({ ok: true });
    expect(await ip.start(operation)).toEqual({ ok: true });
    expect(addresses()).toContain(`${NETWORK}.50/24`);
    expect(await ip.monitor(operation, 0)).toEqual({ status: 'running', reason: '' });
    expect(await ip.stop(operation)).toEqual({ ok: true });
    expect(await ip.stop(operation)).toEqual({ ok: true });
    expect(addresses()).not.toContain(`${NETWORK}.50`);
    expect(await ip.monitor(operation, 0)).toMatchObject({ status: 'not-running' });
  });

  it('can be an IPv6 address with its own prefix length', async () => {
    const operation = at(`${NETWORK_6.toUpperCase()}:0::50/64`);
    expect(await ip.start(operation)).toEqual({ ok: true });
    expect(addresses()).toContain(`${NETWORK_6}::50/64`);
    expect(await ip.monitor(operation, 0)).toEqual({ status: 'running', reason: '' });
    expect(await ip.stop(operation)).toEqual({ ok: true });
    expect(addresses()).not.toContain(`${NETWORK_6}::50`);
  });

  it('has failed when the link is down, unless monitor_link is off', async () => {
    const operation = at(`${NETWORK}.51/24`);
    await ip.start(operation);
    run('link', 'set', THERE, 'down');
    expect(await ip.monitor(operation, 0)).toEqual({
      status: 'failed',
      reason: `interface ${HERE} has no link`,
    });
    expect(await ip.monitor(at(`${NETWORK}.51/24`, { monitor_link: '0' }), 0)).toMatchObject({
      status: 'running',
    });
    // A probe does not depend on the link.
    expect(await ip.monitor({ ...operation, probe: true }, 0)).toMatchObject({ status: 'running' });
    expect(await ip.stop(operation)).toEqual({ ok: true });
  });

  it('does not start where the link is down, unless monitor_link is off', async () => {
    run('link', 'set', THERE, 'down');
    const operation = at(`${NETWORK}.53/24`);
    expect(await ip.start(operation)).toEqual({
      ok: false,
      reason: `interface ${HERE} has no link`,
      timedOut: false,
    });
    expect(await ip.stop(operation)).toEqual({ ok: true });
    expect(addresses()).not.toContain(`${NETWORK}.53`);
    const unwatched = at(`${NETWORK}.53/24`, { monitor_link: '0' });
    expect(await ip.start(unwatched)).toEqual({ ok: true });
    expect(await ip.stop(unwatched)).toEqual({ ok: true });
  });

  it('starts on a disabled interface that has a link once it is enabled', async () => {
    run('link', 'set', HERE, 'down');
    const operation = at(`${NETWORK}.54/24`, { prefer_interface: HERE });
    expect(await ip.start(operation)).toEqual({ ok: true });
    expect(await ip.stop(operation)).toEqual({ ok: true });
  });

  it('is detected on a disabled interface, and is permanently removed by a stop', async () => {
    const [v4, v6] = [at(`${NETWORK}.56`), at(`${NETWORK_6}::56`)];
    // Otherwise the kernel removes IPv6 addresses automatically.
    writeFileSync(`/proc/sys/net/ipv6/conf/${HERE}/keep_addr_on_down`, '1');
    run('address', 'replace', `${NETWORK_6}::1/64`, 'dev', HERE, 'nodad');
    for (const operation of [v4, v6]) expect(await ip.start(operation)).toEqual({ ok: true });
    run('link', 'set', HERE, 'down');
    const found = { status: 'failed', reason: `${NETWORK}.56 is on ${HERE}, which is down` };
    expect(await ip.monitor(v4, 0)).toEqual(found);
    expect(await ip.monitor({ ...v4, probe: true }, 0)).toEqual(found);
    expect(await ip.monitor({ ...v6, probe: true }, 0)).toMatchObject({ status: 'failed' });
    for (const operation of [v4, v6]) expect(await ip.stop(operation)).toEqual({ ok: true });
    expect(await ip.monitor({ ...v4, probe: true }, 0)).toMatchObject({ status: 'not-running' });
    run('link', 'set', HERE, 'up');
    expect(addresses()).toContain(`${NETWORK}.1/24`);
    expect(addresses()).not.toMatch(/\.56|::56/);
  });

  it('is removed regardless of its current prefix length and label', async () => {
    const operation = at(`${NETWORK}.57/24`);
    expect(await ip.start(operation)).toEqual({ ok: true });
    run('address', 'delete', `${NETWORK}.57/24`, 'dev', HERE);
    run('address', 'add', `${NETWORK}.57/25`, 'dev', HERE, 'label', `${HERE}:x`);
    expect(await ip.monitor({ ...operation, probe: true }, 0)).toMatchObject({ status: 'failed' });
    expect(await ip.stop(operation)).toEqual({ ok: true });
    expect(addresses()).not.toContain(`${NETWORK}.57`);
  });

  it('that belongs to the host is neither assigned to a service nor removed by its stop', async () => {
    for (const own of [`${NETWORK}.1`, `${NETWORK_6}::1`]) {
      const operation = at(own);
      const reason = `${own} is this host's own address on ${HERE} and was not added by a service`;
      const stays = { reason: expect.stringContaining(reason) };
      expect(await ip.objection?.(operation)).toContain(reason);
      expect(await ip.monitor({ ...operation, probe: true }, 0)).toMatchObject({
        status: 'not-running',
        ...stays,
      });
      expect(await ip.stop(operation)).toEqual({ ok: true });
      expect(await ip.start(operation)).toMatchObject({ ok: false, ...stays });
      expect(await ip.stop(operation)).toEqual({ ok: true });
      expect(addresses()).toContain(`${own}/`);
    }
  });

  it('has failed if IPv6 duplicate address detection has disabled it', async () => {
    run('address', 'replace', `${NETWORK_6}::1/64`, 'dev', HERE, 'nodad');
    const operation = at(`${NETWORK_6}::60`);
    expect(await ip.start(operation)).toEqual({ ok: true });
    run('address', 'delete', `${NETWORK_6}::60/64`, 'dev', HERE);
    run('address', 'add', `${NETWORK_6}::60/64`, 'dev', THERE, 'nodad');
    run('address', 'add', `${NETWORK_6}::60/64`, 'dev', HERE);
    await until('the kernel refuses it', () => run('address', 'show', 'dev', HERE).includes('dadfailed'));
    run('address', 'delete', `${NETWORK_6}::60/64`, 'dev', THERE);
    expect(await ip.monitor(operation, 0)).toEqual({
      status: 'failed',
      reason: `${NETWORK_6}::60 is disabled because another host on the network of ${HERE} already uses it`,
    });
    expect(await ip.stop(operation)).toEqual({ ok: true });
  });

  it('is removed without the addresses that were added to its network later', async () => {
    const [first, second] = ['192.0.2.58/24', '192.0.2.59/24'].map((address) =>
      at(address, { prefer_interface: HERE }),
    );
    if (first === undefined || second === undefined) throw new Error('none');
    for (const operation of [first, second]) expect(await ip.start(operation)).toEqual({ ok: true });
    expect(await ip.stop(first)).toEqual({ ok: true });
    expect(addresses()).toContain('192.0.2.59/24');
    expect(addresses()).not.toContain('192.0.2.58');
    expect(await ip.stop(second)).toEqual({ ok: true });
  });

  it('on a bridge requires carrier on an uplink, not just a running guest', async () => {
    const [bridge, tap] = [`pkb${process.pid}`, `pkg${process.pid}`];
    let guest: ChildProcess | undefined;
    try {
      run('link', 'add', bridge, 'type', 'bridge');
      guest = await holdTap(tap);
      for (const port of [tap, HERE]) run('link', 'set', port, 'master', bridge);
      for (const port of [tap, bridge]) run('link', 'set', port, 'up');
      const operation = at(`192.0.2.55/24`, { prefer_interface: bridge });
      expect(await ip.start(operation)).toEqual({ ok: true });
      run('link', 'set', THERE, 'down');
      const failed = { reason: `no port of ${bridge} has carrier: ${HERE} has no carrier` };
      expect(await ip.monitor(operation, 0)).toEqual({ status: 'failed', ...failed });
      expect(await ip.stop(operation)).toEqual({ ok: true });
      expect(await ip.start(operation)).toEqual({ ok: false, ...failed, timedOut: false });
      expect(await ip.stop(operation)).toEqual({ ok: true });
    } finally {
      guest?.kill('SIGKILL');
      run('link', 'delete', bridge);
    }
  });

  it('waits for sleeptime after a stop, but only if it was present', async () => {
    const operation = at(`${NETWORK}.52`, { sleeptime: '1' });
    const waits: number[] = [];
    const clock = {
      ...operation.ports.clock,
      after: (delay: number, fn: () => void) => {
        waits.push(delay);
        return operation.ports.clock.after(0, fn);
      },
    };
    const watched = { ...operation, ports: { ...operation.ports, clock } };
    await ip.start(watched);
    expect(await ip.stop(watched)).toEqual({ ok: true });
    expect(await ip.stop(watched)).toEqual({ ok: true });
    expect(waits).toEqual([1_000]);
  });

  it('in a network without an interface fails to start with a reason, and is not running', async () => {
    const operation = at('192.0.2.77', { prefer_interface: HERE });
    const route = 'this node has no interface in the network of 192.0.2.77';
    expect(await ip.start(at('192.0.2.77', { prefer_interface: 'nowhere0' }))).toMatchObject({
      ok: false,
      reason: expect.stringContaining(route),
    });
    expect(await ip.monitor({ ...operation, probe: true }, 0)).toMatchObject({ status: 'not-running' });
    expect(await ip.stop(operation)).toEqual({ ok: true });
  });
});

it('invalid output yields no interfaces', () => {
  for (const text of ['', 'null', '[null, 1]', '{"a":1}', '[{"ifname":"a","addr_info":[null,{}]}]', '[{']) {
    expect(parseInterfaces(text)).toEqual([]);
  }
});
