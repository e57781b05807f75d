/** A migrating service: the commands, the valid responses, and where it may run until both nodes have responded. */
import { describe, expect, it } from 'vitest';
import type { MigrationOutcome, ServiceEvent } from '#src/resources/rules/service-events.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import { applyEvents, entry, NOW, resource, service } from '#test/resources/service-samples.ts';

const TO_2 = { to: 2, by: 'operator', since: NOW, why: 'requested by an operator' } as const;
const migrate = (target: number): ServiceEvent => ({ type: 'migrate', target });
const ended = (outcome: MigrationOutcome, reason = ''): ServiceEvent => ({
  type: 'migrated',
  node: 1,
  to: 2,
  outcome,
  reason,
});
const fenced = (node: number): ServiceEvent => ({
  type: 'owner-fenced',
  node,
  why: `node ${node} was fenced`,
});
const between = entry('migrating', { migration: TO_2 });

describe('a migration', () => {
  it('occupies both nodes, and its command goes to the owner', () => {
    const { entry: now, orders } = applyEvents(entry('started'), [migrate(2)]);
    expect(now).toMatchObject({ state: 'migrating', owner: 1, migration: { to: 2, by: 'operator' } });
    expect(mayRunOn(now)).toEqual([1, 2]);
    expect(orders).toEqual([{ type: 'migrate', node: 1, to: 2 }]);
  });

  it('leaves no trace in the record of a service that does not migrate', () => {
    const moved = applyEvents(between, [ended('moved')]).entry;
    expect(moved).toMatchObject({ state: 'started', owner: 2, lastOwner: 1, targetBy: 'operator' });
    expect(Object.keys(moved)).not.toContain('migration');
    expect(Object.keys(moved)).not.toContain('notTo');
  });

  it('that failed is reported, and prevents moving to that node but not starting there', () => {
    const { entry: now, output } = applyEvents(between, [ended('stayed', 'no route to host')]);
    expect(now).toMatchObject({ state: 'started', owner: 1, failedOn: [], notTo: [{ node: 2 }] });
    expect(now.why).toBe('migration to node 2 failed: no route to host');
    expect(output).toEqual([]);
  });

  it('that the target refused stops nothing, even with fallback', () => {
    const resources = [{ ...resource('vm:g'), attributes: { migrate: 'fallback' } }];
    const when = (outcome: MigrationOutcome) =>
      applyEvents(between, [ended(outcome, 'it says why')], service({ resources }));
    expect(when('refused').entry).toMatchObject({ state: 'started', owner: 1, notTo: [{ node: 2 }] });
    expect(when('refused').output).toEqual([]);
    expect(when('stayed').entry.state).toBe('stopping');
  });

  it('that failed through no fault of a node excludes no node', () => {
    expect(
      applyEvents(between, [ended('interrupted', 'the coordinator changed')]).entry.notTo,
    ).toBeUndefined();
  });

  it.each([
    ['gone', 'recovering', ['stop on 1']],
    ['unclear', 'stopping', ['stop on 1']],
    ['twice', 'error', []],
  ] as const)('%s: %s', (outcome, state, orders) => {
    const { entry: now, output } = applyEvents(between, [ended(outcome, 'looked')]);
    expect(now.state).toBe(state);
    expect(output).toEqual(orders);
  });

  it('with an unknown result is stopped on both nodes before anything starts', () => {
    const { entry: now, orders } = applyEvents(between, [ended('unclear', 'no answer')]);
    expect(orders).toEqual([{ type: 'stop', node: 1, to: 2 }]);
    expect(mayRunOn(now)).toEqual([1, 2]);
    expect(mayRunOn(applyEvents(now, [{ type: 'stopped', node: 1 }]).entry)).toEqual([]);
  });

  it('of a frozen service is only probed again', () => {
    const frozen = { ...between, frozen: true };
    expect(applyEvents(frozen, [ended('unclear', 'no answer')])).toMatchObject({
      entry: { state: 'migrating', frozen: true },
      orders: [{ type: 'judge', node: 1, to: 2 }],
    });
    expect(applyEvents(frozen, [ended('gone')])).toMatchObject({
      entry: { state: 'stopped', owner: 0 },
      orders: [],
    });
  });

  it.each([
    { ...ended('moved'), node: 2 },
    { ...ended('moved'), to: 3 },
  ] as ServiceEvent[])('ignores responses from other nodes', (event) => {
    expect(applyEvents(between, [event]).accepted).toBe(false);
  });

  it.each([
    ['stopped', { type: 'stopped', node: 1 }],
    ['reported running', { type: 'reported', node: 2, state: 'running' }],
    ['reported in doubt', { type: 'reported', node: 1, state: 'may-run' }],
    ['failed', { type: 'resource-failed', node: 1, reason: 'died' }],
  ] as const)('is not resolved by a report from one node: %s', (_, event) => {
    expect(applyEvents(between, [event])).toMatchObject({ entry: between, orders: [] });
  });

  it('is an error if a third node runs the service', () => {
    expect(applyEvents(between, [{ type: 'reported', node: 3, state: 'running' }]).entry.state).toBe('error');
  });
});

describe('one side dies', () => {
  it.each([
    [1, 2],
    [2, 1],
  ])('node %i is fenced: only node %i remains, and is probed', (dead, left) => {
    const { entry: now, orders } = applyEvents(between, [fenced(dead)]);
    expect(now).toMatchObject({ state: 'checking', owner: left });
    expect(now.migration).toBeUndefined();
    expect(orders).toEqual([{ type: 'probe', node: left }]);
  });

  it('a leftover copy on the target is stopped before anything starts', () => {
    const { entry: now, output } = applyEvents(between, [
      fenced(1),
      { type: 'probed', node: 2, state: 'may-run', reason: 'paused (migrating)' },
      { type: 'stopped', node: 2 },
    ]);
    expect(output).toEqual(['probe on 2', 'stop on 2']);
    expect(now).toMatchObject({ state: 'stopped', owner: 0 });
  });

  it('the service is free once both nodes are fenced, in any order', () => {
    for (const [first, second] of [
      [1, 2],
      [2, 1],
    ] as const) {
      const one = applyEvents(between, [fenced(first)]).entry;
      expect(mayRunOn(one)).toEqual([second]);
      expect(applyEvents(one, [fenced(second)]).entry).toMatchObject({ state: 'stopped', owner: 0 });
    }
  });

  it('a reboot clears the source, but a rebooted target may still receive the guest', () => {
    const { entry: now, output } = applyEvents(between, [{ type: 'reported', node: 1, state: 'stopped' }]);
    expect(now).toMatchObject({ state: 'checking', owner: 2 });
    expect(output).toEqual(['probe on 2']);
    expect(applyEvents(between, [{ type: 'reported', node: 2, state: 'stopped' }]).accepted).toBe(false);
  });

  it('during a stop on both nodes, the surviving node must still be stopped', () => {
    const stopping = applyEvents(between, [{ type: 'disable' }]);
    expect(stopping.orders).toEqual([{ type: 'stop', node: 1, to: 2 }]);
    const { entry: now, orders } = applyEvents(stopping.entry, [fenced(1)]);
    expect(now).toMatchObject({ state: 'stopping', owner: 2, after: 'disable' });
    expect(orders).toEqual([{ type: 'stop', node: 2 }]);
  });

  it('after a failed stop on both nodes, fencing one still requires a stop on the other', () => {
    const failed = applyEvents(between, [
      { type: 'stop' },
      { type: 'stop-failed', node: 1, reason: 'timed out' },
    ]).entry;
    expect(failed.state).toBe('failed');
    expect(mayRunOn(failed)).toEqual([1, 2]);
    expect(applyEvents(failed, [fenced(2)])).toMatchObject({
      entry: { state: 'stopping', owner: 1, after: 'stop' },
      orders: [{ type: 'stop', node: 1 }],
    });
  });
});

describe('operators', () => {
  it.each([
    ['stop', { type: 'stop' }],
    ['disable', { type: 'disable' }],
    ['relocate', { type: 'relocate', target: 3 }],
  ] as const)('%s aborts the migration and stops the service on both nodes', (_, event) => {
    expect(applyEvents(between, [event])).toMatchObject({
      entry: { state: 'stopping', owner: 1, migration: { to: 2 } },
      orders: [{ type: 'stop', node: 1, to: 2 }],
    });
  });

  it('a freeze lets the migration finish', () => {
    const { entry: now, output } = applyEvents(between, [{ type: 'freeze' }, ended('moved')]);
    expect(now).toMatchObject({ state: 'started', owner: 2, frozen: true });
    expect(output).toEqual([]);
  });

  it.each([
    ['starting', 'AGAIN'],
    ['checking', 'AGAIN'],
    ['migrating', 'AGAIN'],
    ['stopped', 'INVAL'],
    ['disabled', 'INVAL'],
    ['failed', 'INVAL'],
  ] as const)('migrating a service that is %s: %s', (state, code) => {
    const from = entry(state, state === 'migrating' ? { migration: TO_2 } : {});
    expect(applyEvents(from, [migrate(3)]).refusal?.code).toBe(code);
  });

  it('a service cannot migrate to its current node, or while it is frozen', () => {
    expect(applyEvents(entry('started'), [migrate(1)]).refusal?.code).toBe('RUN');
    expect(applyEvents(entry('started', { frozen: true }), [migrate(2)]).refusal?.code).toBe('FROZEN');
  });
});
