/** Faults of a single guest's port. test/host/taps.programs.test.ts shows what a real bridge reports. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createGuestPortWatch } from '#src/reporting/networks/guest-ports.ts';
import { fakeContext } from '../fake-context.ts';

/** Each letter is a round: accepted, filtered, one frame filtered, QEMU's RARP filtered, or down. */
test.each([
  ['a filter that passes ARP', 'affaffaff', 'vnet0', ['guest.port-filtered']],
  ['a repaired filter', 'afffffffaaa', 'vnet0', []],
  ['a quiet round after the repair', 'afffffffaaa1', 'vnet0', []],
  ['a filter for stray frames', 'a111ff11111', 'vnet0', []],
  ['a filter for announcements', 'arrrrrrrrr', 'vnet0', []],
  ['a port that is down', 'addd', 'vnet0', ['guest.port-down']],
  ['a repaired port', 'addda', 'vnet0', []],
  ['an unmanaged guest', 'addd', 'vnet1', []],
])('%s', (_, rounds, name, expected) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { context, state } = fakeContext(['web'], () => '');
  const card = "<interface><source bridge='br0'/><target dev='vnet0'/></interface>";
  Object.assign(state, {
    guests: new Map([['web', { live: `<domain><devices>${card}</devices></domain>` }]]),
  });
  const watch = createGuestPortWatch(context);
  let frames = 0;
  for (const round of rounds) {
    vi.advanceTimersByTime(5_000);
    frames += round === '1' ? 1 : 5;
    const bytes = frames * (round === 'r' ? 60 : 74);
    watch.check([{ name, isDown: round === 'd', frames, bytes, idle: round === 'a' ? 100 : 6_000 }]);
  }
  expect(watch.warnings().map(({ code }) => code)).toEqual(expected);
});
