/** A failed data disk, or a full or read-only system disk, costs no running service, and gets no host powered off. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { runScenario } from '#test/simulator/scenario/run.ts';
import { parseScenario } from '#test/simulator/scenario/text.ts';

/** Runs the steps on a cluster that has booted, and returns the changes to hosts and services from 100 s on. */
async function changesIn(cluster: string, steps: string): Promise<readonly string[]> {
  const text = `cluster ${cluster}.xml\nseed 1\n0s boot all\n${steps.replaceAll(/^ +/gm, '')}\n`;
  const read = (name: string): string => readFileSync(`test/scenarios/clusters/${name}`, 'utf8');
  const { violation, refuted, log } = await runScenario(parseScenario(text, 'steps', read));
  expect({ violation, refuted }, log.slice(-60).join('\n')).toEqual({ violation: undefined, refuted: [] });
  return log.flatMap((line) => {
    const [, at, change = ''] = /([\d.]+)s +world +(.*(?:active on|loses power|reset).*)/.exec(line) ?? [];
    return Number(at) >= 100 ? change : [];
  });
}

const ROLES = [
  ['node1', 'node2'],
  ['node2', 'node1'],
] as const;

describe('a failed data disk', () => {
  const moves = (service: string, from: string, to: string): readonly string[] => [
    `service:${service} is inactive on ${from}`,
    `service:${service} is active on ${to}`,
  ];

  test('makes its guest migrate live to the good copy, and fail back only after the resync', async () => {
    const changes = await changesIn(
      'two-node-drbd',
      `100s drbd-disk r0 on node1 dead
      120s check service web runs on node2
      200s check service web runs on node2
      200s drbd-disk r0 on node1 ok
      330s check fences: none
      330s end`,
    );
    expect(changes).toEqual([...moves('web', 'node1', 'node2'), ...moves('web', 'node2', 'node1')]);
  });

  test('on each node moves each guest once', async () => {
    const changes = await changesIn(
      'two-node-drbd',
      `100s drbd-disk r0 on node1 dead
      100s drbd-disk r1 on node2 dead
      250s check fences: none
      250s end`,
    );
    const expected = [...moves('web', 'node1', 'node2'), ...moves('mail', 'node2', 'node1')];
    expect(changes.toSorted()).toEqual(expected.toSorted());
  });

  test('leaves a guest running if its migration fails, and retries later', async () => {
    const changes = await changesIn(
      'two-node-drbd',
      `90s behave mail on node2 migrate fail
      100s drbd-disk r1 on node2 dead
      200s check service mail runs on node2
      200s behave mail on node2 migrate ok
      700s check fences: none
      700s end`,
    );
    expect(changes).toEqual(moves('mail', 'node2', 'node1'));
  });
});

describe('a full system disk', () => {
  test.each(ROLES)('on %s is reported, and the node can be drained', async (full, other) => {
    const changes = await changesIn(
      'two-node-drbd',
      `100s disk ${full} full
      125s check status of ${other} shows "is full"
      126s restart-daemon ${full}
      150s operator ${other} standby ${full}
      200s check service web runs on ${other}
      200s check service mail runs on ${other}
      200s check ${full} is member
      200s disk ${full} ok
      201s operator ${other} online ${full}
      290s check status of ${other} lacks "is full"
      290s check event service.stopping never
      290s check fences: none
      290s end`,
    );
    expect(changes.join()).not.toMatch(/power|reset/);
  });
});

describe('a read-only system disk', () => {
  const OTHERS = [
    'two-node-witness',
    'two-node-stop-watchdog',
    'two-node-self',
    'two-node-fast',
    'three-node',
  ];
  const cases = [
    ...ROLES.map((roles) => [...roles, 'two-node-drbd']),
    ...OTHERS.map((cluster) => [...ROLES[0], cluster]),
  ];

  test.each(cases)('on %s is reported by %s, and affects no service in %s', async (bad, other, cluster) => {
    const changes = await changesIn(
      cluster,
      `100s disk ${bad} read-only
      101s operator ${other} freeze web
      120s check ${other} reports ${bad} is held
      120s check status of ${other} shows "read-only file system"
      120s check status of ${bad} shows "read-only file system"
      120s check status of ${other} lacks "restarting"
      121s operator ${other} thaw web
      250s disk ${bad} ok
      275s check ${bad} is member
      275s check no node waits
      275s check fences: none
      275s end`,
    );
    expect(changes).toEqual([]);
  });

  test('does not prevent the restart of a guest on the other node', async () => {
    const changes = await changesIn(
      'two-node-drbd',
      `100s disk node2 read-only
      130s crash web
      180s check service web runs on node1
      180s check fences: none
      180s end`,
    );
    expect(changes.join()).not.toContain('mail');
  });

  test.each([
    ['it loses power', 'two-node-off', 'power-off node2'],
    ['an operator fences it', 'two-node-off', 'operator node1 fence node2 off'],
    ['an operator stops Picket there, as the status advises', 'two-node-off', 'leave node2'],
    ['DRBD has suspended its I/O', 'two-node-drbd', 'cut node1 - node2 on bcn'],
    ['another node fails', 'five-node', 'power-off node1'],
  ])('no longer defers the failover when %s', async (_, cluster, fault) => {
    await changesIn(
      cluster,
      `100s disk node2 read-only
      130s check node2 is held
      130s ${fault}
      260s check node2 is fenced
      260s check every service runs exactly once
      260s repair`,
    );
  });
});

describe('a node that is held because of its system disk', () => {
  const CLUSTERS = ['two-node-drbd', 'two-node-witness', 'two-node-self', 'two-node-stop-watchdog'];
  const restarts = CLUSTERS.flatMap((cluster) => [
    [cluster, 'restart-daemon', ...ROLES[0]],
    [cluster, 'kill-daemon', ...ROLES[1]],
  ]);

  test.each(restarts)('stays held in %s after %s on %s', async (cluster, restart, good, bad) => {
    const changes = await changesIn(
      cluster,
      `100s disk ${bad} read-only
      130s ${restart} ${good}
      140s check ${good} has view ${good}
      250s check ${good} reports ${bad} is held
      250s disk ${bad} ok
      275s check ${bad} is member
      275s check no node waits
      275s check fences: none
      275s end`,
    );
    expect(changes).toEqual([]);
  });

  test.each(restarts)('keeps its services in %s after %s on itself', async (cluster, restart, good, bad) => {
    const changes = await changesIn(
      cluster,
      `100s disk ${bad} read-only
      130s ${restart} ${bad}
      160s ${restart} ${bad}
      250s check ${good} reports ${bad} is held
      250s check status of ${bad} shows "read-only file system"
      250s check status of ${good} lacks "restarting"
      250s disk ${bad} ok
      275s check ${bad} is member
      275s check no node waits
      275s check fences: none
      275s end`,
    );
    expect(changes).toEqual([]);
  });

  test.each([
    ['an operator stops Picket there', 'leave node2'],
    ['DRBD has suspended its I/O', 'cut node1 - node2 on bcn'],
  ])('is fenced after a restart of its daemon when %s', async (_, fault) => {
    await changesIn(
      'two-node-drbd',
      `100s disk node2 read-only
      120s restart-daemon node2
      140s check node2 is held
      140s ${fault}
      260s check node2 is fenced
      260s check every service runs exactly once
      260s repair`,
    );
  });

  test('stays held if the daemons of all other nodes restart', async () => {
    const changes = await changesIn(
      'three-node',
      `100s disk node2 read-only
      130s restart-daemon node1
      130s restart-daemon node3
      300s check node1 reports node2 is held
      300s check fences: none
      300s end`,
    );
    expect(changes).toEqual([]);
  });

  test('is fenced by the new daemon of its peer when it loses power', async () => {
    await changesIn(
      'two-node-off',
      `100s disk node2 read-only
      130s restart-daemon node1
      150s power-off node2
      200s check node2 is fenced
      200s check every service runs exactly once
      200s repair`,
    );
  });

  // The peer cannot know whether the node continued alone before its disk failed, and so has the newer ledger.
  test.each([
    ['its disk is repaired', '300s disk node2 ok'],
    [
      'it is shut down and confirmed down',
      `300s leave node2
      340s power-off node2
      400s check node2 is off
      400s check status of node1 shows "picket confirm-down node2"
      400s operator node1 confirm-down node2`,
    ],
  ])('keeps a peer that has rebooted waiting until %s, as the status advises', async (_, remedy) => {
    await changesIn(
      'two-node-drbd',
      `100s disk node2 read-only
      130s reset node1
      299s check node1 has no view
      299s check service mail runs on node2
      299s check status of node1 shows "node2 is alive, but cannot join because it cannot write to its disk"
      299s check status of node1 shows "Run on node2: systemctl poweroff"
      ${remedy}
      450s check service web runs on node1
      450s check every service runs exactly once
      450s repair`,
    );
  });
});

describe('a system disk that turns read-only', () => {
  test.each(ROLES)('on %s during a migration does not leave the guest paused', async (node) => {
    await changesIn(
      'two-node-drbd',
      `90s behave mail on node2 migrate slow
      100s operator node1 migrate mail to node1
      101s disk ${node} read-only
      101s operator node1 freeze web
      200s check service mail runs on ${node === 'node1' ? 'node2' : 'node1'}
      200s end`,
    );
  });

  test('does not keep the other node from shutting down', async () => {
    const changes = await changesIn(
      'two-node-drbd',
      `100s disk node2 read-only
      130s operator node1 shutdown poweroff
      200s end`,
    );
    expect(changes).toEqual(['service:web is inactive on node1', 'node1 loses power']);
  });
});
