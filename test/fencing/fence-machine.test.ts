import { afterEach, expect, test } from 'vitest';
import { backOff } from '#src/fencing/fence-context.ts';
import type { FenceRequest } from '#src/fencing/fence-types.ts';
import {
  FAILED,
  FOUND,
  HELP,
  HELPED,
  IPMI,
  PDU,
  POWERED_OFF,
  PROVEN,
  planFor,
  type Stage,
  stage,
} from '#test/fencing/support/stage.ts';

const stages: Stage[] = [];
function begin(over: Partial<FenceRequest> = {}): Stage {
  const made = stage(over);
  stages.push(made);
  made.clock.advance(over.delay ?? 0);
  return made;
}
afterEach(() => {
  for (const { actor } of stages.splice(0)) actor.stop();
});

async function failMethod(at: Stage, name: string): Promise<void> {
  await at.answer('plan', planFor(name));
  await at.answer('powerOff', FAILED);
}

async function confirm(at: Stage): Promise<void> {
  await at.answer('plan', planFor('ipmi'));
  await at.answer('powerOff', POWERED_OFF);
  await at.answer('verify', PROVEN);
}

test('a verified power-off confirms the fence', async () => {
  const at = begin();
  expect(at.step()).toBe('shooting');
  await confirm(at);
  expect(at.step()).toBe('confirmed');
  expect(at.reports).toEqual(['wait 0', 'confirmed']);
});

test('no command is sent before the delay is over', async () => {
  const at = stage({ delay: 3_000 });
  stages.push(at);
  at.clock.advance(2_999);
  expect(at.step()).toBe('waiting');
  expect(at.asked).toEqual([]);
  at.clock.advance(1);
  expect(at.last()?.name).toBe('plan');
});

test('a shortcut ends the delay and the concurrent precheck, but permission is still requested', async () => {
  const at = stage({ delay: 3_000, precheck: 'during-delay', permit: async () => undefined });
  stages.push(at);
  const powerCheck = at.last();
  await at.cutShort('it cannot be fencing');
  expect(at.reports).toEqual(['wait 3000', 'skipped: it cannot be fencing']);
  expect([powerCheck?.name, powerCheck?.signal.aborted, at.last()?.name]).toEqual([
    'checkPower',
    true,
    'permit',
  ]);
});

test('a shortcut that finds nothing does not change the delay', async () => {
  const at = stage({ delay: 3_000 });
  stages.push(at);
  await at.cutShort(undefined);
  at.clock.advance(2_999);
  expect(at.asked).toEqual([]);
  at.clock.advance(1);
  expect(at.last()?.name).toBe('plan');
});

test('an unverified attempt confirms nothing, and the next method follows immediately', async () => {
  const at = begin();
  await at.answer('plan', planFor('ipmi'));
  await at.answer('powerOff', POWERED_OFF);
  expect(at.step()).toBe('verifying');
  await at.answer('verify', { ...FAILED, reason: 'still reads on' });
  expect(at.reports).toEqual(['wait 0', 'failed still reads on round 1 wait null']);
  expect(at.last()).toMatchObject({ name: 'plan', method: 'pdu' });
});

test('an unusable method is skipped with its reason', async () => {
  const at = begin();
  await at.answer('plan', { kind: 'unusable', method: 'ipmi', device: 'a', reason: 'does not fence' });
  expect(at.reports.at(-1)).toBe('failed does not fence round 1 wait null');
  expect(at.last()).toMatchObject({ name: 'plan', method: 'pdu' });
});

test.each(['plan', 'powerOff', 'verify'] as const)(
  'an internal error in %s fails the attempt, not the job',
  async (name) => {
    const at = begin();
    if (name !== 'plan') await at.answer('plan', planFor('ipmi'));
    if (name === 'verify') await at.answer('powerOff', POWERED_OFF);
    await at.breakDown();
    expect(at.reports.at(-1)).toBe('failed internal error: disk on fire round 1 wait null');
    expect(at.last()).toMatchObject({ name: 'plan', method: 'pdu' });
  },
);

test('after all methods fail, it retries from the first indefinitely, with pauses that grow to a minute', async () => {
  const at = begin();
  const pauses: number[] = [];
  for (let round = 1; round <= 9; round += 1) {
    expect(at.last()).toMatchObject({ name: 'plan', method: 'ipmi' });
    await failMethod(at, 'ipmi');
    await failMethod(at, 'pdu');
    expect(at.step()).toBe('backing-off');
    const wait = Number(/wait (\d+)$/.exec(at.reports.at(-1) ?? '')?.[1]);
    pauses.push(wait);
    at.clock.advance(wait - 1);
    expect(at.step()).toBe('backing-off');
    at.clock.advance(1);
  }
  expect(pauses).toEqual([1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000, 60_000]);
  expect(at.context()).toMatchObject({ round: 10, attempts: 19 });
});

test('pauses never exceed a minute', () => {
  expect([0, 1, 2, 7, 1_000, Number.MAX_SAFE_INTEGER].map(backOff)).toEqual([
    1_000, 1_000, 2_000, 60_000, 60_000, 60_000,
  ]);
});

test('new methods end a pause, start from the first method, and reset the backoff', async () => {
  const at = begin({ methods: [IPMI] });
  for (const pause of [1_000, 2_000]) {
    await failMethod(at, 'ipmi');
    at.clock.advance(pause);
  }
  await failMethod(at, 'ipmi');
  at.actor.send({ type: 'replace-methods', methods: [PDU, IPMI] });
  expect(at.last()).toMatchObject({ name: 'plan', method: 'pdu' });
  await failMethod(at, 'pdu');
  await failMethod(at, 'ipmi');
  expect(at.reports.at(-1)).toContain('wait 1000');
});

test('new methods do not interrupt an attempt, and are used after it fails', async () => {
  const at = begin();
  await at.answer('plan', planFor('ipmi'));
  at.actor.send({ type: 'replace-methods', methods: [PDU] });
  expect(at.last()?.signal.aborted).toBe(false);
  await at.answer('powerOff', FAILED);
  expect(at.reports.at(-1)).toBe('failed no answer round 1 wait null');
  expect(at.last()).toMatchObject({ name: 'plan', method: 'pdu' });
  await failMethod(at, 'pdu');
  expect(at.step()).toBe('backing-off');
});

test('new methods during the delay are the ones that are tried', async () => {
  const at = stage({ delay: 1_000 });
  stages.push(at);
  at.actor.send({ type: 'replace-methods', methods: [PDU] });
  at.clock.advance(1_000);
  expect(at.last()).toMatchObject({ name: 'plan', method: 'pdu' });
});

test('a target that is already off is confirmed without a command, even during the delay', async () => {
  const at = stage({ delay: 5_000, precheck: 'first' });
  stages.push(at);
  await at.answer('checkPower', FOUND);
  expect(at.step()).toBe('confirmed');
  expect(at.asked.map(({ name }) => name)).toEqual(['checkPower']);
});

test('a precheck that proves nothing does not shorten the delay', async () => {
  const at = stage({ delay: 5_000, precheck: 'first' });
  stages.push(at);
  await at.answer('checkPower', { kind: 'nothing' });
  expect(at.step()).toBe('waiting');
  at.clock.advance(5_000);
  expect(at.last()?.name).toBe('plan');
});

test('a precheck times out after 5 s, and its agent is killed', () => {
  const at = stage({ precheck: 'first' });
  stages.push(at);
  at.clock.advance(4_999);
  expect(at.step()).toBe('waiting');
  at.clock.advance(1);
  expect(at.asked.map(({ name }) => name)).toEqual(['checkPower', 'plan']);
  expect(at.asked[0]?.signal.aborted).toBe(true);
});

test('a concurrent precheck ends with the delay and does not postpone the attempt', () => {
  const at = stage({ delay: 1_000, precheck: 'during-delay' });
  stages.push(at);
  at.clock.advance(999);
  expect(at.step()).toBe('waiting');
  at.clock.advance(1);
  expect(at.asked.map(({ name }) => name)).toEqual(['checkPower', 'plan']);
  expect(at.asked[0]?.signal.aborted).toBe(true);
});

test('a precheck that throws is followed by the attempt', async () => {
  const at = begin({ precheck: 'first' });
  await at.breakDown();
  expect(at.last()?.name).toBe('plan');
});

test.each(['waiting', 'planning', 'shooting', 'verifying', 'backing off'])(
  'canceling while %s ends the job and its actors',
  async (when) => {
    const at = begin({ methods: [IPMI], precheck: when === 'waiting' ? 'first' : 'none' });
    if (when === 'shooting' || when === 'verifying') await at.answer('plan', planFor('ipmi'));
    if (when === 'verifying') await at.answer('powerOff', POWERED_OFF);
    if (when === 'backing off') await failMethod(at, 'ipmi');
    const running = at.last()?.signal;
    at.actor.send({ type: 'cancel' });
    expect(at.step()).toBe('cancelled');
    expect(at.reports.at(-1)).toBe('cancelled');
    if (when !== 'backing off') expect(running?.aborted).toBe(true);
    at.clock.advance(100_000);
    expect(at.last()?.signal).toBe(running);
  },
);

test('a proof that arrives after the cancellation is ignored', async () => {
  const at = begin();
  await at.answer('plan', planFor('ipmi'));
  await at.answer('powerOff', POWERED_OFF);
  at.actor.send({ type: 'cancel' });
  await at.answer('verify', PROVEN);
  expect(at.step()).toBe('cancelled');
  expect(at.reports).not.toContain('confirmed');
});

test('the power is restored only when the owner requests it', async () => {
  const at = begin();
  await confirm(at);
  at.clock.advance(3_600_000);
  expect(at.last()?.name).toBe('verify');
  at.actor.send({ type: 'power-on' });
  expect(at.step()).toBe('powering-on');
  await at.answer('powerOn', true);
  expect(at.actor.getSnapshot()).toMatchObject({ status: 'done', output: true });
});

test('power-on before the fence is confirmed does nothing', async () => {
  const at = begin();
  at.actor.send({ type: 'power-on' });
  await at.answer('plan', planFor('ipmi'));
  at.actor.send({ type: 'power-on' });
  expect(at.last()?.name).toBe('powerOff');
});

test.each<[FenceRequest['action'], string]>([
  ['configured', 'done'],
  ['reboot', 'powering-on'],
])('a target that was found off, action %s: power-on leads to %s', async (action, step) => {
  const at = stage({ precheck: 'first', action });
  stages.push(at);
  await at.answer('checkPower', FOUND);
  at.actor.send({ type: 'power-on' });
  expect(at.step()).toBe(step);
});

test.each(['confirmed', 'powering-on'])('canceling when %s ends the job and undoes nothing', async (when) => {
  const at = begin();
  await confirm(at);
  if (when === 'powering-on') at.actor.send({ type: 'power-on' });
  at.actor.send({ type: 'cancel' });
  expect(at.step()).toBe('done');
  expect(at.reports).not.toContain('cancelled');
});

test('a missing fence method is reported repeatedly', () => {
  const at = begin({ methods: [] });
  expect(at.last()).toMatchObject({ name: 'plan', method: '' });
});

test('other members are asked after all local methods fail, and their confirmation is accepted', async () => {
  const at = begin({ help: HELP });
  await failMethod(at, 'ipmi');
  await failMethod(at, 'pdu');
  expect(at.step()).toBe('helped');
  expect(at.reports.at(-1)).toBe('failed no answer round 1 wait null');
  await at.answer('help', HELPED);
  expect(at.step()).toBe('confirmed');
  at.actor.send({ type: 'power-on' });
  expect(at.last()).toMatchObject({ name: 'powerOn', method: 'node3' });
});

test('if no member can help, the next local round begins after a pause', async () => {
  const at = begin({ help: HELP, methods: [IPMI] });
  for (const pause of [1_000, 2_000]) {
    await failMethod(at, 'ipmi');
    await at.answer('help', { ...FAILED, reason: 'from node3: no answer' });
    expect(at.reports.at(-1)).toBe(`unhelped from node3: no answer wait ${pause}`);
    expect(at.step()).toBe('backing-off');
    at.clock.advance(pause);
    expect(at.last()).toMatchObject({ name: 'plan', method: 'ipmi' });
  }
});

test('a canceled job asks no more members', async () => {
  const at = begin({ help: HELP, methods: [IPMI] });
  await failMethod(at, 'ipmi');
  at.actor.send({ type: 'cancel' });
  expect(at.last()).toMatchObject({ name: 'help', signal: { aborted: true } });
  expect(at.step()).toBe('cancelled');
});

test('each round is announced before its first attempt', async () => {
  const at = begin({ announce: () => Promise.resolve(true), methods: [IPMI] });
  await at.answer('announce', true);
  await failMethod(at, 'ipmi');
  at.clock.advance(1_000);
  expect(at.last()?.name).toBe('announce');
  expect(at.step()).toBe('backing-off');
  await at.answer('announce', true);
  expect(at.last()).toMatchObject({ name: 'plan', method: 'ipmi' });
});

test('an announcement that did not reach all members is repeated before any command is sent', async () => {
  const at = begin({ announce: () => Promise.resolve(true) });
  await at.answer('announce', false);
  expect(at.step()).toBe('waiting');
  at.clock.advance(1_000);
  expect(at.asked.map(({ name }) => name)).toEqual(['announce', 'announce']);
});

/** A target whose heartbeats the test controls. */
function comeback(): { heard: boolean; readonly comeback: NonNullable<FenceRequest['comeback']> } {
  const one = { heard: false, comeback: { returned: () => one.heard, timeout: 30_000 } };
  return one;
}

test('a target that returns before the first attempt is admitted, and is fenced if it is lost again', async () => {
  const target = comeback();
  target.heard = true;
  const at = begin({ comeback: target.comeback, methods: [IPMI] });
  expect(at.step()).toBe('letting-in');
  expect(at.reports).toEqual(['wait 0', 'admitted: no command was sent to its fence devices']);
  target.heard = false;
  await at.answer('letIn', undefined);
  expect(at.last()).toMatchObject({ name: 'plan', method: 'ipmi' });
});

test('a target is not admitted while commands from an earlier view may still take effect', async () => {
  const target = comeback();
  target.heard = true;
  const at = begin({ comeback: target.comeback, methods: [IPMI], resumed: true });
  expect(at.step()).toBe('settling');
  await at.answer('settle', 'status of ipmi2 reads on');
  expect(at.step()).toBe('letting-in');
});

test('a target that does not join in time gets another fence attempt before it is admitted again', async () => {
  const target = comeback();
  target.heard = true;
  const at = begin({ comeback: target.comeback, methods: [IPMI] });
  await at.answer('letIn', undefined);
  await failMethod(at, 'ipmi');
  expect(at.step()).toBe('settling');
});

test('a target that returns after an attempt is admitted once the attempt is over and its status reads on', async () => {
  const target = comeback();
  const at = begin({ comeback: target.comeback });
  await at.answer('plan', planFor('ipmi'));
  target.heard = true;
  await at.answer('powerOff', FAILED);
  expect(at.step()).toBe('settling');
  expect(at.reports.at(-1)).toBe('failed no answer round 1 wait null');
  await at.answer('settle', 'status of ipmi2 reads on');
  expect(at.step()).toBe('letting-in');
  expect(at.reports.at(-1)).toBe('admitted: status of ipmi2 reads on');
});

test.each([
  ['reads off', undefined, true],
  ['is gone again', 'status of ipmi2 reads on', false],
])('a target that %s after the attempt is fenced again', async (_, reading, heard) => {
  const target = comeback();
  target.heard = true;
  const at = begin({ comeback: { ...target.comeback, returned: () => target.heard }, methods: [IPMI] });
  await at.answer('letIn', undefined);
  await failMethod(at, 'ipmi');
  target.heard = heard;
  await at.answer('settle', reading);
  expect(at.last()).toMatchObject({ name: 'plan', method: 'ipmi' });
});

test('a target that returns during a pause ends the pause', async () => {
  const target = comeback();
  const at = begin({ comeback: target.comeback, methods: [IPMI] });
  await failMethod(at, 'ipmi');
  expect(at.step()).toBe('backing-off');
  target.heard = true;
  await at.comesBack();
  expect(at.step()).toBe('settling');
});

test('in a fence race, permission is requested again if a heartbeat has arrived from the target', async () => {
  const target = comeback();
  target.heard = true;
  const at = begin({ comeback: target.comeback, permit: () => Promise.resolve(undefined), methods: [IPMI] });
  await at.answer('permit', undefined);
  expect(at.step()).toBe('letting-in');
  target.heard = false;
  await at.answer('letIn', undefined);
  expect(at.last()?.name).toBe('permit');
});
