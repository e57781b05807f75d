/** A daemon that does not stay up is told of on the other nodes; a few planned restarts are not. */

import { expect, test } from 'vitest';
import { createRestartWatch } from '#src/cluster/health/restart-watch.ts';
import { untold } from '#src/cluster/status/warnings.ts';
import { condition } from '#src/conditions/catalog.ts';

const MINUTE = 60_000;

function watched() {
  let now = 0;
  const watch = createRestartWatch((id) => `n${id}`, { wall: () => now });
  const start = (count: number, after = 0, boot = 'a'): void => {
    now += after;
    watch.started(2, { boot, count });
  };
  const texts = (after = 0): readonly string[] => {
    now += after;
    return watch.warnings().map(({ text }) => text);
  };
  return { start, texts };
}

test('three restarts within minutes, until it has stayed up for ten', () => {
  const { start, texts } = watched();
  start(5);
  start(6, MINUTE);
  start(7, MINUTE);
  expect(texts()).toEqual([]);
  start(8, MINUTE);
  expect(texts()).toEqual([expect.stringMatching(/^picketd of n2 does not stay up: it has ended 3 times/)]);
  expect(texts(11 * MINUTE)).toEqual([]);
});

test('starts of another boot, and such as are far apart, are no series', () => {
  const { start, texts } = watched();
  for (const count of [1, 2, 3, 4]) start(count, 0, `boot ${count}`);
  for (const count of [5, 6, 7, 8]) start(count, 11 * MINUTE);
  expect(texts()).toEqual([]);
});

test('what that node says of it itself counts instead, in whatever words', () => {
  const restarts = (node: string, count: number) => condition('daemon.restarting', { node, count });
  const own = { ...restarts('n2', 9), text: 'as a later version puts it' };
  expect(untold([restarts('n2', 3), restarts('n3', 3)], [own])).toEqual([restarts('n3', 3)]);
});
