/** The expected log of a scenario depends on the fields and causes of events, but not on their wording. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { EVENT_TAGS } from '../../tools/sim/event-tags.ts';
import { eventText } from '../../tools/sim/event-text.ts';
import { scenarioFiles } from '../../tools/sim/files.ts';

const EVENT = { sequence: 1, at: 1000, node: 'n2' };

test('an event shows its fields, but not its prose', () => {
  const data = { round: 2, retryAt: 3500, reason: 'any reason' };
  expect(eventText({ ...EVENT, name: 'fence.failed', message: 'any message', data })).toBe(
    'fence.failed n2 retryAt=2.5s round=2',
  );
});

test('causes and values in the message become tags', () => {
  expect(eventText({ ...EVENT, name: 'fence.waiting', message: 'waiting 4.0 s: n2 is booting' })).toBe(
    'fence.waiting n2 (seconds=4.0 peer-booting)',
  );
});

test('every tag occurs in a scenario, so that recording the logs again cannot hide an outdated pattern', () => {
  const logs = scenarioFiles().map((path) => readFileSync(path, 'utf8').split('\nexpect\n')[1]);
  const matched = new Set<RegExp | undefined>();
  for (const [, name = '', group = '', tags = ''] of logs.join('').matchAll(/ (([a-z]+)\.\S+) .*\((.+)\)$/gm))
    for (const tag of tags.replace(/=\S+/g, '').split(' '))
      matched.add(EVENT_TAGS[name]?.[tag] ?? EVENT_TAGS[group]?.[tag]);
  const all = Object.values(EVENT_TAGS).flatMap((tags) => Object.values(tags));
  expect(all.filter((pattern) => !matched.has(pattern))).toEqual([]);
});
