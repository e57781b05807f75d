/** Service records that other versions may have written. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { UNTOUCHED } from '#src/resources/rules/service-record.ts';
import { readEntry, stateShown } from '#src/resources/rules/stored-entry.ts';
import { stepOrHold } from '#src/resources/rules/unmanaged.ts';
import { service } from '#test/resources/service-samples.ts';

const WHOLE = { ...UNTOUCHED, state: 'started', owner: 1, since: 5, why: 'runs' } as const;
const by = { now: 9, service: service(), nodeName: (id: number) => `n${id}` };

test('a complete record is accepted unchanged, and missing fields get defaults', () => {
  expect(readEntry(WHOLE)).toBe(WHOLE);
  const { failedOn: _none, restarts: _either, ...older } = WHOLE;
  expect(readEntry(older)).toEqual(WHOLE);
  expect(readEntry(older)).toBe(readEntry(older));
  expect([readEntry(undefined), readEntry(null)]).toEqual([undefined, undefined]);
});

test.each([{ owner: undefined }, { owner: [1] }, { migration: { target: 2 } }])(
  'a service without a recognizable owner, as with %j, may be running anywhere',
  (fields) => {
    const entry = readEntry({ ...WHOLE, state: 'stopped', ...fields });
    expect(entry).toMatchObject({
      state: 'error',
      why: expect.stringContaining('without a recognizable owner'),
    });
  },
);

test.each<readonly [ServiceEvent, boolean]>([
  [{ type: 'reported', node: 1, state: 'stopped' }, false],
  [{ type: 'reported', node: 2, state: 'running' }, true],
  [{ type: 'conflict', nodes: [1, 2] }, false],
  [{ type: 'owner-fenced', node: 1, why: 'x' }, false],
  [{ type: 'start', node: 2, why: 'x' }, false],
  [{ type: 'thaw' }, true],
  [{ type: 'freeze' }, false],
  [{ type: 'enable', target: 0 }, false],
])('a service in a state from a later version is not changed: %j', (event, maintenance) => {
  const entry = readEntry({ ...WHOLE, state: 'quiescing' });
  if (entry === undefined) throw new Error('no entry');
  expect([stateShown(entry), entry.why]).toEqual(['unknown', expect.stringContaining('"quiescing"')]);
  const result = stepOrHold(entry, event, { ...by, maintenance });
  expect(result.entry).toBe(entry);
  expect(result.orders).toEqual([]);
});

test('an operator who has cleaned up may disable it, which restores a known state', () => {
  const entry = readEntry({ ...WHOLE, state: 'quiescing', frozen: true });
  if (entry === undefined) throw new Error('no entry');
  const { entry: after, accepted } = stepOrHold(entry, { type: 'disable' }, by);
  expect([accepted, after.state, after.owner, 'foreignState' in after]).toEqual([true, 'disabled', 0, false]);
});

test('any record can be shown and queried, and does not affect other services', async () => {
  const fields = Object.fromEntries(Object.keys(WHOLE).map((field) => [field, fc.jsonValue()]));
  const some = fc.record(fields, { requiredKeys: [] }).map((changed) => ({ ...WHOLE, ...changed }));
  await fc.assert(
    fc.property(fc.oneof(some, fc.jsonValue()), (value) => {
      const entry = readEntry(value);
      if (entry === undefined) return;
      expect(Array.isArray(entry.failedOn) && typeof entry.why === 'string').toBe(true);
      for (const type of ['disable', 'thaw', 'stop'] as const) stepOrHold(entry, { type }, by);
    }),
  );
});
