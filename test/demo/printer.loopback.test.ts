/** The demo prints events aligned, in chronological order, without duplicates, and under the correct act. */

import { expect, test } from 'vitest';
import { createDemoPrinter, type DemoPrinter } from '#src/apps/cli/demo/printer.ts';
import type { Palette } from '#src/views/columns.ts';
import { type ManualClock, manualClock } from '#test/host/manual-clock.ts';

const plain = (text: string): string => text;
const PLAIN: Palette = { good: plain, bad: plain, careful: plain, heading: plain, dim: plain };
const ACT = { title: '1. Something happens', explanation: 'Times count from here.' };

interface Fixture {
  readonly clock: ManualClock;
  readonly printer: DemoPrinter;
  readonly printed: readonly string[];
  /** Node `by` reports the event `name`, which occurred `at` ms after the start. */
  report(by: string, at: number, name: string, message: string): void;
  close(): Promise<void>;
}

function createFixture(width = Number.POSITIVE_INFINITY): Fixture {
  const clock = manualClock();
  const begin = clock.wall();
  const printed: string[] = [];
  const print = (line: string): void => void printed.push(...line.split('\n'));
  const printer = createDemoPrinter({ clock, print, paint: PLAIN, width, nodes: ['node1', 'node2'] });
  let sequence = 0;
  return {
    clock,
    printer,
    printed,
    report(by, at, name, message) {
      printer.hear({ event: { sequence: ++sequence, at: begin + at, name, message }, by });
    },
    async close() {
      const closed = printer.close();
      clock.advance(1_000);
      await closed;
    },
  };
}

/** Returns the event lines, which start with a time. */
function lines(printed: readonly string[]): readonly string[] {
  return printed.filter((line) => /^ *\+/.test(line));
}

test('aligns messages under their heading, regardless of the length of the event name', async () => {
  const { clock, printer, printed, report, close } = createFixture();
  printer.open(ACT, clock.wall());
  report('node1', 7, 'peer.up', 'here');
  report('node1', 1_250, 'fence.powered-on', 'here');
  report('node2', 12_345, 'resource.started', 'here');
  clock.advance(20_000);
  await close();
  const column = printed.find((line) => line.includes('MESSAGE'))?.indexOf('MESSAGE');
  expect(lines(printed).map((line) => line.indexOf('here'))).toEqual([column, column, column]);
});

test('prints events in chronological order even if they arrive late', async () => {
  const { clock, printer, printed, report, close } = createFixture();
  printer.open(ACT, clock.wall());
  clock.advance(50);
  report('node2', 40, 'service.started', 'second');
  clock.advance(50);
  report('node1', 30, 'resource.started', 'first');
  await close();
  expect(lines(printed).map((line) => line.split(' ').at(-1))).toEqual(['first', 'second']);
});

test('prints an event that both nodes report once, but prints peer events for each node', async () => {
  const { clock, printer, printed, report, close } = createFixture();
  printer.open(ACT, clock.wall());
  report('node1', 10, 'node.joined', 'node1 is a member');
  report('node2', 12, 'node.joined', 'node1 is a member');
  report('node1', 20, 'peer.up', 'the peer is up');
  report('node2', 22, 'peer.up', 'the peer is up');
  report('node2', 30, 'fence.shot', 'sending "off"');
  report('node2', 40, 'fence.shot', 'sending "on"');
  await close();
  expect(lines(printed).map((line) => line.trim().split(/ {2,}/))).toEqual([
    ['+10 ms', 'node1', 'node.joined', 'node1 is a member'],
    ['+20 ms', 'node1', 'peer.up', 'the peer is up'],
    ['+22 ms', 'node2', 'peer.up', 'the peer is up'],
    ['+30 ms', 'node2', 'fence.shot', 'sending "off"'],
    ['+40 ms', 'node2', 'fence.shot', 'sending "on"'],
  ]);
});

test('prints all events of an act before the next act, and drops those that arrive later', async () => {
  const { clock, printer, printed, report, close } = createFixture();
  printer.open(ACT, clock.wall());
  clock.advance(100);
  let kill = 0;
  const next = printer.close().then(() => {
    kill = clock.wall();
    printer.open({ ...ACT, title: '2. It dies' }, kill);
  });
  for (let turn = 0; turn < 5; turn++) await Promise.resolve();
  report('node1', 99, 'resource.started', 'last of the first act');
  clock.advance(1_000);
  await next;
  printer.note('kill', kill, 'dead');
  report('node1', 98, 'resource.started', 'far too late');
  await close();
  const output = printed.filter((line) => /^ *\+|^\d/.test(line));
  expect(output.map((line) => line.trim().replaceAll(/ {2,}/g, ' '))).toEqual([
    '1. Something happens',
    '+99 ms node1 resource.started last of the first act',
    '2. It dies',
    '+0 ms kill dead',
  ]);
});

test('prints events as they occur, before the act ends', () => {
  const { clock, printer, printed, report } = createFixture();
  printer.open(ACT, clock.wall());
  report('node1', 1, 'peer.up', 'node2 is up');
  clock.advance(500);
  expect(lines(printed)).toHaveLength(1);
});

test('wraps each column separately on a narrow terminal', async () => {
  const { clock, printer, printed, report, close } = createFixture(70);
  printer.open(ACT, clock.wall());
  const message = 'service:shop is starting on node1: chosen: priority 1 in failover domain prefer-node1';
  report('node1', 1, 'service.starting', message);
  await close();
  const from = printed.findIndex((line) => line.includes('service.starting'));
  const wrapped = printed.slice(from);
  const column = wrapped[0]?.indexOf('service:shop') ?? 0;
  expect(wrapped.length).toBeGreaterThan(1);
  for (const line of wrapped) expect(line.length).toBeLessThanOrEqual(70);
  expect(wrapped.map((line) => line.slice(column)).join(' ')).toBe(message);
  for (const line of wrapped.slice(1)) expect(line.slice(0, column).trim()).toBe('');
});
