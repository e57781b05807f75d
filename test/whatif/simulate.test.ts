/** The predictions of `picket simulate` for small clusters: where services end up, and what an operator must do. */

import { describe, expect, test } from 'vitest';
import { readEvents } from '#src/sim/whatif/event-text.ts';
import { whatIf } from '#src/sim/whatif/question.ts';
import { simulate } from '#src/sim/whatif/simulate.ts';
import type { Today } from '#src/sim/whatif/today.ts';
import { clusterXml, read, serviceOf, simulated, timelineText } from './support.ts';

const TWO_OUTLETS = {
  fence: (node: number) =>
    `<method name="ipmi"><device name="bmc${node}"/></method>
     <method name="pdu"><device name="pdu1" port="${node}"/><device name="pdu2" port="${node}"/></method>`,
  devices: `<fencedevice name="pdu1" agent="fence_apc_snmp" ip="192.168.9.101"/>
     <fencedevice name="pdu2" agent="fence_apc_snmp" ip="192.168.9.102"/>`,
};

/** A status that differs from a freshly started cluster only in the given services and nodes. */
function today(services: Readonly<Record<string, string>>, away: readonly string[] = []): Today {
  const nodes = ['node1', 'node2'].map((name) => ({
    name,
    standing: away.includes(name) ? 'fenced' : 'member',
  }));
  const all = Object.entries(services).map(([id, place]) => ({
    id,
    state: place.startsWith('node') ? 'started' : place,
    owner: place.startsWith('node') ? place : null,
    frozen: false,
  }));
  return { nodes, services: all } as unknown as Today;
}

describe('a node that loses power', () => {
  test('is fenced, and its services start on the peer', async () => {
    const result = await simulated({}, ['power off node1 at 10s']);
    const moved = result.services.filter(({ before }) => before === 'node1');
    expect(moved.length).toBeGreaterThan(0);
    for (const { after, lost, down } of moved) {
      expect([after, lost]).toEqual(['node2', false]);
      expect(down).toBeGreaterThan(5_000);
    }
    for (const { down } of result.services.filter(({ before }) => before === 'node2')) expect(down).toBe(0);
    const [asked, ...rest] = timelineText(result).filter((line) => !line.startsWith('fence.'));
    expect([asked, ...rest.slice(0, 2)]).toEqual(['event', 'peer.dead node1', 'node.fenced node1']);
  });

  test('together with its BMC needs an operator if there is no other fence method', async () => {
    const result = await simulated({}, ['unplug node1']);
    expect(result.todo[0]?.text).toMatch(/^restore the power or the network of node1/);
    expect(result.services.flatMap(({ why }) => why).join()).toContain('has probably lost all power');
    const stuck = result.services.filter(({ before }) => before === 'node1');
    expect(stuck.length).toBeGreaterThan(0);
    for (const { lost, why } of stuck) {
      expect(lost).toBe(true);
      expect(why.join('; ')).toContain('fencing failed');
    }
    const steps = result.todo.flatMap((one) => one.steps.map(({ command }) => command.join(' ')));
    expect(steps).toContain('picket confirm-down node1');
  });

  test('is fenced through its PDU outlets only if all of them work', async () => {
    const result = await simulated(TWO_OUTLETS, ['unplug node1']);
    expect(result.services.filter(({ lost }) => lost)).toEqual([]);
    const one = await simulated(TWO_OUTLETS, ['fence device pdu2 fails', 'unplug node1']);
    expect(one.services.filter(({ lost }) => lost).length).toBeGreaterThan(0);
  });
});

test('losing one of two links is harmless, and losing both causes a fence race that one node wins', async () => {
  const one = await simulated({}, ['cut link sn']);
  expect(one.services.filter(({ down }) => down > 0)).toEqual([]);
  expect(one.nodes.map(({ standing }) => standing)).toEqual(['member', 'member']);
  const both = await simulated({}, ['cut all links']);
  expect(both.story.filter(({ name }) => name === 'node.fenced')).toHaveLength(1);
  expect(both.services.filter(({ lost, twice }) => lost || twice)).toEqual([]);
});

describe('a service', () => {
  test('with an address on a network that its node has lost moves to the peer', async () => {
    const rm = '<service name="web"><ip address="10.0.0.80/24"/></service>';
    const result = await simulated({ rm }, ['cut link lan of node1']);
    expect(serviceOf(result, 'service:web')).toMatchObject({ before: 'node1', after: 'node2', lost: false });
    const deaf = rm.replace('/24"', '/24" monitor_link="no"');
    const other = await simulated({ rm: deaf }, ['cut link lan of node1']);
    expect(serviceOf(other, 'service:web')).toMatchObject({ after: 'node1', down: 0 });
  });

  test('that fails is restarted in place', async () => {
    const result = await simulated({}, ['web fails']);
    const { before, after, down } = serviceOf(result, 'service:web');
    expect(after).toBe(before);
    expect(down).toBeGreaterThan(0);
  });

  test('that no longer starts on its node moves to the peer, and is down if it starts nowhere', async () => {
    const there = today({ 'service:web': 'node1', 'vm:web0': 'node1' });
    const moved = await simulated({}, ['web does not start on node1'], there);
    expect(serviceOf(moved, 'service:web')).toMatchObject({ before: 'node1', after: 'node2' });
    const stuck = serviceOf(await simulated({}, ['web does not start'], there), 'service:web');
    expect(stuck).toMatchObject({ before: 'node1', after: null, lost: true });
    expect(stuck.why.join('; ')).toContain('simulated start failure');
  });

  test('that cannot be stopped needs an operator', async () => {
    const there = today({ 'service:web': 'node1', 'vm:web0': 'node1' });
    const result = await simulated({}, ['web does not stop', 'standby node1'], there);
    expect(serviceOf(result, 'service:web')).toMatchObject({ after: 'node1', state: 'failed', lost: true });
    expect(result.todo.flatMap(({ steps }) => steps.map(({ command }) => command.join(' ')))).toContain(
      'picket disable service:web',
    );
  });

  test('that migrates is never down', async () => {
    const there = today({ 'service:web': 'node1', 'vm:web0': 'node1' });
    const result = await simulated({}, ['migrate web0 to node2'], there);
    expect(serviceOf(result, 'vm:web0')).toMatchObject({ before: 'node1', after: 'node2', down: 0 });
  });

  test('takes the specified time to start', async () => {
    const config = read(clusterXml());
    const { simulate } = await import('#src/sim/whatif/simulate.ts');
    const { readEvents } = await import('#src/sim/whatif/event-text.ts');
    const events = readEvents(['web fails'], config);
    const startTimes = new Map([['service:web', 90_000]]);
    const result = await simulate({ config, today: undefined, events, startTimes });
    expect(serviceOf(result, 'service:web').down).toBeGreaterThan(90_000);
  });
});

test('the simulation starts from the current state of the cluster', async () => {
  const there = today({ 'service:web': 'disabled', 'vm:web0': 'node2' });
  const result = await simulated({}, ['power off node2'], there);
  expect(result.notes).toEqual([]);
  expect(serviceOf(result, 'service:web')).toMatchObject({ before: null, after: null, lost: false, down: 0 });
  expect(serviceOf(result, 'vm:web0')).toMatchObject({ before: 'node2', after: 'node1' });
  const alone = await simulated(
    {},
    ['node2 crashes'],
    today({ 'service:web': 'node2', 'vm:web0': 'node2' }, ['node1']),
  );
  expect(alone.notes).toEqual([]);
  expect(serviceOf(alone, 'vm:web0')).toMatchObject({ before: 'node2', after: null, lost: true });
});

test('the same file and events give the same result, and no password is in it', async () => {
  const events = ['cut all links of node1 at 5s', 'web fails at 5s'];
  const [one, other] = [await simulated(TWO_OUTLETS, events), await simulated(TWO_OUTLETS, events)];
  expect(other).toEqual(one);
  expect(JSON.stringify(one)).not.toContain('geheim');
});

describe('memory', () => {
  const rm = '<vm name="ci" memory="4096"/><vm name="db" memory="4096"/>';
  // The host must stay off, because the guest would otherwise return to it.
  const text = clusterXml({ rm })
    .replace('<rm>', '<rm overcommit="1.0">')
    .replaceAll('<fencedevice ', '$&action="off" ');
  const reported = today({ 'vm:ci': 'node1', 'vm:db': 'node2' });
  const memory = { capacityMiB: 16_384, needs: { 'vm:ci': 8_192, 'vm:db': 12_288 } };
  const nodes = reported.nodes.map((node) => ({ ...node, memory }));

  test.each([
    ['--memory', { memory: '6144' }, '4 GiB needed, 2 GiB available'],
    ['the running cluster', { today: { ...reported, nodes } }, '8 GiB needed, 4 GiB available'],
  ])('keeps a guest down according to the figures of %s', async (_, given, figures) => {
    const result = await whatIf({ text, file: 'cluster.xml', ...given }, ['power off node1 at 10s']);
    expect(result.notes).toEqual([]);
    expect(serviceOf(result, 'vm:ci')).toMatchObject({ before: 'node1', lost: true });
    expect(serviceOf(result, 'vm:ci').why.join()).toContain(figures);
  });

  test('rejects a size that is not a number', async () => {
    await expect(whatIf({ text, file: 'cluster.xml', memory: 'lots' }, [])).rejects.toThrow('invalid memory');
  });
});

test('a built-in agent is shown under its name in cluster.xml', async () => {
  const config = read(clusterXml({}).replaceAll('agent="fence_ipmilan"', 'agent="fence_ipmi" timeout="1s"'));
  const events = readEvents(['fence of node1 fails', 'node1 crashes at 5s'], config);
  const shown = JSON.stringify(await simulate({ config, today: undefined, events }));
  expect(shown).toContain(': fence_ipmi timed out');
  expect(shown).not.toContain('/fence_ipmi');
});
