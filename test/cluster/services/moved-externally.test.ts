/** The search for a guest on the other members before it starts, when a member's libvirt does not answer. */
import { expect, it } from 'vitest';
import { pause } from '#src/base/ports.ts';
import type { Perform } from '#src/cluster/services/migration-runner.ts';
import { findMovedExternally } from '#src/cluster/services/order-runner.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';

it.each([
  ['finds a guest whose process exists there', { active: true } as const, 2],
  ['gives up if there is no sign of the guest', {}, undefined],
])('%s', async (_title, evidence, expected) => {
  const timeline = createTimeline();
  const clock = createClock(timeline, 0, { over: false });
  const perform: Perform = async () => {
    await pause(clock, 20_000);
    return { kind: 'done', ok: true, state: 'may-run', reason: 'libvirt does not answer', ...evidence };
  };
  const found = findMovedExternally({ perform, members: new Set([1, 2]), clock }, 'vm:g', 1, () => true);
  await timeline.run(120_000, () => {});
  expect(await found).toBe(expected);
});
