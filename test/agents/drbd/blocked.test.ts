/** One DRBD command hangs in the kernel, and all others wait for it. */
import { expect, test } from 'vitest';
import { createDrbdAgent } from '#src/agents/drbd/drbd.ts';
import type { Commands } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { createDrbd } from '#src/drbd/drbd-tools.ts';
import { createDrbdModel } from '#src/drbd/model.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';

test('a resource is not adjusted until the commands respond again', async () => {
  let isBlocked = true;
  let adjustments = 0;
  const commands: Pick<Commands, 'run' | 'follow'> = {
    async run({ args }) {
      if (args[0] === 'adjust') adjustments += 1;
      const output = { stdout: '[]', stderr: '' };
      return isBlocked ? { kind: 'timed-out', ...output } : { kind: 'exited', code: 0, ...output };
    },
    follow: () => () => {},
  };
  const clock = manualClock();
  const drbd = createDrbdModel({ clock, commands } as never, createDrbd(commands), SILENT);
  const operation = {
    resource: { type: 'drbd', name: 'r0', attributes: {} },
    ports: { clock, commands, drbd },
    log: SILENT,
  } as unknown as Operation;
  const { prerequisites } = createDrbdAgent();
  await prerequisites?.check(operation);
  expect(await prerequisites?.restore(operation)).toMatchObject({
    ok: false,
    reason: expect.stringContaining('timed out'),
  });
  expect(adjustments).toBe(0);
  isBlocked = false;
  expect(await prerequisites?.restore(operation)).toEqual({ ok: true });
  expect(adjustments).toBe(1);
});
