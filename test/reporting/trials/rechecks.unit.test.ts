/** How the trial queue detects a lost path to a storage server, and its repair. */
import { afterEach, expect, test, vi } from 'vitest';
import { createTrialQueue } from '#src/reporting/trials/trial-queue.ts';
import type { TrialVerdict } from '#src/reporting/trials/trial-start.ts';

const GUESTS = Array.from({ length: 30 }, (_, index) => `g${index}`);

afterEach(() => void vi.useRealTimers());

async function provenGuests() {
  vi.useFakeTimers();
  const seen = { refusals: 0, rechecked: [] as string[], verdicts: [] as unknown[] };
  const after = (ms: number, run: () => void) => {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  };
  const queue = createTrialQueue({
    clock: { now: Date.now, wall: Date.now, after } as never,
    interval: () => undefined,
    mustYield: () => false,
    finished: (guest): void => void seen.verdicts.push(queue.result(guest)?.verdict.kind),
  });
  const opens = (): boolean => seen.refusals-- <= 0;
  for (const guest of GUESTS) {
    const recheck = { servers: 'ceph', run: async () => seen.rechecked.push(guest) > 0 && opens() };
    const run = async (): Promise<TrialVerdict> =>
      opens() ? { kind: 'proven', omitted: [], recheck } : { kind: 'failed', findings: [] };
    queue.want(guest, { inputs: '', run });
  }
  async function kindsAfter(minutes: number) {
    await vi.advanceTimersByTimeAsync(minutes * 60_000);
    return [...new Set(GUESTS.map((guest) => queue.result(guest)?.verdict.kind))];
  }
  expect(await kindsAfter(1)).toEqual(['proven']);
  seen.verdicts.length = 0;
  return { seen, kindsAfter };
}

test('the guests of one server share one recheck every two minutes', async () => {
  const { seen, kindsAfter } = await provenGuests();
  await kindsAfter(6);
  expect(seen).toMatchObject({ rechecked: ['g0', 'g1', 'g2'], verdicts: [] });
});

test('one failed recheck is not a fault', async () => {
  const { seen, kindsAfter } = await provenGuests();
  seen.refusals = 1;
  await kindsAfter(5);
  expect(seen.verdicts).toEqual(['proven']);
});

test('a lost server and its return apply to all of its guests', async () => {
  const { seen, kindsAfter } = await provenGuests();
  seen.refusals = Infinity;
  expect(await kindsAfter(3)).toEqual(['failed']);
  seen.refusals = 0;
  expect(await kindsAfter(1.5)).toEqual(['proven']);
});
