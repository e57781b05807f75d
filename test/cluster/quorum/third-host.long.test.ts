/** A pair with a third host that has no vote, and clusters whose missing nodes an operator confirms down. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Problem } from '#src/admin/setup/answers.ts';
import { clusterText, type NodeAnswers } from '#src/admin/setup/cluster-text.ts';
import { addNode, removeNode } from '#src/admin/setup/edit-nodes.ts';
import { removeWitness } from '#src/admin/setup/edit-witness.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { EditedText } from '#src/base/xml/edit.ts';
import { commandLine } from '#src/conditions/step.ts';
import { moveVote } from '#src/config/edit/node-votes.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { Membership } from '#src/membership/membership.ts';
import { configText } from '#src/sim/daemon-run.ts';
import type { SimulatedNode } from '#src/sim/node.ts';
import { THIS_RELEASE } from '#src/wire/abilities.ts';
import { operate } from '#test/cluster/operations/steps.ts';
import { isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import { ifThorough, sample } from '#test/runner/full-length.ts';
import { FENCE_PROGRAM } from '#test/simulator/power.ts';
import { readSimulationConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

const configOf = (xml: string): ClusterConfig => readSimulationConfig(xml, 'cluster.xml').config;
const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);
const guest = (name: string): string => `<simguest name="${name}" memory="1024" bridge="br0"/>`;

function answers(id: number, self: boolean): NodeAnswers {
  const methods = [{ agent: FENCE_PROGRAM, attributes: {} }];
  const bmc = { ip: `10.20.1.${id}`, user: 'picket', password: 'secret', methods };
  return { name: `node${id}`, ips: [`10.20.0.${id}`], bmc, outlets: [], self };
}

function textOf(edited: EditedText | Problem): string {
  if ('problem' in edited) throw new Error(edited.problem);
  return edited.text;
}

/** The file of `picket init`, with one guest per host or with two guests on DRBD. */
function initial(nodes: number, { witness = true, drbd = false, self = true } = {}): string {
  const services = range(drbd ? 2 : nodes).map((id) =>
    drbd
      ? `<service name="g${id}" nodes="node1 node2"><drbd name="g${id}" resource="g${id}"/>${guest(`g${id}`)}</service>`
      : `<service name="g${id}">${guest(`g${id}`)}</service>`,
  );
  return clusterText({
    name: 'c',
    links: ['lan'],
    nodes: range(nodes).map((id) => answers(id, self)),
    ping: undefined,
    witness: witness ? '10.20.0.250' : undefined,
    watchdog: self,
  }).replace(/(<rm\b[^>]*)\/>/, `$1>${services.join('')}</rm>`);
}

const THREE = initial(3);
const withoutNode2 = textOf(removeNode(THREE, configOf(THREE), 'node2'));

/** These checkers keep counting the initial votes. S1 and S2 still apply. */
const VOTE_RULES = ['S3', 'L2', 'L3'];

/** Guest N runs on node N. */
async function started(xml: string, ignored: readonly string[] = []): Promise<World> {
  const world = createWorldFrom(configOf(xml), 1, undefined, { ignored, bootTime: () => 5_000 });
  world.drbd.shortenPingInterval();
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  await world.run(10_000);
  for (const [index, { id: service }] of world.config.services.entries()) {
    const isThere = () => `${world.where(service)}` === `${index + 1}`;
    if (!isThere()) world.apply({ kind: 'operator', node: 1, verb: 'migrate', service, target: index + 1 });
    await world.until('the migration', isThere);
  }
  await world.run(10_000);
  return world;
}

const places = (world: World): readonly string[] =>
  world.config.services.map(({ id }) => `${world.where(id)}`);
const codes = (world: World, node: number) => statusOf(world, node).conditions?.map(({ code }) => code);
const printed = (world: World, node: number): readonly string[] =>
  statusOf(world, node).conditions?.flatMap(({ steps }) => steps.map(commandLine)) ?? [];

function untilOn(world: World, ...nodes: readonly number[]): Promise<unknown> {
  const isThere = () => places(world).every((place) => nodes.includes(Number(place)));
  return world.until(`all guests run on ${nodes}`, isThere, 120_000);
}

function pullCords(world: World, ...nodes: readonly number[]): void {
  for (const node of nodes) {
    world.apply({ kind: 'device', node, mode: 'shares-power' });
    world.apply({ kind: 'power-off', node });
  }
}

/** Each step after the first one restarts a daemon. */
async function changeTo(world: World, xml: string, at: number, steps?: number) {
  const operation = { kind: 'node-change', command: 'node', who: 'root', pid: 1, startTicks: 0 } as const;
  const command = { text: configText(configOf(xml)), who: 'root', why: '', operation };
  const [result] = await operate(
    world,
    [{ at, request: ({ rolling }) => rolling.applyConfig(command) }],
    steps,
  );
  return [result?.state, ...(result?.state === 'refused' ? [result.message, ...result.problems] : [])].join(
    '; ',
  );
}

async function confirm(world: World, at: number, target: number): Promise<CommandResult | undefined> {
  let result: CommandResult | undefined;
  world.confirmOff(target);
  void world
    .host(at)
    .daemon?.confirmDown({ node: `node${target}`, who: 'root' })
    .then((answer) => {
      result = answer;
    });
  await world.until('the result', () => result !== undefined, 60_000);
  return result;
}

describe('a pair with a witness and a third host', () => {
  test.each(
    sample(
      [
        [[3], [2], 1],
        [[3], [1], 2],
        [[2], [3], 1],
        [[2, 3], [], 1],
      ],
      4,
    ),
  )('takes over after the cords of %j and then %j are pulled', async (first, second, survivor) => {
    const world = await started(THREE);
    pullCords(world, ...first);
    await world.run(60_000);
    pullCords(world, ...second);
    await untilOn(world, survivor);
    expect(world.host(survivor).losses).toBe(0);
  });

  test.each([
    ['the witness and then a voter', ['witness', 'voter']],
    ['a voter and then the witness', ['voter', 'witness']],
  ])('keeps the guest of the third host after losing %s', async (_, faults) => {
    const world = await started(THREE);
    for (const fault of faults) {
      if (fault === 'witness') world.apply({ kind: 'witness', up: false });
      else pullCords(world, 1);
      await world.run(30_000);
      if (codes(world, 2)?.includes('quorum.lost') === false && places(world)[0] === '')
        await confirm(world, 2, 1);
    }
    await untilOn(world, 2, 3);
    expect([places(world)[2], world.host(2).losses, world.host(3).losses]).toEqual(['3', 0, 0]);
  });

  test('fences the third host by timeout while the witness is down', async () => {
    const world = await started(THREE);
    world.apply({ kind: 'witness', up: false });
    await world.run(30_000);
    pullCords(world, 3);
    await untilOn(world, 1, 2);
  });

  test('advises only what works when the daemons of the pair are lost one after the other', async () => {
    const world = await started(initial(3, { drbd: true }));
    const spared = (node: number) =>
      statusOf(world, node).conditions?.find(({ code }) => code === 'fence.spared');
    world.host(1).killDaemon();
    await world.run(14_000);
    expect(spared(2)?.steps.map(commandLine)).toEqual(['systemctl start picket', 'picket fence node1']);
    world.host(2).killDaemon();
    await world.run(20_000);
    expect(spared(3)?.steps.map(commandLine)).toEqual(['systemctl start picket']);
    expect(places(world)).toEqual(['1', '2']);
  });

  test('relies on no timeout while the third host may follow an independent voter', async () => {
    const world = await started(THREE);
    for (const node of range(3)) world.apply({ kind: 'witness', node, up: false });
    await world.run(30_000);
    for (const node of range(3)) world.apply({ kind: 'device', node, mode: 'fails' });
    world.apply({ kind: 'split', groups: [[1], [2, 3]] });
    world.apply({ kind: 'witness', node: 1, up: true });
    await world.run(90_000);
    expect([places(world), statusOf(world, 1).witness?.ours]).toEqual([['1', '2', '3'], true]);
    expect(statusOf(world, 1).nodes.map(({ standing }) => standing)).toEqual(['member', 'lost', 'lost']);
  });

  test.each(['before', 'during'])(
    'fences a voter by timeout if the disk of the third host failed %s an outage of the witness',
    async (when) => {
      const world = await started(initial(3, { drbd: true }));
      const faults = [
        { kind: 'disk', node: 3, mode: 'read-only' },
        { kind: 'witness', up: false },
      ] as const;
      for (const fault of when === 'before' ? faults : faults.toReversed()) {
        world.apply(fault);
        await world.run(20_000);
      }
      world.apply({ kind: 'witness', up: true });
      await world.run(20_000);
      pullCords(world, 2);
      await untilOn(world, 1);
    },
  );

  /** The BMCs keep their power, and only node 2 boots again. */
  async function afterFailuresOf(...nodes: readonly number[]): Promise<World> {
    const world = await started(THREE);
    for (const node of nodes) {
      world.apply({ kind: 'device', node, mode: 'drops-on', ms: 3_600_000 });
      world.apply({ kind: 'power-off', node });
      await world.run(40_000);
    }
    world.apply({ kind: 'power-on', node: 2 });
    return world;
  }

  test('lets a voter take over alone although it missed the last view of its peer', async () => {
    const world = await afterFailuresOf(3, 2, 1);
    await world.until('all guests run', () => places(world).every((place) => place === '2'), 600_000);
  });

  test('offers a confirmation to a voter that the third host may have replaced', async () => {
    const world = await afterFailuresOf(2, 3, 1);
    await world.run(90_000);
    expect([statusOf(world, 2).view, codes(world, 2)?.includes('quorum.waivable')]).toEqual([null, true]);
    for (const node of [1, 3]) await confirm(world, 2, node);
    await untilOn(world, 2);
  });

  async function afterVoterDropsOut(ms: number): Promise<World> {
    const world = await started(initial(3, { drbd: true }));
    pullCords(world, 3);
    await world.run(ms);
    world.apply({ kind: 'disk', node: 2, mode: 'read-only' });
    await world.run(19_000);
    world.apply({ kind: 'device', node: 1, mode: 'drops-on', ms: 3_600_000 });
    world.apply({ kind: 'power-off', node: 1 });
    await world.run(40_000);
    world.apply({ kind: 'disk', node: 2, mode: 'ok' });
    return world;
  }

  test('continues if a voter drops out together with the third host', async () => {
    const world = await afterVoterDropsOut(600);
    await untilOn(world, 2);
    expect(world.host(2).losses).toBe(0);
  });

  ifThorough(test)('needs one command if a voter drops out after the fence of the third host', async () => {
    const world = await afterVoterDropsOut(60_000);
    await world.run(90_000);
    const command = 'picket confirm-down node3';
    expect(printed(world, 2)).toContain(command);
    world.apply({ kind: 'follow-advice', node: 2, command });
    await untilOn(world, 2);
    expect(world.host(2).losses).toBe(0);
  });

  /** Nothing can prove that node 3 is off. */
  async function withUnfencedThird(xml: string): Promise<World> {
    const world = await started(xml);
    pullCords(world, 3);
    await world.run(30_000);
    return world;
  }

  test('fails over next to an unfenced third host on which no service is allowed', async () => {
    const world = await withUnfencedThird(initial(3, { drbd: true, self: false }));
    const wait = statusOf(world, 1).conditions?.find(({ code }) => code === 'fence.failed');
    expect(wait).toMatchObject({ node: 'node3', idle: true });
    await failsOver(world);
    expect(statusOf(world, 1).nodes[2]?.standing).toBe('lost');
  });

  async function failsOver(world: World): Promise<void> {
    world.apply({ kind: 'device', node: 2, mode: 'drops-on', ms: 3_600_000 });
    world.apply({ kind: 'power-off', node: 2 });
    await untilOn(world, 1);
  }

  test.each([
    ['adds a service', `<service name="g3" nodes="node1">${guest('g3')}</service>`],
    ['allows a service there', `<service name="g3">${guest('g3')}</service>`],
  ])('applies a change that %s while that host is lost, and still fails over', async (_, service) => {
    const xml = initial(3, { drbd: true, self: false });
    const world = await withUnfencedThird(xml);
    const next = xml.replace('</rm>', `${service}</rm>`).replace('config_version="1"', 'config_version="2"');
    void world.host(1).daemon?.config.push({ text: configText(configOf(next)), who: 'root', why: '' });
    await world.until('the new service runs', () => world.where('service:g3').length === 1);
    await failsOver(world);
  });

  test('starts after a blackout if that host had left and has no power', async () => {
    const world = await started(initial(3, { drbd: true, self: false }));
    world.apply({ kind: 'leave', node: 3 });
    await world.run(15_000);
    pullCords(world, 3);
    for (const node of [1, 2]) world.apply({ kind: 'reset', node });
    await untilOn(world, 1, 2);
  });

  test('migrates on request while that host has no daemon, and does not fence it with a voter', async () => {
    const world = await started(initial(3, { drbd: true }));
    world.host(3).killDaemon();
    await world.run(20_000);
    world.apply({ kind: 'operator', node: 1, verb: 'migrate', service: 'service:g1', target: 2 });
    await untilOn(world, 2);
    await world.run(10_000);
    await failsOver(world);
    expect(world.host(3).losses).toBe(0);
  });

  test('waits for an unfenced third host that may run a service', async () => {
    const world = await withUnfencedThird(initial(3, { self: false }));
    world.apply({ kind: 'device', node: 2, mode: 'drops-on', ms: 3_600_000 });
    world.apply({ kind: 'power-off', node: 2 });
    await world.run(60_000);
    expect(places(world)).toEqual(['1', '', '']);
  });

  test('does not fence a voter that has left after an outage of a required witness', async () => {
    const world = await started(THREE.replace('<witness ', '<witness optional="no" '));
    for (const node of [3, 2]) {
      world.apply({ kind: 'leave', node });
      await world.run(30_000);
    }
    for (const service of world.config.services)
      world.apply({ kind: 'operator', node: 1, verb: 'disable', service: service.id });
    await world.run(10_000);
    world.apply({ kind: 'witness', up: false });
    await world.run(50_000);
    world.apply({ kind: 'witness', up: true });
    await world.run(30_000);
    expect(statusOf(world, 1).nodes.map(({ standing }) => standing)).toEqual(['member', 'left', 'left']);
    expect(world.power.powerCommands).toEqual([]);
  });

  test('hands the coordination back to a voter', async () => {
    const world = await started(THREE);
    for (const node of [1, 2]) world.apply({ kind: 'reset', node });
    await world.run(60_000);
    await world.until('everything runs', () => isWhole(world), 120_000);
    expect(statusOf(world, 3).view?.coordinator).not.toBe('node3');
  });
});

test.each([
  { node: 1, drbd: true },
  { node: 2, drbd: true },
  { node: 1, drbd: false },
])(
  'a pair without a witness survives node $node after its third host (DRBD: $drbd)',
  async ({ node, drbd }) => {
    const pair = initial(2, { witness: false, drbd, self: false });
    const world = await started(textOf(addNode(pair, configOf(pair), answers(3, false))));
    world.apply({ kind: 'leave', node: 3 });
    await world.run(20_000);
    world.apply({ kind: 'pause', node, ms: 3_600_000 });
    await untilOn(world, 3 - node);
    expect(world.host(3 - node).losses).toBe(0);
  },
);

test('a pair whose third host has left reunites after a false fence and a real one', async () => {
  const pair = initial(2, { witness: false, self: false });
  // The fence device lies, so the guest runs twice.
  const world = await started(textOf(addNode(pair, configOf(pair), answers(3, false))), ['S1', 'S2']);
  world.apply({ kind: 'leave', node: 3 });
  await world.run(20_000);
  world.power.setMode(1, 'fails');
  world.power.setMode(2, 'lies');
  world.network.cut(1, 2);
  await world.run(60_000);
  world.power.setMode(1, 'ok');
  await world.until('node 1 is fenced', () => statusOf(world, 2).nodes[0]?.standing === 'fenced', 200_000);
  world.power.setMode(2, 'ok');
  world.network.heal();
  world.apply({ kind: 'power-on', node: 1 });
  await world.until('node 1 rejoins', () => statusOf(world, 2).view?.members.length === 2, 120_000);
  expect([places(world), world.host(2).losses]).toEqual([['2', '2'], 0]);
});

ifThorough(test)(
  'a restarted daemon offers and accepts a new confirmation for DRBD next to a third host',
  async () => {
    const world = await started(initial(3, { drbd: true }));
    const service = 'service:g2';
    world.apply({ kind: 'operator', node: 1, verb: 'disable', service });
    await world.run(10_000);
    pullCords(world, 2);
    await world.run(60_000);
    world.apply({ kind: 'restart-daemon', node: 1 });
    await world.run(40_000);
    world.apply({ kind: 'operator', node: 1, verb: 'enable', service });
    await world.run(60_000);
    expect(printed(world, 1)).toContain('picket confirm-down node2');
    await confirm(world, 1, 2);
    await untilOn(world, 1);
  },
);

describe('a change of the votes', () => {
  async function withoutVoter(): Promise<World> {
    const world = await started(THREE, VOTE_RULES);
    pullCords(world, 2);
    await untilOn(world, 1, 3);
    await world.run(10_000);
    return world;
  }

  test.each(sample([1, 3], 2))(
    'makes the third host part of the pair, which survives node %i',
    async (node) => {
      const world = await withoutVoter();
      expect(await changeTo(world, withoutNode2, 1)).toBe('done');
      await world.run(20_000);
      expect([places(world)[2], world.host(1).losses, world.host(3).losses]).toEqual(['3', 0, 0]);
      pullCords(world, node);
      await untilOn(world, 4 - node);
    },
  );

  test('gives a removed node no quorum with its old cluster.xml', async () => {
    const world = await withoutVoter();
    expect(await changeTo(world, withoutNode2, 1)).toBe('done');
    const before = places(world);
    for (const node of [1, 3]) world.apply({ kind: 'witness', node, up: false });
    world.apply({ kind: 'power-on', node: 2 });
    await world.run(120_000);
    expect(statusOf(world, 2).view).toBeNull();
    expect([places(world), world.host(1).losses, world.host(3).losses]).toEqual([before, 0, 0]);
  });

  test('does not give the ID of a removed node to a new node', async () => {
    const world = await started(THREE, VOTE_RULES);
    pullCords(world, 3);
    await untilOn(world, 1, 2);
    const pair = textOf(removeNode(THREE, configOf(THREE), 'node3'));
    expect(await changeTo(world, pair, 1)).toBe('done');
    await world.run(20_000);
    const shown = world.host(1).daemon?.config.show();
    await world.run(1_000);
    const { highestNodeId } = (await shown) ?? {};
    const grown = textOf(addNode(pair, configOf(pair), answers(3, true), [], true, highestNodeId));
    expect(configOf(grown).nodes.map(({ id }) => id)).toEqual([1, 2, 4]);
  });

  test('continues after a confirmation if the witness has voted for a removed node more recently', async () => {
    const world = await started(THREE, VOTE_RULES);
    world.apply({ kind: 'leave', node: 2 });
    await world.run(30_000);
    world.apply({ kind: 'witness', up: false });
    world.host(2).startDaemon();
    await world.until('node 2 rejoins', () => statusOf(world, 1).view?.members.length === 3);
    world.apply({ kind: 'leave', node: 3 });
    await world.run(30_000);
    expect(await changeTo(world, textOf(removeNode(THREE, configOf(THREE), 'node3')), 1)).toBe('done');
    pullCords(world, 1, 2);
    world.apply({ kind: 'witness', up: true });
    world.apply({ kind: 'power-on', node: 2 });
    await world.run(120_000);
    expect(statusOf(world, 2).witness).toMatchObject({ reachable: true, ours: false });
    expect(printed(world, 2)).toContain('picket confirm-down node1');
    await confirm(world, 2, 1);
    await untilOn(world, 2);
    await world.until('the vote', () => statusOf(world, 2).witness?.ours === true);
  });

  test('does not remove a voter without the witness', async () => {
    const world = await withoutVoter();
    world.apply({ kind: 'witness', up: false });
    await world.run(10_000);
    expect(await changeTo(world, withoutNode2, 1)).toContain('cannot pass on its vote');
  });

  /** Node 1 is independent, and the witness has not voted for node 3 since node 2 failed. */
  async function withUnrecordedSuccessor(): Promise<World> {
    const world = await started(THREE, VOTE_RULES);
    world.apply({ kind: 'leave', node: 3 });
    await world.run(30_000);
    pullCords(world, 2);
    await untilOn(world, 1);
    await world.run(10_000);
    for (const node of [1, 3]) world.apply({ kind: 'witness', node, up: false });
    world.host(3).startDaemon();
    await world.until('node 3 rejoins', () => statusOf(world, 1).view?.members.length === 2);
    return world;
  }

  test('does not remove a voter before the witness has voted for its successor', async () => {
    const world = await withUnrecordedSuccessor();
    expect(await changeTo(world, withoutNode2, 1, 1)).toContain('cannot pass on its vote');
  });

  describe('without picket node remove', () => {
    async function restartWith(world: World, xml: string, nodes: readonly number[]): Promise<void> {
      for (const node of nodes)
        world.host(node).disk.put('/etc/picket/cluster.xml', Buffer.from(configText(configOf(xml))));
      for (const node of nodes) {
        if (world.host(node).daemon === undefined) world.host(node).startDaemon();
        else world.apply({ kind: 'restart-daemon', node });
        await world.run(10_000);
      }
    }

    async function push(world: World, xml: string) {
      const command = { text: configText(configOf(xml)), who: 'root', why: '' };
      const request = async ({ config }: SimulatedNode) => {
        const { ok, message, problems } = await config.push(command);
        return { state: ok ? 'done' : 'refused', message, problems } as const;
      };
      const [result] = await operate(world, [{ at: 1, request }]);
      return result?.state;
    }

    async function returnInIsolation(world: World): Promise<void> {
      for (const node of [1, 3]) world.apply({ kind: 'witness', node, up: false });
      world.apply({ kind: 'split', groups: [[2], [1, 3]] });
      world.apply({ kind: 'power-on', node: 2 });
      await world.run(60_000);
    }

    test('starts nothing twice if the removed voter returns first', async () => {
      const world = await withUnrecordedSuccessor();
      await restartWith(world, withoutNode2, [1, 3]);
      await push(world, withoutNode2);
      await returnInIsolation(world);
      await world.until('node 2 takes over', () => `${places(world)}` === '2,2,2', 400_000);
      await world.run(10_000);
      world.apply({ kind: 'witness', node: 2, up: false });
      for (const node of [1, 3]) {
        world.apply({ kind: 'power-on', node });
        world.apply({ kind: 'witness', node, up: true });
      }
      await world.run(60_000);
      expect(places(world)).toEqual(['2', '2', '2']);
      expect(printed(world, 1)).toContain('picket config restore --file');
    });

    test.each([
      ['a removal', withoutNode2],
      ['a move of the vote', textOf(moveVote(THREE, 'node2', 'node3'))],
    ])('activates %s only after the witness has voted for the successor', async (_, xml) => {
      const world = await withUnrecordedSuccessor();
      await restartWith(world, xml, [1, 3]);
      expect(await push(world, xml)).toBe('refused');
      expect(printed(world, 1)).toContain('picket witness add 10.20.0.250');
      for (const node of [1, 3]) world.apply({ kind: 'witness', node, up: true });
      await world.run(20_000);
      expect(await push(world, xml)).toBe('done');
      await returnInIsolation(world);
      expect([statusOf(world, 2).view, places(world)]).toEqual([null, ['1', '1', '1']]);
    });

    test('gives no quorum to a replaced voter whose cluster.xml lacks the successor', async () => {
      const world = await started(THREE, VOTE_RULES);
      world.apply({ kind: 'leave', node: 3 });
      await world.run(30_000);
      expect(await changeTo(world, textOf(removeNode(THREE, configOf(THREE), 'node3')), 1)).toBe('done');
      await world.run(20_000);
      pullCords(world, 2);
      await untilOn(world, 1);
      await world.run(10_000);
      const replaced = withoutNode2.replace('config_version="2"', 'config_version="3"');
      for (const node of [1, 3]) world.apply({ kind: 'witness', node, up: false });
      await restartWith(world, replaced, [3, 1]);
      await world.until('node 3 joins', () => statusOf(world, 1).view?.members.length === 2);
      expect(await push(world, replaced)).toBe('refused');
      for (const node of [1, 3]) world.apply({ kind: 'witness', node, up: true });
      await world.run(20_000);
      expect(await push(world, replaced)).toBe('done');
      world.apply({ kind: 'witness', node: 2, up: false });
      await returnInIsolation(world);
      for (const up of [true, false, true]) {
        world.apply({ kind: 'witness', node: 2, up });
        await world.run(20_000);
      }
      expect([statusOf(world, 2).view, places(world)]).toEqual([null, ['1', '1', '1']]);
    });
  });

  test('keeps the pair when the witness of nodes without self-fencing is removed', async () => {
    const three = initial(3, { self: false });
    const world = await started(three, VOTE_RULES);
    expect(await changeTo(world, textOf(removeWitness(three, configOf(three), undefined)), 1)).toBe('done');
    world.apply({ kind: 'leave', node: 3 });
    await world.run(30_000);
    world.apply({ kind: 'pause', node: 1, ms: 3_600_000 });
    await untilOn(world, 2);
  });

  test('gives only one side quorum if the nodes split while they count differently', async () => {
    const required = THREE.replace('<witness ', '<witness optional="no" ');
    const swapped = textOf(moveVote(required, 'node2', 'node3'));
    const world = await started(required, VOTE_RULES);
    expect(await changeTo(world, swapped, 2, 2)).toBe('progress');
    await world.run(20_000);
    for (const node of range(3)) world.apply({ kind: 'device', node, mode: 'fails' });
    for (const node of [1, 3]) world.apply({ kind: 'witness', node, up: false });
    world.apply({ kind: 'split', groups: [[2], [1, 3]] });
    await world.run(90_000);
    expect(places(world).filter((place) => place.includes(','))).toEqual([]);
    expect(range(3).filter((node) => statusOf(world, node).view?.quorate)).toEqual([]);
  });

  test.each(sample([true, false], 2))(
    'moves a vote while the guests keep running (witness running: %s)',
    async (up) => {
      const world = await started(THREE, VOTE_RULES);
      world.apply({ kind: 'witness', up });
      await world.run(20_000);
      expect(await changeTo(world, textOf(moveVote(THREE, 'node2', 'node3')), 1)).toBe('done');
      await world.run(20_000);
      expect([places(world), world.power.powerCommands]).toEqual([['1', '2', '3'], []]);
      // The switch fails, and only the direct cable is left.
      for (const node of range(3)) world.apply({ kind: 'device', node, mode: 'fails' });
      world.apply({ kind: 'witness', up: false });
      world.apply({ kind: 'split', groups: [[2], [1, 3]] });
      await world.run(60_000);
      expect([world.host(1).losses, world.host(3).losses, places(world)[0], places(world)[2]]).toEqual([
        0,
        0,
        '1',
        '3',
      ]);
    },
  );

  test('replaces a dead witness by the vote of the third host', async () => {
    const world = await started(THREE, VOTE_RULES);
    world.apply({ kind: 'witness', up: false });
    await world.run(20_000);
    const next = textOf(removeWitness(THREE, configOf(THREE), undefined));
    expect(await changeTo(world, next, 1)).toBe('done');
    await world.run(20_000);
    expect([places(world), world.hosts.map(({ losses }) => losses)]).toEqual([
      ['1', '2', '3'],
      [0, 0, 0],
    ]);
    pullCords(world, 1);
    await untilOn(world, 2, 3);
  });
});

describe('the confirmation of all missing nodes', () => {
  test.each(
    sample(
      [
        { name: 'one of three voters', xml: initial(3, { witness: false }), off: [2, 3] },
        {
          name: 'one of three without watchdogs',
          xml: initial(3, { witness: false, self: false }),
          off: [1, 2],
        },
        { name: 'the host without a vote', xml: THREE, off: [1, 2] },
        { name: 'two of five', xml: initial(5, { witness: false }), off: [1, 2, 4] },
        { name: 'one of a pair with shared storage', xml: initial(2), off: [2], witness: false },
      ],
      2,
    ),
  )('lets $name continue, until the others have returned', async ({ xml, off, witness = true }) => {
    const world = await started(xml);
    const left = world.hosts.flatMap(({ id }) => (off.includes(id) ? [] : id));
    const at = left.at(-1) ?? 0;
    if (!witness) world.apply({ kind: 'witness', up: false });
    pullCords(world, ...off);
    await world.run(90_000);
    expect(codes(world, at)).toContain('quorum.waivable');
    expect(printed(world, at)).toEqual(
      expect.arrayContaining(off.map((id) => `picket confirm-down node${id}`)),
    );
    for (const target of off) {
      expect(statusOf(world, at).view?.quorate).not.toBe(true);
      const code = target === off.at(-1) ? 'SUCCESS' : 'AGAIN';
      expect(await confirm(world, at, target)).toMatchObject({ code });
    }
    await untilOn(world, ...left);
    const state = () => [places(world), left.map((id) => world.host(id).losses)];
    const before = state();
    world.apply({ kind: 'restart-daemon', node: at });
    await world.run(40_000);
    if (!witness) world.apply({ kind: 'witness', up: true });
    for (const node of off) {
      world.apply({ kind: 'power-on', node });
      await world.run(40_000);
    }
    await world.until('all nodes have rejoined', () => isWhole(world));
    expect(state()).toEqual(before);
    expect(codes(world, at)).not.toContain('quorum.waived');
    if (world.config.watchdog === undefined) return;
    // The survivor fences itself again, and the others rely on that.
    pullCords(world, at);
    await untilOn(world, ...range(world.hosts.length).filter((id) => id !== at));
  });

  test('is refused with the name of a remaining node that is not upgraded', async () => {
    const world = await started(initial(5, { witness: false }));
    pullCords(world, 1, 2, 4);
    await world.run(90_000);
    // Each remaining node takes the other for the previous release.
    const { peers } = Membership.prototype;
    const older = vi.spyOn(Membership.prototype, 'peers').mockImplementation(function (this: Membership) {
      return peers.call(this).map((peer) => {
        if (peer.heartbeat === undefined || ![3, 5].includes(peer.id)) return peer;
        const abilities = peer.heartbeat.abilities?.filter((one) => one !== THIS_RELEASE) ?? [];
        return { ...peer, heartbeat: { ...peer.heartbeat, abilities } };
      });
    });
    onTestFinished(() => older.mockRestore());
    await confirm(world, 5, 1);
    await confirm(world, 5, 2);
    const message = expect.stringMatching(/Upgrade node[35] first/);
    expect(await confirm(world, 5, 4)).toMatchObject({ code: 'INVAL', message });
    expect(statusOf(world, 5).view?.quorate).not.toBe(true);
  });

  test('is refused while another missing node has power again', async () => {
    const world = await started(initial(3, { witness: false }));
    pullCords(world, 2, 3);
    await world.run(90_000);
    await confirm(world, 1, 2);
    world.apply({ kind: 'split', groups: [[1], [2, 3]] });
    world.apply({ kind: 'power-on', node: 2 });
    await world.run(20_000);
    expect(await confirm(world, 1, 3)).toMatchObject({ code: 'INVAL' });
    expect(places(world)).toEqual(['', '', '']);
  });

  test('is part of the one command that starts DRBD guests on the last of three voters', async () => {
    const world = await started(initial(3, { witness: false, drbd: true }));
    pullCords(world, 2, 3);
    await world.run(90_000);
    const command = 'picket drbd use-data --all node1 --confirm-down';
    expect(printed(world, 1)).toContain(command);
    world.apply({ kind: 'follow-advice', node: 1, command });
    await untilOn(world, 1);
    for (const node of [2, 3]) world.apply({ kind: 'power-on', node });
    await world.until('everything runs', () => isWhole(world), 120_000);
  });
});
