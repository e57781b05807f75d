/** Parses the events of `picket simulate`, and reports syntax errors. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Happening } from '#src/sim/whatif/event.ts';
import { FORMS } from '#src/sim/whatif/event-forms.ts';
import { readEvents, WrongEvent } from '#src/sim/whatif/event-text.ts';
import { clusterXml, read } from './support.ts';

const config = read(
  clusterXml({
    heartbeat: '<ping address="10.0.0.254"/>',
    rm: `<health name="lan" carrier="br0"/><vm name="web0"/>
      <service name="web"><script name="web" file="/etc/init.d/web"/></service>
      <service name="disks" instances="all"><script name="disks" file="/etc/init.d/disks"/></service>`,
  }),
);

function what(text: string): Happening | undefined {
  return readEvents([text], config)[0]?.what;
}

function refused(...texts: readonly string[]): string {
  try {
    readEvents(texts, config);
  } catch (error) {
    if (error instanceof WrongEvent) return error.message;
    throw error;
  }
  return 'understood';
}

test.each<[string, Happening]>([
  ['power off node2', { kind: 'power-off', node: 2 }],
  ['Power off NODE2 at 10s', { kind: 'power-off', node: 2 }],
  ['cut link sn', { kind: 'cut', link: 1 }],
  ['cut link sn of node1 at 5s', { kind: 'cut', link: 1, node: 1 }],
  ['fence of node1 fails', { kind: 'fence-fails', node: 1 }],
  ['fence device bmc1 fails', { kind: 'device-fails', device: 'bmc1' }],
  ['web does not start', { kind: 'no-start', service: 'service:web' }],
  ['web does not start on node2', { kind: 'no-start', service: 'service:web', node: 2 }],
  ['web fails', { kind: 'service-fails', service: 'service:web' }],
  ['disks fails', { kind: 'service-fails', service: 'service:disks' }],
  ['gateway does not answer', { kind: 'ping-silent' }],
  ['picketd of node1 dies', { kind: 'daemon-dies', node: 1 }],
  ['picketd of node1 dies for good', { kind: 'daemon-ends', node: 1 }],
  ['picketd of node1 dies permanently', { kind: 'daemon-ends', node: 1 }],
  ['repair link sn', { kind: 'repair', link: 1 }],
  ['mend link sn', { kind: 'repair', link: 1 }],
  ['node1 resumes', { kind: 'wake', node: 1 }],
  ['node1 goes on', { kind: 'wake', node: 1 }],
  ['reboot node2', { kind: 'reboot', node: 2 }],
  ['migrate web0 to node2', { kind: 'command', verb: 'migrate', service: 'vm:web0', node: 2 }],
  ['health check lan fails on node1', { kind: 'check-fails', check: 'lan', node: 1 }],
])('%s', (text, expected) => {
  expect(what(text)).toEqual(expected);
});

test('events are sorted by time, and an event without a time inherits the previous one', () => {
  const events = readEvents(['power on node2 at 1min', 'web fails at 10s', 'node1 crashes'], config);
  expect(events.map(({ at, text }) => `${at} ${text}`)).toEqual([
    '10000 web fails',
    '10000 node1 crashes',
    '60000 power on node2',
  ]);
});

describe('a syntax error reports its position and the expected input', () => {
  test.each([
    ['power of node2', '"power of node2": syntax error after "power"; did you mean "off" or "on"?'],
    ['power off node3', 'syntax error after "power off"; did you mean "node1" or "node2"?'],
    ['power off', 'unexpected end after "power off"; expected: a node (node1, node2)'],
    ['cut link bcn', 'expected: a link (lan, sn)'],
    ['power off node2 soon', 'syntax error after "power off node2"; expected: at TIME'],
    [
      'power off node2 at noon',
      'invalid time "noon" in "power off node2 at noon": use a number with ms, s, min or h',
    ],
    ['power off node2 at 100h', 'at most 24h after the start'],
    ['', 'empty event'],
  ])('%j', (text, message) => {
    expect(refused(text)).toContain(message);
  });

  test('or, for an unknown first word, how to list all events', () => {
    expect(refused('explode')).toContain('picket simulate --events');
  });
});

test('every form is parsed with the names from a file, regardless of whitespace', async () => {
  const names = {
    NODE: 'node1',
    LINK: 'sn',
    SERVICE: 'web',
    GUEST: 'web0',
    DEVICE: 'bmc2',
    TARGET: '10.0.0.254',
    CHECK: 'lan',
  };
  const written = FORMS.map(({ syntax: message }) =>
    message
      .split(' ')
      .map((word) => (word in names ? names[word as keyof typeof names] : word))
      .join(' '),
  );
  await fc.assert(
    fc.property(
      fc.constantFrom(...written),
      fc.nat(86_400),
      fc.constantFrom(' ', '  ', '\t'),
      (text, at, gap) => {
        const [event] = readEvents([`${gap}${text.replaceAll(' ', gap)} at ${at}s${gap}`], config);
        expect(event).toMatchObject({ at: at * 1_000, text });
      },
    ),
  );
});

test('any text is either parsed or rejected with a message', async () => {
  const word = fc.constantFrom(
    ...FORMS.flatMap(({ syntax: message }) => message.split(' ')),
    'node1',
    'web',
    'at',
    '5s',
    ',',
    '\u0000',
  );
  await fc.assert(
    fc.property(fc.array(fc.oneof(word, fc.string()), { maxLength: 8 }), (message) => {
      expect(refused(message.join(' ')).length).toBeGreaterThan(0);
    }),
    { numRuns: 300 },
  );
});
