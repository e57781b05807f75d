/** The state of an address is verified independently of its OCF agent, with a simulated `ip` command. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createOcfAgent } from '#src/agents/ocf.ts';
import { verifyingAddresses } from '#src/agents/served-address.ts';
import type { Commands } from '#src/base/ports.ts';
import type { Agent, MonitorResult, Operation, OperationResult } from '#src/config/agent.ts';
import { type Fixture, makeFixture, ports } from '#test/agents/fixture.ts';

let fixture: Fixture;
beforeEach(() => {
  fixture = makeFixture();
});
afterEach(() => fixture.clear());

interface Standing {
  readonly ifname: string;
  readonly flags?: readonly string[];
  readonly local: string;
  readonly prefixlen: number;
  readonly secondary?: boolean;
}

interface Host {
  readonly agent: Agent;
  readonly operation: Operation;
  readonly standing: Standing[];
}

/** `deletes` controls whether the kernel allows an address to be removed. */
function host(
  standing: Standing[],
  answers: {
    readonly stop?: OperationResult;
    readonly monitor?: MonitorResult;
    readonly deletes?: boolean;
  } = {},
): Host {
  const {
    stop = { ok: true },
    monitor: check = { status: 'not-running', reason: '' },
    deletes = true,
  } = answers;
  const exited = (code: number, stdout: string, stderr = '') =>
    ({ kind: 'exited', code, stdout, stderr }) as const;
  const run: Commands['run'] = async ({ file, args }) => {
    expect(file).toBe('ip');
    if (args[0] === '-json') {
      const list = [
        { ifname: 'lo', flags: ['LOOPBACK', 'UP'], local: '127.0.0.1', prefixlen: 8 },
        ...standing,
      ];
      const shown = list.map(({ ifname, flags = ['UP'], ...info }) => ({ ifname, flags, addr_info: [info] }));
      return exited(0, JSON.stringify(shown));
    }
    if (!deletes) return exited(2, '', 'RTNETLINK answers: Operation not permitted\n');
    const index = standing.findIndex(
      ({ ifname, local, prefixlen }) =>
        args.join(' ') === `address delete ${local}/${prefixlen} dev ${ifname}`,
    );
    expect(index).not.toBe(-1);
    standing.splice(index, 1);
    return exited(0, '');
  };
  const ocf = {
    ...createOcfAgent(),
    start: async () => ({ ok: true }) as const,
    stop: async () => stop,
    monitor: async () => check,
  };
  const attributes = { agent: 'ocf:heartbeat:IPaddr2', ip: '10.0.0.5', nic: 'eth0' };
  const operation = fixture.operation({
    attributes,
    ports: { ...ports, commands: { ...ports.commands, run } },
  });
  return { agent: verifyingAddresses(ocf), operation, standing };
}

const eth = (ifname: string, prefixlen = 24): Standing => ({ ifname, local: '10.0.0.5', prefixlen });

it('a stop removes it from every interface on which the agent has left it', async () => {
  const { agent, operation, standing } = host([]);
  expect(await agent.start(operation)).toEqual({ ok: true });
  standing.push(eth('eth0'), eth('eth1', 32));
  expect(await agent.monitor(operation, 0)).toEqual({
    status: 'failed',
    reason: '10.0.0.5 is on eth0, but its agent does not detect it',
  });
  expect(await agent.stop(operation)).toEqual({ ok: true });
  expect(standing).toEqual([]);
  expect(await agent.monitor(operation, 0)).toEqual({ status: 'not-running', reason: '' });
});

it('a stop fails with a reason if the address cannot be removed', async () => {
  const { agent, operation, standing } = host([], { deletes: false });
  expect(await agent.start(operation)).toEqual({ ok: true });
  standing.push(eth('eth0'));
  expect(await agent.stop(operation)).toEqual({
    ok: false,
    reason:
      'cannot remove 10.0.0.5 from eth0: ip address delete: “RTNETLINK answers: Operation not permitted” (exit code 2)',
    timedOut: false,
  });
});

describe('an address that this version did not add', () => {
  const own = /is this host's own address on eth0/;

  it('belongs to the host if it is the primary address of its network', async () => {
    const { agent, operation, standing } = host([eth('eth0')], {
      monitor: { status: 'running', reason: '' },
    });
    expect(await agent.objection?.(operation)).toMatch(own);
    expect(await agent.monitor(operation, 0)).toMatchObject({ status: 'not-running' });
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(standing).toHaveLength(1);
  });

  it('belongs to the service if it was found next to the host address, even after that is removed', async () => {
    const { agent, operation, standing } = host([{ ...eth('eth0'), secondary: true }], {
      monitor: { status: 'running', reason: '' },
    });
    expect(await agent.objection?.(operation)).toBeUndefined();
    expect(await agent.monitor(operation, 0)).toMatchObject({ status: 'running' });
    standing.splice(0, 1, eth('eth0'));
    expect(await agent.monitor(operation, 0)).toMatchObject({ status: 'running' });
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(standing).toEqual([]);
  });

  it('is not assigned to a service, and remains when the service stops', async () => {
    const { agent, operation, standing } = host([{ ...eth('eth0'), secondary: true }]);
    expect(await agent.start(operation)).toMatchObject({ ok: false, reason: expect.stringMatching(own) });
    expect(await agent.stop(operation)).toEqual({ ok: true });
    expect(standing).toHaveLength(1);
  });
});

it('a failed stop is treated as successful if the address is gone', async () => {
  const stop: OperationResult = { ok: false, reason: 'not installed', timedOut: false, unable: 5 };
  const { agent, operation } = host([], { stop });
  expect(await agent.stop(operation)).toEqual({ ok: true });
});

it('a host behind a load balancer keeps its own copy of the address', async () => {
  const hidden = [
    { ...eth('lo', 32), flags: ['LOOPBACK', 'UP'] },
    { ...eth('dummy0', 32), flags: ['NOARP', 'UP'] },
  ];
  const { agent, operation, standing } = host([...hidden]);
  expect(await agent.start(operation)).toEqual({ ok: true });
  standing.push(eth('eth0'));
  expect(await agent.stop(operation)).toEqual({ ok: true });
  expect(standing).toEqual(hidden);
  expect(await agent.monitor(operation, 0)).toMatchObject({ status: 'not-running' });
});

it('nothing is confirmed if ip fails to list the addresses', async () => {
  const { agent, operation } = host([]);
  const run: Commands['run'] = async () => ({ kind: 'not-started', reason: 'no such program' });
  const blind = { ...operation, ports: { ...ports, commands: { ...ports.commands, run } } };
  expect(await agent.stop(blind)).toMatchObject({ ok: false });
  expect(await agent.monitor(blind, 0)).toMatchObject({ status: 'unknown' });
});

it("the host's own address remains after a start during which ip failed", async () => {
  const { agent, operation, standing } = host([eth('eth0')]);
  const run: Commands['run'] = async () => ({ kind: 'not-started', reason: 'no such program' });
  const blind = { ...operation, ports: { ...ports, commands: { ...ports.commands, run } } };
  expect(await agent.start(blind)).toEqual({ ok: true });
  expect(await agent.stop(operation)).toEqual({ ok: true });
  expect(standing).toHaveLength(1);
});
