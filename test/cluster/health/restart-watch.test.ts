/** The other nodes report a daemon that keeps restarting, but not a few planned restarts. */

import { expect, test } from 'vitest';
import { untold } from '#src/cluster/health/published-warnings.ts';
import { createRestartWatch } from '#src/cluster/health/restart-watch.ts';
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

test('three restarts within minutes are reported until the daemon has stayed up for ten minutes', () => {
  const { start, texts } = watched();
  start(5);
  start(6, MINUTE);
  start(7, MINUTE);
  expect(texts()).toEqual([]);
  start(8, MINUTE);
  expect(texts()).toEqual([expect.stringMatching(/^picketd keeps restarting on n2: it has exited 3 times/)]);
  expect(texts(11 * MINUTE)).toEqual([]);
});

test('starts in another boot, or far apart, do not form a series', () => {
  const { start, texts } = watched();
  for (const count of [1, 2, 3, 4]) start(count, 0, `boot ${count}`);
  for (const count of [5, 6, 7, 8]) start(count, 11 * MINUTE);
  expect(texts()).toEqual([]);
});

test("the node's own warning takes precedence, regardless of its wording", () => {
  const restarts = (node: string, count: number) => condition('daemon.restarting', { node, count });
  const own = { ...restarts('n2', 9), text: 'as a later version puts it', reportedBy: 'n2' };
  expect(untold([restarts('n2', 3), restarts('n3', 3)], [own])).toEqual([restarts('n3', 3)]);
});
