/** With `Restart=` and the default delay of 100 ms, a unit whose program keeps exiting is almost always active. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { createSystemdAgent } from '#src/agents/systemd.ts';
import type { Clock, Commands, Millis } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import { type Fixture, makeFixture, ports } from '#test/agents/fixture.ts';

const systemd = createSystemdAgent();
const INACTIVE = 'ActiveState=inactive\nMainPID=0';
const FAILED = 'ActiveState=failed\nMainPID=0\nResult=exit-code';
const active = (pid: number): string => `ActiveState=active\nMainPID=${pid}`;

let fixture: Fixture;
beforeEach(() => {
  fixture = makeFixture();
});
afterEach(() => fixture.clear());

/** `stateAt` returns the unit's properties for the time since `systemctl start`, which is -1 before the start. */
function unit(stateAt: (elapsed: Millis) => string): Operation {
  let now = 0;
  let isStarted = false;
  const clock: Clock = {
    now: () => now,
    wall: () => now,
    after: (delay, fire) => {
      now += delay;
      queueMicrotask(fire);
      return () => {};
    },
  };
  const run: Commands['run'] = async ({ args }) => {
    isStarted ||= args.includes('start');
    const stdout = `Id=app.service\nType=simple\n${stateAt(isStarted ? now : -1)}\n`;
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  };
  return fixture.operation({
    timeout: 100_000,
    resource: { type: 'systemd', name: 'app', attributes: {} },
    ports: { ...ports, clock, commands: { ...ports.commands, run } },
  });
}

const afterStart =
  (stateAt: (elapsed: Millis) => string) =>
  (elapsed: Millis): string =>
    elapsed < 0 ? INACTIVE : stateAt(elapsed);

test('the start of a unit fails if systemd restarts its program between all checks', async () => {
  const loops = afterStart((elapsed) => active(7 + elapsed));
  expect(await systemd.start(unit(loops))).toMatchObject({
    ok: false,
    reason: expect.stringContaining('app.service exited after it was started'),
  });
});

test('the start of a unit fails if it reaches its start limit after several quick restarts', async () => {
  const givesUp = afterStart((elapsed) => (elapsed < 3_000 ? active(7 + elapsed) : FAILED));
  expect(await systemd.start(unit(givesUp))).toMatchObject({ ok: false });
});

test('a start succeeds if the unit stays up after a restart', async () => {
  const recovers = afterStart((elapsed) => active(elapsed < 500 ? 7 : 8));
  expect(await systemd.start(unit(recovers))).toEqual({ ok: true });
});
