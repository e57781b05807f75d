/** How the result of a DRBD monitor affects the guest on the device. */
import { expect, test } from 'vitest';
import { createDrbdAgent } from '#src/agents/drbd/drbd.ts';
import type { Operation } from '#src/config/agent.ts';
import { createDrbd } from '#src/drbd/drbd-tools.ts';
import { createDrbdModel } from '#src/drbd/model.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { TEXT_84 } from './samples.ts';

const operationWith = (ports: object) =>
  ({
    resource: { type: 'drbd', name: 'r0', attributes: { resource: 'r0' } },
    ports,
    log: SILENT,
    timeout: 10_000,
    cancel: new AbortController().signal,
  }) as unknown as Operation;

test('an unresponsive DRBD does not stop the resources that use it', async () => {
  const clock = manualClock();
  const commands = { run: () => new Promise(() => {}), follow: () => () => {} };
  const check = createDrbdAgent().monitor(operationWith({ clock, commands }), 0);
  clock.advance(10_000);
  expect(await check).toMatchObject({ status: 'degraded', reason: 'DRBD did not respond within 10s' });
});

test('a monitor sees a role change before DRBD has sent its event', async () => {
  let role = 'Primary';
  const commands = {
    async run({ args: [verb] }: { args: string[] }) {
      if (verb === 'primary') role = 'Primary';
      if (verb === 'secondary') role = 'Secondary';
      return { kind: 'exited', code: 0, stdout: TEXT_84.synced.replace('Primary', role), stderr: '' };
    },
    follow: (_program: unknown, line: (text: string) => void) => line('exists -'),
  };
  const ports = { clock: manualClock(), commands };
  const drbd = createDrbdModel(ports as never, createDrbd(commands as never), SILENT);
  const operation = operationWith({ ...ports, drbd });
  const agent = createDrbdAgent();
  agent.watch?.(operation, () => {});
  expect(await agent.monitor(operation, 0)).toMatchObject({ status: 'running' });
  await agent.stop(operation);
  expect(await agent.monitor(operation, 0)).toMatchObject({ status: 'not-running' });
  await agent.start(operation);
  expect(await agent.monitor(operation, 0)).toMatchObject({ status: 'running' });
});

test.each([
  [{ waits: true, standsStill: 59 }, false],
  [{ waits: true, standsStill: 60 }, true],
  [undefined, true],
])('a restore leaves a resync in its queue, unless that has stalled: %j', async (pace, isAdjusted) => {
  const calls: string[] = [];
  const commands = {
    async run({ args }: { args: string[] }) {
      calls.push(...args);
      return { kind: 'exited', code: 0, stdout: '', stderr: '' };
    },
  };
  const ports = { clock: manualClock(), commands };
  const drbd = {
    ...createDrbdModel(ports as never, createDrbd(commands as never), SILENT),
    pace: () => pace,
  };
  await createDrbdAgent().prerequisites?.restore(operationWith({ ...ports, drbd }));
  expect(calls.includes('adjust')).toBe(isAdjusted);
});
