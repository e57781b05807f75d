/** Which readings qualify as the first of the two that confirm a fence. */
import { expect, test } from 'vitest';
import { powerOff, verify } from '#src/fencing/attempt.ts';
import type { AgentAnswer } from '#src/fencing/drivers/driver.ts';
import type { MethodPlan } from '#src/fencing/plan.ts';
import type { AttemptPorts } from '#src/fencing/readings.ts';
import { createClock } from '#src/host/clock.ts';
import { device } from '#test/fencing/support/world.ts';

const OFF_AND_READ: AgentAnswer = { kind: 'ok', text: '', readOff: true, ms: 5 };
const OFF: AgentAnswer = { kind: 'ok', text: '', ms: 5 };
const READS_OFF: AgentAnswer = { kind: 'power', on: false, ms: 5 };
const READS_ON: AgentAnswer = { kind: 'power', on: true, ms: 5 };
const SILENT: AgentAnswer = { kind: 'failed', failure: 'silent', reason: 'no answer', ms: 2_000 };

function plan(devices: number, verifiable = true): MethodPlan {
  const off = Array.from({ length: devices }, (_, index) => ({
    device: device({ name: `d${index + 1}`, agent: 'fence_x' }),
    command: 'off' as const,
    verifiable,
    cutsPower: true,
  }));
  return { kind: 'plan', method: 'm', off, on: [] };
}

/** Ports whose devices return these answers in order, and record each request. */
function answering(...answers: readonly AgentAnswer[]): AttemptPorts & { readonly asked: readonly string[] } {
  const left = [...answers];
  const asked: string[] = [];
  const call: AttemptPorts['call'] = (one, action) => {
    asked.push(`${action} ${one.name}`);
    const answer = left.shift();
    return answer === undefined ? Promise.reject(new Error('asked too often')) : Promise.resolve(answer);
  };
  return { clock: createClock(), call, report: () => {}, trust: () => 'trusted', asked };
}

const never = new AbortController().signal;

test.each<[string, MethodPlan, readonly AgentAnswer[], boolean]>([
  ['its only device read off after the command', plan(1), [OFF_AND_READ], true],
  ['its only device read nothing', plan(1), [OFF], false],
  [
    'one of two devices received its command after the other had been read',
    plan(2),
    [OFF_AND_READ, OFF_AND_READ],
    false,
  ],
  ['the agent is one whose readings are not believed', plan(1, false), [OFF_AND_READ], false],
])('%s', async (_, method, answers, expected) => {
  expect(await powerOff(answering(...answers), method, never)).toMatchObject({
    kind: 'sent',
    readOff: expected,
  });
});

test('an unresponsive device is not queried again, because it received no command', async () => {
  const ports = answering(SILENT);
  expect(await powerOff(ports, plan(1), never)).toEqual({
    kind: 'failed',
    device: 'd1',
    reason: 'no answer',
    unreachable: true,
  });
  expect(ports.asked).toEqual(['off d1']);
});

test('after a first reading of off, one more confirms the fence', async () => {
  const ports = answering(READS_OFF);
  expect(await verify(ports, plan(1), true, never)).toMatchObject({ kind: 'proven', verified: true });
  expect(ports.asked).toEqual(['status d1']);
});

test('without a first reading, two are required', async () => {
  const ports = answering(READS_OFF, READS_OFF);
  expect(await verify(ports, plan(1), false, never)).toMatchObject({ kind: 'proven' });
  expect(ports.asked).toHaveLength(2);
});

test('a reading of on invalidates the first reading', async () => {
  const ports = answering(READS_ON, READS_OFF, READS_OFF);
  expect(await verify(ports, plan(1), true, never)).toMatchObject({ kind: 'proven' });
  expect(ports.asked).toHaveLength(3);
});
