/** All members receive the status of the lockspaces, including members that are slow to respond. */
import { expect, test } from 'vitest';
import { createShare } from '#src/cluster/lockspaces/share.ts';
import type { ShownLockspaces } from '#src/cluster/lockspaces/shown.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { member } from '#test/membership/support/samples.ts';

const statusWith = (name: string): ShownLockspaces => ({
  lockspaces: [{ name, state: 'running', nodes: [], waitsFor: [], since: 1, why: '' }],
  waits: [],
});

test('each member receives an update once, and a member that missed one gets the latest', async () => {
  const timeline = createTimeline();
  const sent: string[] = [];
  let isDeaf = true;
  const share = createShare({
    members: [member(2), member(3)],
    sendReport({ id }, { lockspaces }) {
      if (id === 3 && isDeaf) return Promise.resolve(false);
      sent.push(`${id}: ${lockspaces.map(({ name }) => name).join()}`);
      return Promise.resolve(true);
    },
    clock: createClock(timeline, 0, { over: false }),
  });
  share.show({ lockspaces: [], waits: [] });
  share.show(statusWith('images'));
  await timeline.run(500, () => {});
  share.show(statusWith('images'));
  share.show(statusWith('backups'));
  await timeline.run(5_000, () => {});
  expect(sent).toEqual(['2: images', '2: backups']);
  isDeaf = false;
  await timeline.run(1_000, () => {});
  expect(sent).toEqual(['2: images', '2: backups', '3: backups']);
  share.stop();
  share.show(statusWith('images'));
  await timeline.run(5_000, () => {});
  expect(sent).toHaveLength(3);
});
