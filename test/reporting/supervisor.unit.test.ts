import { expect, onTestFinished, test, vi } from 'vitest';
import { NO_LOG } from '#src/base/ports.ts';
import type { Reporter } from '#src/cluster/reporter/contract.ts';
import { createSupervisor } from '#src/cluster/reporter/supervisor.ts';

function supervised(call: Reporter['call'] = async () => 'answer') {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const after = (delay: number, work: () => void) => {
    const timer = setTimeout(work, delay);
    return () => clearTimeout(timer);
  };
  const [emit, enable] = [vi.fn(), vi.fn()];
  const supervisor = createSupervisor({
    clock: { now: Date.now, wall: Date.now, after },
    log: NO_LOG,
    emit,
    nodeName: 'n1',
    redact: (text) => text.replace('hunter2', '***'),
  });
  supervisor.attach({ enable, call, notify() {}, warnings: () => [], stop() {} });
  function secondsUntilRestart(isFatal = false) {
    const since = Date.now();
    enable.mockClear();
    supervisor.failed('alerts', { cause: 'bad password\nhunter2', isFatal });
    vi.advanceTimersToNextTimer();
    expect(enable.mock.calls).toEqual([['alerts']]);
    return (Date.now() - since) / 1_000;
  }
  const query = () =>
    supervisor.query<'readiness', unknown>(
      'readiness',
      (part) => part.current(),
      () => 'unknown',
    );
  return { supervisor, emit, secondsUntilRestart, query };
}

test.each([
  [false, [1, 5, 15, 60, 60]],
  [true, [30, 300, 1_800, 1_800]],
])('the delay grows until the part has proven stable (fatal: %s)', (isFatal, delays) => {
  const { supervisor, emit, secondsUntilRestart } = supervised();
  expect(delays.map(() => secondsUntilRestart(isFatal))).toEqual(delays);
  expect(emit).toHaveBeenCalledOnce();
  expect(supervisor.faults()).toMatchObject([{ code: 'reporting.failed', cause: 'bad password ***' }]);
  vi.advanceTimersByTime(300_000);
  expect(supervisor.faults()).toEqual([]);
  expect(secondsUntilRestart(isFatal)).toBe(delays[0]);
});

test.each([
  ['alerts', 'answer'],
  ['readiness', 'unknown'],
  ['reporter', 'unknown'],
] as const)('after a fault of %s, the readiness is: %s', async (culprit, expected) => {
  const { supervisor, query } = supervised();
  supervisor.failed(culprit, { cause: 'planted' });
  expect(await query()).toBe(expected);
});

test('a query without an answer ends', async () => {
  const answer = supervised(() => new Promise(() => {})).query();
  vi.advanceTimersToNextTimer();
  expect(await answer).toBe('unknown');
});

test('a guard contains a rejection until the work succeeds again', async () => {
  const { supervisor, emit } = supervised();
  const work = vi.fn<() => Promise<string>>().mockRejectedValue(new Error('hunter2'));
  const guarded = supervisor.guard('checks')(work, () => 'unknown');
  expect([await guarded(), await guarded()]).toEqual(['unknown', 'unknown']);
  expect(emit).toHaveBeenCalledOnce();
  expect(supervisor.faults()).toMatchObject([{ resource: 'checks', cause: 'Error: ***' }]);
  work.mockResolvedValue('answer');
  expect(await guarded()).toBe('answer');
  vi.runAllTimers();
  expect(supervisor.faults()).toEqual([]);
});
