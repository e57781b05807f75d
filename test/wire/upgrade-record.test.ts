/** The records that earlier releases have stored are read with the fields of this version. */
import { expect, test } from 'vitest';
import { FENCE_RECORD } from '#src/cluster/ledger/fence-record.ts';
import { isMute, isSilent, newFence } from '#src/cluster/ledger/records.ts';
import { causeOf, UNTOUCHED } from '#src/resources/rules/service-record.ts';
import { readEntry } from '#src/resources/rules/stored-entry.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

const FENCE = { ...newFence(2, 1, { asked: false, lookFirst: false }, 0), hostSilent: true, attempts: 1 };
const STOPPED = { ...UNTOUCHED, state: 'stopped', since: 1, why: 'node1 is in standby' };

const read = (fields: object) => readEntry({ ...STOPPED, ...fields }) as ServiceEntry;

test.each([
  [{ unreachable: true, lastError: 'any wording' }, true],
  [{ unreachable: false, lastError: 'Timed out waiting to power OFF' }, false],
  [{ lastError: 'no answer from 10.0.9.1' }, true],
  [{ lastError: 'wrong password' }, false],
])('a silent host whose fence failed with %j is mute: %s', (failure, expected) => {
  const fence = FENCE_RECORD.read({ ...FENCE, ...failure });
  expect(fence && isMute(fence)).toBe(expected);
});

test.each([
  [{ why: 'vanished without leaving' }, 'stopped responding', true],
  [{ why: 'vanished without leaving', silent: true }, 'stopped responding', true],
  [{ why: 'its daemon did not restart in time' }, 'its daemon did not restart in time', false],
])('the loss %j is read as "%s"', (stored, why, silent) => {
  const fence = FENCE_RECORD.read({ ...FENCE, ...stored });
  expect([fence?.why, fence && isSilent(fence)]).toEqual([why, silent]);
});

test.each([
  ['migrated from n1 (failback)', { kind: 'migrated', node: 'n1', detail: ' (failback)' }],
  [
    'start failed on n1: full; cleaning up',
    { kind: 'start-failed', node: 'n1', detail: ': full; cleaning up' },
  ],
  ['found stopped on n1; to be started', { kind: 'found-stopped', beforeStart: 'found stopped on n1' }],
  ['fenced by n2; to be started', { beforeStart: 'fenced by n2' }],
])('the reason "%s" gets its parts', (why, parts) => {
  expect(read({ why }).whyParts).toMatchObject(parts);
});

test('the parts and the cause of a text that a 0.3.0 coordinator has replaced no longer apply', () => {
  const of = 'stopped on n1';
  const entry = read({
    why: 'operator: enable',
    whyParts: { of, kind: 'stopped' },
    cause: { of, summary: of },
  });
  expect(entry.whyParts).toBeUndefined();
  expect(causeOf(entry).facts).toEqual({ command: 'enable' });
});

test('a cause and a choice lose their consequences and commands', () => {
  const why = 'fenced by node1; frozen: not started anywhere until thawed (picket thaw service:web)';
  expect(causeOf(read({ why }))).toEqual({ cause: 'fenced by node1', facts: {} });
  const others = [{ node: 2, why: 'in standby (picket online n2)' }];
  const choice = { node: 1, at: 1, cause: 'not started yet', rule: 'least loaded node', others };
  expect(read({ choice }).choice).toMatchObject({
    facts: { initial: true },
    others: [{ why: 'in standby' }],
  });
});

test('a failed start is recognized by its prefix', () => {
  const failedOn = [{ node: 1, at: 1, why: 'start: exit code 1' }];
  expect(read({ failedOn }).failedOn).toEqual([{ node: 1, at: 1, why: 'exit code 1', atStart: true }]);
});

test('the unsafe advice of 0.1.0 is never shown', () => {
  const why = 'active on n1 and n2: stop all but one copy by hand, then disable and enable it';
  expect(read({ state: 'error', why }).why).toBe('active on n1 and n2');
});

test('a current record is read as it is', () => {
  expect(readEntry(STOPPED)).toBe(STOPPED);
  expect(FENCE_RECORD.read(FENCE)).toBe(FENCE);
});
