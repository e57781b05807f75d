/** The history of a service, and the times that `picket events` accepts. */
import { expect, test } from 'vitest';
import { givenTime } from '#src/apps/cli/shared/given-time.ts';
import { serviceHistory } from '#src/views/history.ts';

/** Each line is `NAME[/KIND] NODE|- MESSAGE`. Events are one second apart. */
function eventsOf(lines: readonly string[]) {
  return lines.map((line, index) => {
    const [head = '', node = '', ...rest] = line.split(' ');
    const [name = '', kind] = head.split('/');
    const message = rest.join(' ');
    const service = /vm:\w+/.exec(message)?.[0];
    return {
      sequence: index,
      at: index * 1_000,
      name,
      message,
      parts: { ...(kind && { kind }), cause: /: (.*)/.exec(message)?.[1] ?? '' },
      ...(node !== '-' && { node }),
      ...(service && { service }),
    };
  });
}

function history(...lines: readonly string[]): readonly string[] {
  return serviceHistory(eventsOf(lines), 'vm:a').map(({ message }) => message);
}

const STARTING = 'service.starting n1 vm:a is starting on n1: best node';
const STARTED = 'service.started n1 vm:a is started on n1';

test('a start is one line, both while it is in progress and afterward', () => {
  const begun = [
    'service.stopped/initial - vm:a is stopped: not started yet',
    STARTING,
    'resource.starting n1 starting vm:a on n1',
  ];
  expect(history(...begun)).toEqual(['vm:a is starting on n1: best node']);
  expect(
    history(
      ...begun,
      'service.started n1 vm:b is started on n1',
      'service.checking n1 vm:a is being checked on n1',
      STARTED,
    ),
  ).toEqual(['vm:a started on n1 in 4.0 s: best node']);
});

test('a stop includes its reason, and a forced power-off stays visible', () => {
  expect(
    history(
      'service.stopping n1 vm:a is stopping on n1: disable requested by an operator',
      'service.forced-off n1 vm:a was powered off',
      'resource.stopped n1 vm:a stopped on n1 in 2 s',
      'service.disabled/stopped - vm:a was disabled and stopped on n1',
    ),
  ).toEqual([
    'vm:a was powered off',
    'vm:a was disabled and stopped on n1 in 3.0 s: disable requested by an operator',
  ]);
});

test('each failure is reported once', () => {
  const crash = [
    'resource.failed n1 vm:a failed on n1: not running',
    'service.recovering/failed n1 vm:a failed on n1: not running; restarting in place',
    'service.recovering/failed - vm:a is recovering: failed on n1: not running; restarting in place',
    'service.starting/failed n1 vm:a is starting on n1: failed on n1: not running; restarting in place',
    STARTED,
  ];
  const folded = ['vm:a failed on n1: not running; restarting in place', 'vm:a restarted on n1 in 1.0 s'];
  expect(history(...crash, ...crash)).toEqual([...folded, ...folded]);
  expect(
    history(
      STARTING,
      'resource.start-failed n1 vm:a failed to start on n1: no disk',
      'service.stopping/start-failed n1 vm:a failed to start on n1: no disk; cleaning up',
      'service.stopped/stopped - vm:a stopped on n1 (failed: start: no disk)',
    ),
  ).toEqual(['vm:a failed to start on n1: no disk; cleaning up']);
});

test("only the loss of the service's own node is included", () => {
  expect(
    history(STARTED, 'node.lost n3 n3 is lost: no heartbeat', 'node.lost n1 n1 is lost: stopped responding'),
  ).toEqual(['vm:a is started on n1', 'vm:a was on n1 when that node was lost: stopped responding']);
});

test('the events that 0.3.0 has stored keep their lines', () => {
  const stored = eventsOf([STARTING, STARTED]).map(({ parts: _, ...event }) => event);
  expect(serviceHistory(stored, 'vm:a')).toEqual(stored);
});

const NOW = new Date(2026, 10, 21, 2, 13, 20).getTime();

test.each([
  ['now', NOW],
  ['yesterday', new Date(2026, 10, 20).getTime()],
  ['2026-11-03', new Date(2026, 10, 3).getTime()],
  ['Tue 2026-11-03 18:17:16', new Date(2026, 10, 3, 18, 17, 16).getTime()],
  ['1:30', new Date(2026, 10, 21, 1, 30).getTime()],
  ['2026-11-03T18:17Z', Date.UTC(2026, 10, 3, 18, 17)],
  ['2026-11-03 18:17:16.123 +01:00', Date.UTC(2026, 10, 3, 17, 17, 16, 123)],
  ['-1h30min', NOW - 5_400_000],
  ['+5m', NOW + 300_000],
  ['2 days 1 hour ago', NOW - 49 * 3_600_000],
  ['@1700000000', 1_700_000_000_000],
])('%s is a time', (text, time) => {
  expect(givenTime('--since', text, NOW)).toBe(time);
});

test.each(['', '5', '2h', '2026-02-30', '2026-13-01', '24:00', '3 eons ago', 'UTC'])(
  '"%s" is not a time',
  (text) => {
    expect(() => givenTime('--since', text, NOW)).toThrow('--since requires a time such as');
  },
);
