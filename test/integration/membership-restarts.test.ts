/** Daemons that end and come back, killed or told to: no node is fenced for it. */

import { expect, test } from 'vitest';
import { withContext } from '#test/deadline.ts';
import { tellStory } from './member-story.ts';
import { bootMembers } from './members.ts';
import { overlaps } from './witnessed.ts';

/** Only the order of things counts: a busy machine has time enough to start a daemon. */
const story = tellStory(3, 15_000);

test('a daemon that is killed and comes back within deadtime costs nobody anything', async () => {
  const { members } = story;
  for (const node of members.nodes) {
    await story.undisturbed(async () => {
      expect(await story.endOf(node, () => members.signal(node, 'KILL'))).toBe('137');
    });
  }
});

test('all daemons are killed at once and come back: no service notices', async () => {
  const { members } = story;
  await story.undisturbed(async () => {
    await Promise.all(members.nodes.map((node) => members.signal(node, 'KILL')));
  });
});

test('all daemons are restarted one after another: services move away and come home, nobody is fenced', async () => {
  const { members } = story;
  const began = Date.now();
  await story.rollingRestart();
  expect(await members.shotSince(began)).toEqual([]);
});

test('of two nodes one dies while the daemon of the other restarts: that one takes over', {
  timeout: 180_000,
}, async () => {
  const pair = await bootMembers(2, 10_000);
  try {
    await pair.settled();
    await pair.lab.setBootDelay('n2', 'never');
    // No sign of life of n2 reaches the daemon that comes back.
    await Promise.all([pair.signal('n1', 'KILL'), pair.lab.kill('n2')]);
    await pair.carriedBy(['n1']);
    expect(overlaps(await pair.runs())).toEqual([]);
  } catch (error) {
    throw withContext(await pair.logs(), error);
  } finally {
    await pair.destroy();
  }
});
