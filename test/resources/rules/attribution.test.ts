/** A service record includes who gave a command and when. Records without these fields are still readable. */
import { expect, test } from 'vitest';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { step } from '#src/resources/rules/service-machine.ts';
import { causeOf, newEntry } from '#src/resources/rules/service-record.ts';
import { readEntry } from '#src/resources/rules/stored-entry.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { serviceConfig } from '#test/simulator/cluster-config.ts';

const BY = { now: 5_000, service: serviceConfig({ name: 'web' }) };
/** A record from a version without these fields. */
const OLD = readEntry({
  state: 'started',
  owner: 1,
  lastOwner: 0,
  target: 0,
  held: false,
  frozen: false,
  restarts: [],
  failedOn: [],
  since: 1_000,
  why: 'started on node1',
}) as ServiceEntry;

const after = (entry: ServiceEntry, event: ServiceEvent): ServiceEntry => step(entry, event, BY).entry;

test('the operator who froze a service is recorded until it is thawed', () => {
  const frozen = after(OLD, { type: 'freeze', who: 'anna' });
  expect(frozen.frozenBy).toEqual({ who: 'anna', at: 5_000 });
  expect(after(frozen, { type: 'freeze', who: 'bert' }).frozenBy?.who).toBe('anna');
  expect(after(frozen, { type: 'thaw', who: 'bert' })).not.toHaveProperty('frozenBy');
});

test('automatic actions are not recorded as commands', () => {
  const reported = after(OLD, { type: 'disable', who: 'anna' });
  expect(reported.told).toEqual({ who: 'anna', at: 5_000, verb: 'disable' });
  const moved = after(OLD, {
    type: 'relocate',
    target: 2,
    why: 'kept together with service:db',
    who: 'anna',
  });
  expect(moved).not.toHaveProperty('told');
});

test('the reason for a stop is kept until the service has a node again', () => {
  const stopping = after(OLD, { type: 'relocate', target: 2, why: 'node1 is in standby' });
  const stopped = after(stopping, { type: 'stopped', node: 1 });
  expect(stopped.stoppedFor).toBe('node1 is in standby');
  const choice = { rule: 'requested target', others: [] };
  const started = after(stopped, { type: 'start', node: 2, why: 'chosen', choice });
  expect(started.choice).toEqual({
    ...choice,
    facts: {},
    node: 2,
    at: 5_000,
    from: 1,
    cause: 'node1 is in standby',
  });
  expect(started).not.toHaveProperty('stoppedFor');
});

test("the operator's command is recorded as data until the next node is chosen", () => {
  const stopped = after(after(OLD, { type: 'relocate', target: 0 }), { type: 'stopped', node: 1 });
  expect(causeOf(stopped).facts).toEqual({ command: 'relocate' });
  const choice = { rule: 'least loaded node', others: [] };
  const starting = after(stopped, { type: 'start', node: 2, why: 'chosen', choice });
  expect(starting.choice?.facts).toEqual({ command: 'relocate' });
  expect(starting).not.toHaveProperty('cause');
});

test('a cause is ignored after its text has been replaced', () => {
  const initial = newEntry(BY.service, 0);
  expect(causeOf(initial).facts).toEqual({ initial: true });
  expect(causeOf({ ...initial, why: 'fenced by node1' })).toEqual({ cause: 'fenced by node1', facts: {} });
});
