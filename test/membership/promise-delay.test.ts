/** A node defers to a proposer long enough for its proposal to finish, but never indefinitely. */
import { expect, test } from 'vitest';
import { createPromiseDelay } from '#src/membership/proposal-delay.ts';
import { member } from '#test/membership/support/samples.ts';

const DEADTIME = 1_000;

function node3(heard = new Set([1, 2])) {
  return { heard, following: createPromiseDelay({ deadtime: DEADTIME, heard: ({ id }) => heard.has(id) }) };
}

test('a node that has made no promise may propose', () => {
  expect(node3().following.until(0)).toBeUndefined();
});

test('a promise gives the proposer a deadtime, and each further one another', () => {
  const { following } = node3();
  following.follow(member(1), 100);
  expect(following.until(100)).toBe(1_100);
  following.follow(member(1), 600);
  expect(following.until(1_100)).toBe(1_600);
  expect(following.until(1_600)).toBeUndefined();
});

test('a proposer that stops sending heartbeats is no longer waited for', () => {
  const { following, heard } = node3();
  following.follow(member(1), 100);
  heard.delete(1);
  expect(following.until(200)).toBeUndefined();
});

test('unsuccessful proposers block a node for at most four deadtimes', () => {
  const { following } = node3();
  for (let now = 0; now <= 10_000; now += 500) following.follow(member((now % 2) + 1), now);
  expect(following.until(3_999)).toBe(4_000);
  expect(following.until(4_000)).toBeUndefined();
});

test('an active view ends the delay, and the next change starts a new one', () => {
  const { following } = node3();
  following.follow(member(1), 0);
  following.forget();
  expect(following.until(1)).toBeUndefined();
  following.follow(member(2), 9_000);
  expect(following.until(9_001)).toBe(10_000);
});
