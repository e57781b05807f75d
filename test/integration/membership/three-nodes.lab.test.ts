/**
 * Typical faults with three real daemons, each in its own network namespace with a BMC. The witnesses' log must show that no
 * service ever runs twice, and every service must end up on its home node.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { loss, partition } from '#test/lab/faults.ts';
import { until } from '#test/lab/until.ts';
import { freshMembers } from '../support/member-fixture.ts';
import { DEADTIME_MS } from '../support/members.ts';

const fixture = freshMembers(3);

test('a node that is cut off is fenced; the majority keeps its own services and takes over the others', async () => {
  const { members } = fixture;
  const { member, others: majority } = await fixture.roles();
  const before = await members.allRunning();
  const cut = await members.lab.setFaults(partition([member], majority));
  await members.carriedBy(majority);
  expect(await members.fencedSince(cut)).toEqual([member]);
  const now = await members.allRunning();
  for (const [service, where] of before) {
    if (!where.startsWith(member)) expect(now.get(service)).toBe(where);
  }
  // The node boots into the broken network, and starts nothing while it is alone.
  await until('its next daemon', () => members.status(member).catch(() => undefined));
  await sleep(2 * DEADTIME_MS);
  await fixture.nothingNewSince(now);
  await members.lab.setFaults([]);
  await members.settled();
  expect(await members.fencedSince(cut)).toEqual([member]);
});

test('an isolated coordinator is fenced by the other nodes, which agree on a new one', async () => {
  const { members } = fixture;
  const { coordinator, followers } = await fixture.roles();
  const cut = await members.lab.setFaults(partition([coordinator], followers));
  await members.carriedBy(followers);
  expect(await members.fencedSince(cut)).toEqual([coordinator]);
  expect(followers).toContain(await members.coordinator(followers[0]));
  await members.lab.setFaults([]);
  await members.settled();
});

test('a node that receives heartbeats but cannot send any is fenced', async () => {
  const { members } = fixture;
  const { member, others } = await fixture.roles();
  const cut = await members.lab.setFaults(others.map((to) => ({ from: member, to })));
  await members.carriedBy(others);
  expect(await members.fencedSince(cut)).toEqual([member]);
  await members.lab.setFaults([]);
  await members.settled();
});

test('30 % packet loss moves no service and changes no view', async () => {
  const { members } = fixture;
  const { sameView } = await fixture.undisturbed(() => fixture.faultsForAWhile(loss(30, members.nodes)));
  expect(sameView).toBe(true);
});

test('cutting one of two links changes no view', async () => {
  const { member, others } = await fixture.roles();
  const faults = partition([member], others).map((fault) => ({ ...fault, networks: ['lan0'] as const }));
  const { sameView } = await fixture.undisturbed(() => fixture.faultsForAWhile(faults));
  expect(sameView).toBe(true);
});

test.each(['member', 'coordinator'] as const)(
  'a %s that stalls for twice the deadtime is fenced before its services start elsewhere',
  async (role) => {
    const { members } = fixture;
    const node = (await fixture.roles())[role];
    await fixture.withoutReboot([node], async () => {
      const stopped = Date.now();
      await members.signal(node, 'STOP');
      await members.carriedBy(members.nodes.filter((other) => other !== node));
      expect(await members.fencedSince(stopped)).toEqual([node]);
    });
  },
);

test.each(['member', 'coordinator'] as const)(
  'a %s stalls for twice the deadtime while its BMC ignores commands: its services do not start elsewhere',
  async (role) => {
    const { members } = fixture;
    const node = (await fixture.roles())[role];
    const before = await members.allRunning();
    await members.lab.setStuck(node, true);
    await members.signal(node, 'STOP');
    await sleep(2 * DEADTIME_MS);
    expect(await members.allRunning()).toEqual(before);
    await members.signal(node, 'CONT');
    await sleep(DEADTIME_MS);
    await fixture.nothingNewSince(before);
    await members.lab.setStuck(node, false);
    await members.settled();
  },
);

test('a daemon that is killed and does not come back is fenced, and its services start elsewhere', async () => {
  const { members } = fixture;
  const { member, others } = await fixture.roles();
  await members.setRestart(member, false);
  await fixture.withoutReboot([member], async () => {
    const killed = Date.now();
    await members.signal(member, 'KILL');
    await members.carriedBy(others);
    expect(await members.fencedSince(killed)).toEqual([member]);
  });
});
