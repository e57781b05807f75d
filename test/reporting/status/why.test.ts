/** `picket why` derives the cause, rule and next command from records, and the suggested commands work verbatim. */
import { describe, expect, test } from 'vitest';
import type { RestrictVerb, ServiceVerb } from '#src/api/types/commands.ts';
import type { Why } from '#src/api/types/status.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import {
  asked,
  confirmDown,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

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

/** Runs a suggested service or restriction command verbatim on node 1. */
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

function runCommand(world: World, verb: ServiceVerb, service: string) {
  return asked(world, world.host(2).daemon?.service({ verb, service, who: 'anna' }));
}

describe('a lost node that cannot be fenced', () => {
  async function lost(): Promise<World> {
    const world = await runningCluster(PLAN);
    world.power.setMode(2, 'fails');
    world.apply({ kind: 'power-off', node: 2 });
    await world.until('its fence has failed', () =>
      statusOf(world, 1).fences.some(({ attempts }) => attempts > 0),
    );
    return world;
  }

  test('starting its service fails, and names the fence that the service is waiting for', async () => {
    const world = await lost();
    const result = await asked(world, world.host(1).daemon?.service({ verb: 'enable', service: 'web' }));
    expect(result).toMatchObject({ code: 'FENCE', steps: [{ command: ['picket', 'why', 'node2'] }] });
    expect(result.message).toContain(`${WEB} is waiting for node2 to be fenced`);
  });

  test('its service is in an unknown state, not down, and shows the successor and the fence error', async () => {
    const world = await lost();
    const answer = await why(world, 1, 'web');
    expect([answer.is, answer.because.slice(0, 2)]).toEqual([
      'is in an unknown state',
      [
        'it may still be running on node2, which is lost and not fenced yet',
        'it will start on node1 as soon as node2 is fenced',
      ],
    ]);
    expect(answer.since).toBe(statusOf(world, 1).nodes[1]?.since);
    expect(causes(answer)).toMatch(/fencing failed: power\/bmc2: /);
    expect(history(answer)).toMatch(
      /node2 was lost: stopped responding; no heartbeat on link0 for [5-7]\.\d s/,
    );
  });

  test('the suggested command brings the service up', async () => {
    const world = await lost();
    const answer = await why(world, 1, 'node2');
    expect([answer.is, proposed(answer)]).toEqual([
      'is lost',
      ['picket config edit', 'picket confirm-down node2'],
    ]);
    expect(causes(answer)).toContain(`${WEB} cannot fail over until node2 is fenced`);
    world.confirmOff(2);
    expect(await confirmDown(world, 1, 'node2')).toMatchObject({ code: 'SUCCESS' });
    await world.until('it runs', () => serviceOn(world, 1, WEB).state === 'started');
    expect(causes(await why(world, 1, 'web'))).toMatch(/it previously ran on node2 \(confirmed down by root/);
  });
});

test('while a lost node is being fenced, its service is not reported as down and no command is suggested', async () => {
  const world = await runningCluster(PLAN);
  world.power.setMode(2, 'hangs');
  world.apply({ kind: 'power-off', node: 2 });
  await world.until('node 2 is lost', () => statusOf(world, 1).nodes[1]?.standing === 'lost');
  const answer = await why(world, 1, 'web');
  expect(answer.is).toBe('is in an unknown state');
  expect(causes(answer)).toContain('it may still be running on node2, which is lost and not fenced yet');
  expect([...proposed(answer), ...proposed(await why(world, 1, 'node2'))]).toEqual([]);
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

  test('a service shows why it moved, why it stays, and a working command to move it back', async () => {
    const world = await failedOver();
    const answer = await why(world, 2, 'web');
    expect(answer.is).toBe('is running on node1');
    expect(causes(answer)).toMatch(
      /it previously ran on node2 \(fenced by node1 with power.*auto_failback is off/,
    );
    expect(history(answer)).toContain(
      'node1 was chosen: only eligible node\nnode2 was not eligible: not a member',
    );
    expect(proposed(answer)).toEqual([`picket relocate ${WEB} node2`]);
    expect(await type(world, proposed(answer)[0])).toBe('SUCCESS');
    expect((await why(world, 2, 'web')).is).toBe('is running on node2');
  });

  test('an automatic failback is explained once, by its cause', async () => {
    const web = { name: 'web', domain: 'home', autoFailback: 'on', failbackDelay: 1_000 } as const;
    const world = await runningCluster({ ...PLAN, services: [web] });
    world.apply({ kind: 'power-off', node: 2 });
    await world.until('the service has failed over', () => world.where(WEB).includes(1));
    await world.run(1_000);
    expect(causes(await why(world, 1, 'web'))).toContain('node1 was chosen: only eligible node');
    world.apply({ kind: 'power-on', node: 2 });
    await world.until('the service has failed back', () => world.where(WEB).includes(2) && isWhole(world));
    expect(await why(world, 1, 'web')).toMatchObject({
      is: 'is running on node2',
      because: [
        expect.stringMatching(
          /^it previously ran on node1 \(failback to node2 \(.* in failover domain home\)\)$/,
        ),
      ],
      next: [],
    });
  });

  test('every node gives the same answer, even after a daemon restart', async () => {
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

  test('the suggested command moves it back without downtime', async () => {
    const world = await movedAway('off');
    const answer = await why(world, 1, 'web');
    expect(proposed(answer)).toEqual([`picket migrate ${WEB} node2`]);
    expect(await type(world, proposed(answer)[0])).toBe('SUCCESS');
    expect((await why(world, 1, 'web')).is).toBe('is running on node2');
  });

  test('nothing is suggested if it fails back automatically', async () => {
    const answer = await why(await movedAway('live'), 1, 'web');
    expect(causes(answer)).toContain('its failover domain prefers node2, so it will fail back automatically');
    expect(proposed(answer)).toEqual([]);
  });
});

test('a member with a broken link shows the same warning and command as the status', async () => {
  const world = await runningCluster(PLAN);
  world.apply({ kind: 'interface', node: 2, link: 0, mode: 'down' });
  const hasWarning = (node: number): boolean =>
    statusOf(world, node).warnings.some((text) => text.startsWith('link link0: down '));
  await world.until('both report the link', () => hasWarning(1) && hasWarning(2));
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

describe('operator directives', () => {
  test('freeze: the operator and the time are shown, and the suggested thaw works', async () => {
    const world = await runningCluster(PLAN);
    await runCommand(world, 'freeze', 'web');
    const answer = await why(world, 1, 'web');
    expect(causes(answer)).toContain('anna froze it');
    expect(history(answer)).toContain('freeze requested by anna');
    expect(proposed(answer)).toEqual([`picket thaw ${WEB}`]);
    expect(await type(world, proposed(answer)[0])).toBe('SUCCESS');
    expect(causes(await why(world, 1, 'web'))).not.toContain('froze');
  });

  test('disable in a locked cluster: the suggested commands work in the given order', async () => {
    const world = await runningCluster(PLAN);
    await runCommand(world, 'disable', 'db');
    await asked(world, world.host(1).daemon?.restrict({ verb: 'lock', who: 'bert' }));
    expect(serviceOn(world, 2, 'service:db')).toMatchObject({
      why: 'disabled by anna; to start it, run: picket enable service:db',
      disabledBy: { who: 'anna' },
    });
    const answer = await why(world, 2, 'db');
    expect([answer.is, answer.because[0]]).toEqual(['is disabled', 'anna disabled it']);
    expect(causes(answer)).toContain('the cluster is locked by bert');
    expect(proposed(answer)).toEqual(['picket unlock', 'picket enable service:db']);
    for (const line of proposed(answer)) expect(await type(world, line)).toBe('SUCCESS');
    expect((await why(world, 2, 'db')).is).toMatch(/^is running on/);
  });

  test('standby: the node and its former services show the command that ends the standby', async () => {
    const world = await runningCluster(PLAN);
    await asked(
      world,
      world.host(1).daemon?.restrict({ verb: 'standby', node: 'node2', who: 'anna', wait: true }),
    );
    const node = await why(world, 1, 'node2');
    expect([node.is, node.because[0]]).toEqual([
      'is a member in standby',
      'it was put in standby by anna and accepts no services',
    ]);
    const web = await why(world, 1, 'web');
    expect(causes(web)).toContain('node2 is in standby');
    expect([proposed(node), proposed(web)]).toEqual([['picket online node2'], ['picket online node2']]);
    expect(await type(world, 'picket online node2')).toBe('SUCCESS');
  });

  test('reboot: every mention of `picket online` explains that it cancels the reboot', async () => {
    const world = await runningCluster(PLAN);
    world.services.behave(WEB, 2, { stop: 'hang' });
    void world.host(1).daemon?.restrict({ verb: 'reboot', node: 'node2', who: 'anna' });
    await world.until('it is to reboot', () => statusOf(world, 1).nodes[1]?.reboot !== undefined);
    const node = await why(world, 1, 'node2');
    expect(causes(node)).toContain('reboot of node2 is pending (requested by anna)');
    const online = node.next.filter(({ text }) => text.includes('picket online node2'));
    expect(online.map(({ text }) => /To cancel|To end the standby manually/.test(text))).not.toContain(false);
  });

  test('reboot: no manual start is suggested while the node is offline', async () => {
    const world = await runningCluster(PLAN);
    void world.host(1).daemon?.restrict({ verb: 'reboot', node: 'node2', who: 'anna' });
    await world.until('it reboots', () => statusOf(world, 1).nodes[1]?.standing === 'left');
    const [back] = (await why(world, 1, 'node2')).next;
    expect(back?.text).toMatch(/^it rejoins automatically after it boots/);
    const inStatus = () => statusOf(world, 1).nodes[1]?.why ?? '';
    await world.until('it is silent', () => inStatus().includes('; '));
    expect(inStatus()).toContain('it rejoins automatically after it boots');
  });
});

test('a failed stop shows the same remedy as picket status', async () => {
  const world = await runningCluster(PLAN);
  world.services.behave(WEB, 2, { stop: 'fail' });
  await runCommand(world, 'stop', 'web');
  const answer = await why(world, 1, 'web');
  expect(answer.is).toBe('has failed on node2');
  expect(answer.next[0]?.steps).toEqual(serviceOn(world, 1, WEB).steps);
  expect(proposed(answer)).toContain('picket fence node2');
});

test('a flapping service shows the number of failures and the last reason', async () => {
  const world = await runningCluster(PLAN);
  for (let crash = 0; crash < 3; crash += 1) {
    await world.until('it runs', () => serviceOn(world, 1, WEB).state === 'started');
    world.services.crash(WEB, 2);
    await world.until('that is noticed', () => serviceOn(world, 1, WEB).state !== 'started');
  }
  await world.until('it runs', () => serviceOn(world, 1, WEB).state === 'started');
  const answer = await why(world, 1, 'web');
  expect(answer.is).toBe('keeps failing on node2');
  expect(causes(answer)).toMatch(/^sim:web: .* \(failed 3 times\)$/);
  expect(proposed(answer)).toEqual([`picket relocate ${WEB} node1`, `picket disable ${WEB}`]);
  expect(await type(world, proposed(answer)[0])).toBe('SUCCESS');
});

test('a node without a view shows no service as started, and reports what it waits for', async () => {
  const world = await runningCluster(PLAN);
  for (const node of [1, 2]) world.apply({ kind: 'power-off', node });
  await world.run(1_000);
  world.apply({ kind: 'power-on', node: 1 });
  await world.until('it waits', () => (world.host(1).daemon?.status().waits.length ?? 0) > 0);
  const answer = await why(world, 1, 'web');
  expect(answer.is).toBe('is in an unknown state');
  expect(causes(answer)).toMatch(
    /node1 has no view of the cluster; waiting for node2.*; last known state: started on node2/,
  );
  expect(await why(world, 1, 'node1')).toMatchObject({ is: 'is waiting' });
});

test('a node without quorum does not present its last known state as current', async () => {
  const world = await runningCluster({ ...PLAN, nodes: 3 });
  for (const node of [1, 2]) world.network.cut(3, node);
  await world.until('it has no quorum', () => statusOf(world, 3).view?.quorate === false);
  const answer = await why(world, 3, 'web');
  expect([answer.is, answer.because[0]]).toEqual([
    'is in an unknown state',
    'node3 has no quorum (1 of 3 votes)',
  ]);
  expect(await why(world, 3, 'node2')).toMatchObject({ is: 'is in an unknown state' });
});

test('the other nodes still respond when the coordinator is gone', async () => {
  const world = await runningCluster(PLAN);
  const { coordinator = '' } = statusOf(world, 1).view ?? {};
  const other = coordinator === 'node1' ? 2 : 1;
  world.apply({ kind: 'power-off', node: 3 - other });
  const answer = asked(world, world.host(other).daemon?.why('db'), 3_000);
  expect((await answer).answers).toHaveLength(1);
});

test('an unknown name lists the closest matches, or all valid names', async () => {
  const world = await runningCluster(PLAN);
  const messageFor = async (name: string) => (await asked(world, world.host(1).daemon?.why(name))).message;
  expect(await messageFor('wbe')).toMatch(/Did you mean service:web\?$/);
  expect(await messageFor('nod2')).toMatch(/Did you mean node2\?$/);
  expect(await messageFor('printer')).toMatch(/Valid names: node1, node2, service:web, service:db$/);
});

test('a healthy member has no cause, and a member whose shutdown is blocked names the failed stop', async () => {
  const world = await runningCluster(PLAN);
  expect((await why(world, 1, 'node2')).because).toEqual([]);
  world.services.behave(WEB, 2, { stop: 'fail' });
  world.apply({ kind: 'leave', node: 2 });
  await world.until('the leave is blocked', () =>
    statusOf(world, 1).waits.some(({ what }) => what.includes('cannot leave')),
  );
  const answer = await why(world, 1, 'node2');
  expect(causes(answer)).toContain(
    `node2 cannot leave the cluster because ${WEB} cannot be moved: stop failed`,
  );
  expect(answer.next[0]?.text).toMatch(/^fix the cause, stop its remaining resources on node2 /);
});

test.each([
  [
    '/bin/cat /etc/picket/fence-bmc-node2.passwd',
    'correct it in /etc/picket/fence-bmc-node2.passwd on every node',
  ],
  ['echo hunter2', 'correct the password_script of the fence device'],
])('a failed fence names the source of a password that comes from %s', async (script, advice) => {
  const world = await runningCluster(PLAN);
  for (const { devices } of world.config.nodes.flatMap(({ fence }) => fence))
    for (const { attributes } of devices) Object.assign(attributes, { password_script: script });
  world.power.setMode(2, 'wrong-password');
  world.apply({ kind: 'power-off', node: 2 });
  await world.until('its fence has failed', () =>
    statusOf(world, 1).fences.some(({ attempts }) => attempts > 0),
  );
  for (const shown of [statusOf(world, 1).waits, (await why(world, 1, 'node2')).next]) {
    expect(JSON.stringify(shown)).toContain(advice);
    expect(JSON.stringify(shown)).not.toContain('hunter2');
  }
});

test('an early fence is explained by its evidence', async () => {
  const world = await runningCluster({
    ...PLAN,
    heartbeat: { fastFailover: true, keepalive: 500, deadtime: 10_000 },
  });
  await world.run(20_000);
  world.apply({ kind: 'power-off', node: 2 });
  await world.until('node2 is fenced', () => statusOf(world, 1).fences[0]?.state === 'fenced');
  const evidence = 'bmc2 reports that its power is off';
  expect(statusOf(world, 1).fences[0]?.early).toBe(evidence);
  expect(JSON.stringify(await why(world, 1, 'node2'))).toContain(`its host did not respond and ${evidence}`);
});

test('an excluded node is not said to rejoin automatically', async () => {
  const world = await runningCluster({ ...PLAN, fencing: { loopLimit: 1 } });
  for (const count of [1, 2]) {
    await world.until('node2 is a member', () => statusOf(world, 1).nodes[1]?.standing === 'member', 600_000);
    world.apply({ kind: 'power-off', node: 2 });
    await world.until(
      'node2 is fenced',
      () => statusOf(world, 1).fences.filter(({ state }) => state === 'fenced').length === count,
    );
    world.host(2).powerOn();
  }
  await world.run(120_000);
  const { next } = await why(world, 1, 'node2');
  expect(next.map(({ text }) => text)).toEqual([expect.stringContaining('picket online node2')]);
});
