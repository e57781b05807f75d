/** No node is fenced when its daemon is killed or stopped and then restarts. */

import { expect, test } from 'vitest';
import { withContext } from '#test/runner/deadline.ts';
import { freshMembers } from '../support/member-fixture.ts';
import { bootMembers } from '../support/members.ts';
import { overlaps } from '../support/witnessed.ts';

/** Only the order of events matters, so the deadtime leaves a busy machine enough time to start a daemon. */
const fixture = freshMembers(3, 15_000);

test('a daemon that is killed and restarts within deadtime causes no disruption', async () => {
  const { members } = fixture;
  for (const node of members.nodes) {
    await fixture.undisturbed(async () => {
      expect(await fixture.endOf(node, () => members.signal(node, 'KILL'))).toBe('137');
    });
  }
});

test('all daemons are killed simultaneously and restart: no service is affected', async () => {
  const { members } = fixture;
  await fixture.undisturbed(async () => {
    await Promise.all(members.nodes.map((node) => members.signal(node, 'KILL')));
  });
});

test('a rolling restart moves services away and back, and no node is fenced', async () => {
  const { members } = fixture;
  const began = Date.now();
  await fixture.rollingRestart();
  expect(await members.fencedSince(began)).toEqual([]);
});

test("one of two nodes dies while its peer's daemon restarts: the peer takes over", {
  timeout: 180_000,
}, async () => {
  const pair = await bootMembers(2, 10_000);
  try {
    await pair.settled();
    await pair.lab.setBootDelay('n2', 'never');
    // The restarted daemon never receives a heartbeat from n2.
    await Promise.all([pair.signal('n1', 'KILL'), pair.lab.kill('n2')]);
    await pair.carriedBy(['n1']);
    expect(overlaps(await pair.runs())).toEqual([]);
  } catch (error) {
    throw withContext(await pair.logs(), error);
  } finally {
    await pair.destroy();
  }
});
