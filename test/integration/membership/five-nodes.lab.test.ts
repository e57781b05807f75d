/**
 * Faults that need five real daemons: unequal partitions, simultaneous failures, total isolation, and two members that lose
 * only each other.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { loss, partition } from '#test/lab/faults.ts';
import { freshMembers } from '../support/member-fixture.ts';
import { DEADTIME_MS } from '../support/members.ts';

const fixture = freshMembers(5);

test('two of five are cut off, including the coordinator: both are fenced, and three continue', async () => {
  const { members } = fixture;
  const { coordinator, member, followers } = await fixture.roles();
  const minority = [coordinator, member];
  const majority = followers.filter((node) => node !== member);
  const before = await members.running();
  const cut = await members.lab.setFaults(partition(minority, majority));
  await members.carriedBy(majority);
  expect((await members.fencedSince(cut)).toSorted()).toEqual(minority.toSorted());
  const now = await members.running();
  for (const [service, where] of before) {
    if (majority.includes(where.split(' ')[0] ?? '')) expect(now.get(service)).toBe(where);
  }
  await members.lab.setFaults([]);
  await members.settled();
});

test('all nodes are isolated for twice the deadtime: none is fenced, even after they reconnect', async () => {
  const { members } = fixture;
  const began = Date.now();
  const before = await members.running();
  await members.lab.setFaults(partition(...members.nodes.map((node) => [node])));
  await sleep(2 * DEADTIME_MS);
  expect(await members.fencedSince(began)).toEqual([]);
  await fixture.nothingNewSince(before);
  await members.lab.setFaults([]);
  await members.settled();
  expect(await members.fencedSince(began)).toEqual([]);
});

test('two members that lose only each other remain members', async () => {
  const { followers } = await fixture.roles();
  const [from = '', to = ''] = followers;
  await fixture.undisturbed(() => fixture.faultsForAWhile([{ from, to }]));
});

test('two nodes lose power together, including the coordinator: their services start on the other three', async () => {
  const { members } = fixture;
  const { coordinator, member, followers } = await fixture.roles();
  const others = followers.filter((node) => node !== member);
  await fixture.withoutReboot([coordinator, member], async () => {
    await Promise.all([coordinator, member].map((node) => members.lab.kill(node)));
    await members.carriedBy(others);
  });
});

test('30 % packet loss moves no service and changes no view', async () => {
  const { members } = fixture;
  const { sameView } = await fixture.undisturbed(() => fixture.faultsForAWhile(loss(30, members.nodes)));
  expect(sameView).toBe(true);
});
