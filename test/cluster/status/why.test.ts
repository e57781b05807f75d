/** `picket why`: cause, rule and next command come from records, and what it proposes works when it is typed. */
import { describe, expect, test } from 'vitest';
import type { RestrictVerb, ServiceVerb } from '#src/api/types/commands.ts';
import type { Why } from '#src/api/types/status.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { World } from '#src/sim/world-type.ts';
import {
  asked,
  confirmDown,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';

const WEB = 'service:web';
const PLAN = {
  nodes: 2,
  services: [{ name: 'web', domain: 'home', autoFailback: 'off' } as const, { name: 'db' }],
  domains: [prefers('home', 2, 1)],
};

async function why(world: World, node: number, name: string): Promise<Why> {
  const { answers } = await asked(world, world.host(node).daemon?.why(name));
  const [answer] = answers;
  if (answer === undefined) throw new Error(`no answer about ${name}`);
  return answer;
}

const proposed = ({ next }: Why) =>
  next.flatMap(({ steps }) => steps.map(({ command }) => command.join(' ')));
const causes = ({ because }: Why) => because.join('; ');
const history = ({ known }: Why) => known.map(({ text }) => text).join('\n');

/** Types a command about a service or a restriction at node 1, word for word. */
async function type(world: World, line: string | undefined): Promise<string> {
  const [, verb = '', first = '', second] = (line ?? '').split(' ');
  const daemon = world.host(1).daemon;
  const node = second === undefined ? {} : { node: second };
  const restricts = ['unlock', 'online'].includes(verb);
  const { code } = await asked(
    world,
    restricts
      ? daemon?.restrict({ verb: verb as RestrictVerb, ...(first !== '' && { node: first }) })
      : daemon?.service({ verb: verb as ServiceVerb, service: first, ...node }),
  );
  return code;
}

function tell(world: World, verb: ServiceVerb, service: string) {
  return asked(world, world.host(2).daemon?.service({ verb, service, who: 'anna' }));
}

describe('a node that is lost, and can not be fenced', () => {
  async function lost(): Promise<World> {
    const world = await runningCluster(PLAN);
    world.power.setMode(2, 'fails');
    world.apply({ kind: 'power-off', node: 2 });
    await world.until('its fence has failed', () =>
      statusOf(world, 1).fences.some(({ attempts }) => attempts > 0),
    );
    return world;
  }

  test('the service that waits for it tells that, who takes it over, and what is wrong with the fence', async () => {
    const world = await lost();
    const answer = await why(world, 1, 'web');
    expect([answer.is, answer.because.slice(0, 2)]).toEqual([
      'is down or out of reach',
      ['node2, where it ran, is lost', 'node1 takes it as soon as node2 is fenced'],
    ]);
    expect(answer.since).toBe(statusOf(world, 1).nodes[1]?.since);
    expect(causes(answer)).toMatch(/fencing fails: power\/bmc2: /);
    expect(history(answer)).toMatch(
      /node2 was lost: vanished without leaving; link0: silent for [5-7]\.\d s/,
    );
  });

  test('the command that is proposed brings the service up', async () => {
    const world = await lost();
    const answer = await why(world, 1, 'node2');
    expect([answer.is, proposed(answer)]).toEqual([
      'is lost',
      ['picket config push /etc/picket/cluster.xml', 'picket confirm-down node2'],
    ]);
    expect(causes(answer)).toContain(`${WEB} waits until it is fenced`);
    world.confirmOff(2);
    expect(await confirmDown(world, 1, 'node2')).toMatchObject({ code: 'SUCCESS' });
    await world.until('it runs', () => serviceOn(world, 1, WEB).state === 'started');
    expect(causes(await why(world, 1, 'web'))).toMatch(/node2, where it ran: confirmed down by root/);
  });
});

describe('after a failover', () => {
  async function failedOver(): Promise<World> {
    const world = await runningCluster(PLAN);
    world.apply({ kind: 'power-off', node: 2 });
    await world.until('node 1 has taken over', () => world.where(WEB).includes(1));
    world.apply({ kind: 'power-on', node: 2 });
    await world.until('both are back', () => isWhole(world));
    return world;
  }

  test('a service tells why it came, why it stays, and the way home, which works', async () => {
    const world = await failedOver();
    const answer = await why(world, 2, 'web');
    expect(answer.is).toBe('runs on node1');
    expect(causes(answer)).toMatch(/node2, where it ran: fenced by node1 with power.*auto_failback is off/);
    expect(history(answer)).toContain(
      'node1 was chosen: no other node could take it\nnot node2: not a member',
    );
    expect(proposed(answer)).toEqual([`picket relocate ${WEB} node2`]);
    expect(await type(world, proposed(answer)[0])).toBe('SUCCESS');
    expect((await why(world, 2, 'web')).is).toBe('runs on node2');
  });

  test('every node says the same, also after a restart of its daemon', async () => {
    const world = await failedOver();
    const before = [await why(world, 1, 'web'), await why(world, 1, 'node2')];
    expect([await why(world, 2, 'web'), await why(world, 2, 'node2')]).toEqual(before);
    for (const node of [1, 2]) {
      world.apply({ kind: 'restart-daemon', node });
      await world.run(1_000);
      await world.until('both are back', () => isWhole(world));
    }
    for (const node of [1, 2]) {
      const { is, because, known } = await why(world, node, 'web');
      expect({ is, because, known }).toEqual({
        is: before[0]?.is,
        because: before[0]?.because,
        known: before[0]?.known,
      });
    }
  });
});

describe('a guest that is not on its preferred node', () => {
  const GUEST = { ...RESOURCE_DEFAULTS, type: 'simguest', name: 'guest', id: 'simguest:guest' };

  async function movedAway(autoFailback: 'off' | 'live'): Promise<World> {
    const guest = { name: 'web', domain: 'home', autoFailback, failbackDelay: 600_000, resources: [GUEST] };
    const world = await runningCluster({ ...PLAN, services: [guest] });
    world.apply({ kind: 'power-off', node: 2 });
    await world.until('node 1 has taken over', () => world.where(WEB).includes(1));
    world.apply({ kind: 'power-on', node: 2 });
    await world.until('both are back', () => isWhole(world));
    return world;
  }

  test('the way home is one without a stop', async () => {
    const world = await movedAway('off');
    const answer = await why(world, 1, 'web');
    expect(proposed(answer)).toEqual([`picket migrate ${WEB} node2`]);
    expect(await type(world, proposed(answer)[0])).toBe('SUCCESS');
    expect((await why(world, 1, 'web')).is).toBe('runs on node2');
  });

  test('nothing is proposed where it goes home by itself', async () => {
    const answer = await why(await movedAway('live'), 1, 'web');
    expect(causes(answer)).toContain('its failover domain prefers node2: it moves back there by itself');
    expect(proposed(answer)).toEqual([]);
  });
});

test('a member behind a broken link says what the warnings of status say, with the command', async () => {
  const world = await runningCluster(PLAN);
  world.apply({ kind: 'interface', node: 2, link: 0, mode: 'down' });
  const isTold = (node: number): boolean =>
    statusOf(world, node).warnings.some((text) => text.startsWith('link link0: down '));
  await world.until('both tell of the link', () => isTold(1) && isTold(2));
  for (const node of [1, 2]) {
    const answer = await why(world, node, 'node2');
    expect(answer.next.map(({ text }) => text).join()).toMatch(
      /^link link0: down between .* \(node2: no carrier\)/,
    );
    expect(proposed(answer)).toHaveLength(1);
  }
  const own = statusOf(world, 2).nodes[1]?.links[0];
  expect(own).toMatchObject({ up: false, reason: 'no carrier' });
});

describe('what an operator said', () => {
  test('freeze: by whom and when is told, and the command that ends it works', async () => {
    const world = await runningCluster(PLAN);
    await tell(world, 'freeze', 'web');
    const answer = await why(world, 1, 'web');
    expect(causes(answer)).toContain('anna froze it');
    expect(history(answer)).toContain('anna: freeze');
    expect(proposed(answer)).toEqual([`picket thaw ${WEB}`]);
    expect(await type(world, proposed(answer)[0])).toBe('SUCCESS');
    expect(causes(await why(world, 1, 'web'))).not.toContain('froze');
  });

  test('disable in a locked cluster: the proposed commands work in their order', async () => {
    const world = await runningCluster(PLAN);
    await tell(world, 'disable', 'db');
    await asked(world, world.host(1).daemon?.restrict({ verb: 'lock', who: 'bert' }));
    expect(serviceOn(world, 2, 'service:db')).toMatchObject({
      why: 'disabled by anna; to start it: picket enable service:db',
      disabledBy: { who: 'anna' },
    });
    const answer = await why(world, 2, 'db');
    expect([answer.is, answer.because[0]]).toEqual(['is disabled', 'anna disabled it']);
    expect(causes(answer)).toContain('the cluster is locked by bert');
    expect(proposed(answer)).toEqual(['picket unlock', 'picket enable service:db']);
    for (const line of proposed(answer)) expect(await type(world, line)).toBe('SUCCESS');
    expect((await why(world, 2, 'db')).is).toMatch(/^runs on/);
  });

  test('standby: the node and what has left it name the command that ends it', async () => {
    const world = await runningCluster(PLAN);
    await asked(
      world,
      world.host(1).daemon?.restrict({ verb: 'standby', node: 'node2', who: 'anna', wait: true }),
    );
    const node = await why(world, 1, 'node2');
    expect([node.is, node.because[0]]).toEqual([
      'is a member in standby',
      'put there by anna: it takes no services',
    ]);
    const web = await why(world, 1, 'web');
    expect(causes(web)).toContain('node2 is in standby');
    expect([proposed(node), proposed(web)]).toEqual([['picket online node2'], ['picket online node2']]);
    expect(await type(world, 'picket online node2')).toBe('SUCCESS');
  });

  test('reboot: whoever reads of `online` learns that it calls the reboot off', async () => {
    const world = await runningCluster(PLAN);
    world.services.behave(WEB, 2, { stop: 'hang' });
    void world.host(1).daemon?.restrict({ verb: 'reboot', node: 'node2', who: 'anna' });
    await world.until('it is to reboot', () => statusOf(world, 1).nodes[1]?.reboot !== undefined);
    const node = await why(world, 1, 'node2');
    expect(causes(node)).toContain('node2 is to reboot, as anna asked');
    const online = node.next.filter(({ text }) => text.includes('picket online node2'));
    expect(online.map(({ text }) => /call it off|ends it at once/.test(text))).not.toContain(false);
  });

  test('reboot: while the node is away nobody has to start anything there', async () => {
    const world = await runningCluster(PLAN);
    void world.host(1).daemon?.restrict({ verb: 'reboot', node: 'node2', who: 'anna' });
    await world.until('it reboots', () => statusOf(world, 1).nodes[1]?.standing === 'left');
    const [back] = (await why(world, 1, 'node2')).next;
    expect(back?.text).toMatch(/^it joins by itself once it has booted/);
    const inStatus = () => statusOf(world, 1).nodes[1]?.why ?? '';
    await world.until('it is silent', () => inStatus().includes('; '));
    expect(inStatus()).toContain('it joins by itself once it has booted');
  });
});

test('a stop that failed: the way out is the one of picket status', async () => {
  const world = await runningCluster(PLAN);
  world.services.behave(WEB, 2, { stop: 'fail' });
  await tell(world, 'stop', 'web');
  const answer = await why(world, 1, 'web');
  expect(answer.is).toBe('has failed on node2');
  expect(answer.next[0]?.steps).toEqual(serviceOn(world, 1, WEB).steps);
  expect(proposed(answer)).toContain('picket fence node2');
});

test('a service that does not stay up: how often it failed, and the last reason', async () => {
  const world = await runningCluster(PLAN);
  for (let crash = 0; crash < 3; crash += 1) {
    await world.until('it runs', () => serviceOn(world, 1, WEB).state === 'started');
    world.services.crash(WEB, 2);
    await world.until('that is noticed', () => serviceOn(world, 1, WEB).state !== 'started');
  }
  await world.until('it runs', () => serviceOn(world, 1, WEB).state === 'started');
  const answer = await why(world, 1, 'web');
  expect(answer.is).toBe('does not stay up on node2');
  expect(causes(answer)).toMatch(/^it has failed 3 times, the last time: sim:web/);
  expect(proposed(answer)).toEqual([`picket relocate ${WEB} node1`, `picket disable ${WEB}`]);
  expect(await type(world, proposed(answer)[0])).toBe('SUCCESS');
});

test('a node without a view calls nothing started, and tells what it waits for', async () => {
  const world = await runningCluster(PLAN);
  for (const node of [1, 2]) world.apply({ kind: 'power-off', node });
  await world.run(1_000);
  world.apply({ kind: 'power-on', node: 1 });
  await world.until('it waits', () => (world.host(1).daemon?.status().waits.length ?? 0) > 0);
  const answer = await why(world, 1, 'web');
  expect(answer.is).toBe('is unknown');
  expect(causes(answer)).toMatch(
    /node1 is in no view of the cluster; waiting for node2.*; last known: started on node2/,
  );
  expect(await why(world, 1, 'node1')).toMatchObject({ is: 'waits' });
});

test('a node without quorum does not take the past for the present', async () => {
  const world = await runningCluster({ ...PLAN, nodes: 3 });
  for (const node of [1, 2]) world.network.cut(3, node);
  await world.until('it has no quorum', () => statusOf(world, 3).view?.quorate === false);
  const answer = await why(world, 3, 'web');
  expect([answer.is, answer.because[0]]).toEqual(['is unknown', 'node3 has no quorum (1 of 3 votes)']);
  expect(await why(world, 3, 'node2')).toMatchObject({ is: 'is unknown here' });
});

test('a coordinator that is gone does not keep the others from answering', async () => {
  const world = await runningCluster(PLAN);
  const { coordinator = '' } = statusOf(world, 1).view ?? {};
  const other = coordinator === 'node1' ? 2 : 1;
  world.apply({ kind: 'power-off', node: 3 - other });
  const answer = asked(world, world.host(other).daemon?.why('db'), 3_000);
  expect((await answer).answers).toHaveLength(1);
});

test('an unknown name: the nearest ones, or all there are', async () => {
  const world = await runningCluster(PLAN);
  const said = async (name: string) => (await asked(world, world.host(1).daemon?.why(name))).message;
  expect(await said('wbe')).toMatch(/did you mean service:web\?$/);
  expect(await said('nod2')).toMatch(/did you mean node2\?$/);
  expect(await said('printer')).toMatch(/there are node1, node2, service:web, service:db$/);
});
