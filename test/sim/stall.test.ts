/** Timers and input during a stall: the order in which they are delivered afterward, and what is lost. */
import { expect, test } from 'vitest';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { createLife } from '#src/sim/life.ts';
import { createStallGate } from '#src/sim/stall-gate.ts';

function fixture() {
  const timeline = createTimeline();
  const host = createStallGate(timeline);
  const daemon = createStallGate(timeline);
  const life = createLife([host, daemon]);
  const clock = createClock(timeline, 0, life);
  const happened: string[] = [];
  const note = (what: string) => (): void => void happened.push(`${what} at ${timeline.now}`);
  return { timeline, host, daemon, life, clock, happened, note };
}

test('after a stall, overdue timers fire first and queued input follows, each in order', async () => {
  const { timeline, host, life, clock, happened, note } = fixture();
  host.begin();
  life.enter(note('datagram'), 'packet');
  clock.after(20, note('second timer'));
  clock.after(10, note('first timer'));
  timeline.after(5, () => life.enter(note('frame'), 'input'));
  timeline.after(100, () => host.end());
  await timeline.run(200, () => {});
  expect(happened).toEqual(['first timer at 100', 'second timer at 100', 'datagram at 100', 'frame at 100']);
});

test('a timer that was canceled during the stall does not fire', async () => {
  const { timeline, daemon, clock, happened, note } = fixture();
  daemon.begin();
  const cancel = clock.after(10, note('cancelled'));
  timeline.after(50, cancel);
  timeline.after(100, () => daemon.end());
  await timeline.run(200, () => {});
  expect(happened).toEqual([]);
});

test('a stopped daemon stays stopped when its host resumes', async () => {
  const { timeline, host, daemon, clock, happened, note } = fixture();
  host.begin();
  daemon.begin();
  clock.after(10, note('timer'));
  timeline.after(50, () => host.end());
  timeline.after(90, () => daemon.end());
  await timeline.run(200, () => {});
  expect(happened).toEqual(['timer at 90']);
});

test('a socket buffers a limited number of datagrams', async () => {
  const { timeline, daemon, life, happened, note } = fixture();
  daemon.begin();
  for (let count = 0; count < 1_000; count++) life.enter(note('datagram'), 'packet');
  life.enter(note('frame'), 'input');
  timeline.after(10, () => daemon.end());
  await timeline.run(20, () => {});
  expect(happened).toHaveLength(257);
  expect(happened.at(-1)).toBe('frame at 10');
});

test('nothing is delivered after the process has exited', async () => {
  const { timeline, host, life, clock, happened, note } = fixture();
  host.begin();
  clock.after(10, note('timer'));
  timeline.after(20, () => life.end('power-lost'));
  timeline.after(30, () => host.end());
  await timeline.run(200, () => {});
  expect(happened).toEqual([]);
});

test('nothing is delivered if power is lost at the moment the stall ends', async () => {
  const { timeline, host, happened, note } = fixture();
  host.begin();
  host.pass(note('boot'));
  timeline.after(10, () => {
    host.end();
    host.forget();
  });
  await timeline.run(20, () => {});
  expect(happened).toEqual([]);
});
