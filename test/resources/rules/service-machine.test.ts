/** The life cycle of a service: the state that an administrator sees, and the commands sent to the nodes. */
import { describe, expect, it } from 'vitest';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { contradiction, newEntry, wantsStart } from '#src/resources/rules/service-record.ts';
import { applyEvents, entry, NOW, service } from '#test/resources/service-samples.ts';

const start = (node: number): ServiceEvent => ({ type: 'start', node, why: `best is node ${node}` });
const started = (node: number): ServiceEvent => ({ type: 'started', node });
const stopped = (node: number): ServiceEvent => ({ type: 'stopped', node });
const fenced = (node: number): ServiceEvent => ({
  type: 'owner-fenced',
  node,
  why: `node ${node} was fenced`,
});
const died = (node: number): ServiceEvent => ({ type: 'resource-failed', node, reason: 'process:web died' });
const startFailed = (node: number): ServiceEvent => ({ type: 'start-failed', node, reason: 'exit code 1' });
const stopFailed = (node: number): ServiceEvent => ({ type: 'stop-failed', node, reason: 'timed out' });
const reported = (node: number, state: 'stopped' | 'running' | 'may-run'): ServiceEvent => ({
  type: 'reported',
  node,
  state,
});
const settled = (node: number, state: 'stopped' | 'running' | 'may-run'): ServiceEvent => ({
  type: 'probed',
  node,
  state,
  reason: 'probe timed out',
});
const disable: ServiceEvent = { type: 'disable' };
const stop: ServiceEvent = { type: 'stop' };
const restart: ServiceEvent = { type: 'restart' };
const freeze: ServiceEvent = { type: 'freeze' };
const thaw: ServiceEvent = { type: 'thaw' };
const enable = (target = 0): ServiceEvent => ({ type: 'enable', target });
const relocate = (target = 0): ServiceEvent => ({ type: 'relocate', target });
const changed: ServiceEvent = { type: 'changed', why: 'node 2 joined' };

describe('starting', () => {
  it('sends the start to the chosen node and records the reason', () => {
    const { entry: now, output } = applyEvents(entry('stopped'), [start(2), started(2)]);
    expect(output).toEqual(['start on 2']);
    expect(now).toMatchObject({ state: 'started', owner: 2, since: NOW + 2000, why: 'started on node 2' });
  });

  it('stops a failed start before another node is tried, and remembers where it failed', () => {
    const { entry: now, output } = applyEvents(entry('stopped'), [start(1), startFailed(1), stopped(1)]);
    expect(output).toEqual(['start on 1', 'stop on 1']);
    expect(now).toMatchObject({ state: 'stopped', owner: 0, lastOwner: 1 });
    expect(now.failedOn).toEqual([{ node: 1, at: NOW + 2000, why: 'exit code 1', atStart: true }]);
    expect(now.why).toBe('stopped on node 1 (failed: start: exit code 1); to be started');
    expect(wantsStart(now)).toBe(true);
  });

  it('follows a service that was moved outside Picket, and stops it there if a stop was pending', () => {
    const elsewhere: ServiceEvent = { type: 'found-elsewhere', node: 2 };
    const running = entry('started', { owner: 1 });
    const followed = applyEvents(running, [died(1), elsewhere]);
    expect(followed.output).toEqual(['stop on 1']);
    expect(followed.entry).toMatchObject({ state: 'started', owner: 2 });
    const ended = applyEvents(running, [disable, elsewhere, stopped(2)]);
    expect(ended.output).toEqual(['stop on 1', 'stop on 2']);
    expect(ended.entry).toMatchObject({ state: 'disabled', owner: 0 });
  });

  it('clears the failures of a node, and only that node, once the service has started there', () => {
    const events = [
      start(1),
      startFailed(1),
      stopped(1),
      start(2),
      startFailed(2),
      stopped(2),
      start(2),
      started(2),
    ];
    expect(applyEvents(entry('stopped'), events).entry.failedOn.map(({ node }) => node)).toEqual([1]);
  });

  it('keeps the record of failures small however often a start fails', () => {
    const round = [start(1), startFailed(1), stopped(1)];
    const { entry: now } = applyEvents(entry('stopped'), Array.from({ length: 50 }, () => round).flat());
    expect(now.failedOn).toHaveLength(5);
    expect(now.failedOn.at(-1)?.at).toBe(NOW + 149_000);
  });

  it('is interrupted by an operator who disables or stops it', () => {
    expect(applyEvents(entry('starting'), [disable, stopped(1)])).toMatchObject({
      entry: { state: 'disabled', owner: 0 },
      output: ['stop on 1'],
    });
    expect(applyEvents(entry('starting'), [stop, stopped(1)]).entry).toMatchObject({
      state: 'stopped',
      held: true,
    });
  });

  it('ignores a response from a node that received no command', () => {
    expect(applyEvents(entry('starting'), [started(2)])).toMatchObject({
      accepted: false,
      entry: { state: 'starting' },
    });
  });
});

describe('a resource that fails', () => {
  it('is restarted in place: stopped first, then started on the same node', () => {
    const { entry: now, output } = applyEvents(entry('started'), [died(1), stopped(1), started(1)]);
    expect(output).toEqual(['stop on 1', 'start on 1']);
    expect(now).toMatchObject({ state: 'started', owner: 1, restarts: [NOW + 1000] });
  });

  it('makes the service move after max_restarts in restart_expire_time', () => {
    const config = service({ maxRestarts: 2, restartExpireTime: 60_000 });
    const round = [died(1), stopped(1), started(1)];
    const { entry: now, output } = applyEvents(
      entry('started'),
      [...round, ...round, died(1), stopped(1)],
      config,
    );
    expect(output).toEqual(['stop on 1', 'start on 1', 'stop on 1', 'start on 1', 'stop on 1']);
    expect(now).toMatchObject({ state: 'recovering', owner: 0, lastOwner: 1, restarts: [] });
    expect(now.failedOn.map(({ node }) => node)).toEqual([1]);
    expect(wantsStart(now)).toBe(true);
    expect(applyEvents(now, [start(2)], config).output).toEqual(['start on 2']);
  });

  it('is restarted in place again once earlier restarts have expired', () => {
    const config = service({ maxRestarts: 1, restartExpireTime: 60_000 });
    const old = entry('started', { restarts: [NOW - 59_000] });
    expect(applyEvents(old, [died(1)], config).entry).toMatchObject({
      after: 'restart',
      restarts: [NOW + 1000],
    });
    const young = entry('started', { restarts: [NOW - 58_000] });
    expect(applyEvents(young, [died(1)], config).entry.after).toBe('relocate');
  });

  it('never expires restarts if restart_expire_time is 0', () => {
    const old = entry('started', { restarts: [NOW - 1e9] });
    expect(applyEvents(old, [died(1)], service({ maxRestarts: 1 })).entry.after).toBe('relocate');
  });

  it('is disabled after the last restart under restart-disable, and immediately under disable', () => {
    const config = service({ recovery: 'restart-disable', maxRestarts: 1 });
    const used = entry('started', { restarts: [NOW] });
    expect(applyEvents(used, [died(1), stopped(1)], config).entry).toMatchObject({
      state: 'disabled',
      owner: 0,
    });
    const never = service({ recovery: 'disable' });
    expect(applyEvents(entry('started'), [died(1), stopped(1)], never).entry.state).toBe('disabled');
  });

  it('moves immediately under relocate', () => {
    const config = service({ recovery: 'relocate' });
    const { entry: now, output } = applyEvents(entry('started'), [died(1), stopped(1)], config);
    expect(output).toEqual(['stop on 1']);
    expect(now).toMatchObject({ state: 'recovering', owner: 0 });
  });

  it('goes to the next node when the restart in place fails', () => {
    const { entry: now, output } = applyEvents(entry('started'), [
      died(1),
      stopped(1),
      startFailed(1),
      stopped(1),
    ]);
    expect(output).toEqual(['stop on 1', 'start on 1', 'stop on 1']);
    expect(now).toMatchObject({ state: 'stopped', owner: 0, failedOn: [{ node: 1 }] });
  });

  it('is not recovered while the service is frozen', () => {
    const frozen = entry('started', { frozen: true });
    expect(applyEvents(frozen, [died(1)])).toMatchObject({ accepted: false, orders: [], entry: frozen });
  });
});

describe('a failed stop', () => {
  it('is not stopped: the service is failed, keeps its owner, and starts nowhere', () => {
    const { entry: now, output } = applyEvents(entry('started'), [
      relocate(2),
      stopFailed(1),
      start(2),
      changed,
      started(2),
    ]);
    expect(output).toEqual(['stop on 1']);
    expect(now).toMatchObject({ state: 'failed', owner: 1 });
    expect(now.why).toContain('stop failed on node 1: timed out');
  });

  it('is resolved by fencing the node, and the requested operation continues', () => {
    const failed = applyEvents(entry('started'), [relocate(2), stopFailed(1)]).entry;
    expect(applyEvents(failed, [fenced(1)]).entry).toMatchObject({ state: 'stopped', owner: 0, target: 2 });
    const disabling = applyEvents(entry('started'), [disable, stopFailed(1)]).entry;
    expect(applyEvents(disabling, [fenced(1)]).entry.state).toBe('disabled');
    expect(applyEvents(disabling, [fenced(2)]).accepted).toBe(false);
  });

  it('is resolved when an operator disables the service, and the record names the operator', () => {
    const { entry: now } = applyEvents(entry('failed', { why: 'stop failed' }), [disable]);
    expect(now).toMatchObject({ state: 'disabled', owner: 0, lastOwner: 1 });
    expect(now.why).toBe('requested by an operator (was: stop failed)');
  });

  it('is not forgotten because the node reports it stopped later', () => {
    expect(applyEvents(entry('failed'), [reported(1, 'stopped')]).entry.state).toBe('failed');
  });
});

describe('a fenced owner', () => {
  it.each(['starting', 'started', 'checking', 'stopping', 'recovering', 'failed'] as const)(
    'frees a service that was %s for another node, with its restarts still counted',
    (state) => {
      const { entry: now, output } = applyEvents(entry(state, { restarts: [NOW] }), [fenced(1)]);
      expect(now).toMatchObject({ state: 'stopped', owner: 0, lastOwner: 1, restarts: [NOW] });
      expect(now.why).toBe('node 1 was fenced; to be started');
      expect(output).toEqual([]);
      expect(wantsStart(now)).toBe(true);
    },
  );

  it('leaves a frozen service stopped until it is thawed, and reports this', () => {
    const { entry: now } = applyEvents(entry('started', { frozen: true }), [fenced(1)]);
    expect(now).toMatchObject({ state: 'stopped', owner: 0, frozen: true });
    expect(now.why).toBe('node 1 was fenced; frozen: stays stopped until thawed (picket thaw service:web)');
    expect(applyEvents(now, [start(2)]).accepted).toBe(false);
    expect(applyEvents(now, [thaw, start(2)]).output).toEqual(['start on 2']);
  });

  it('does not undo a stop or disable by an operator', () => {
    expect(applyEvents(entry('started'), [disable, fenced(1)]).entry.state).toBe('disabled');
    expect(applyEvents(entry('started'), [stop, fenced(1)]).entry).toMatchObject({
      state: 'stopped',
      held: true,
    });
  });

  it('does not affect a service on another node', () => {
    expect(applyEvents(entry('started'), [fenced(2)]).accepted).toBe(false);
  });
});

describe('reports in a new view', () => {
  it('mark a service as started where it is found running, regardless of the ledger', () => {
    expect(applyEvents(entry('stopped'), [reported(2, 'running')]).entry).toMatchObject({
      state: 'started',
      owner: 2,
    });
    expect(applyEvents(entry('starting'), [reported(1, 'running')]).entry).toMatchObject({
      state: 'started',
      owner: 1,
    });
  });

  it('free a service that its owner reports stopped', () => {
    expect(applyEvents(entry('started'), [reported(1, 'stopped')]).entry).toMatchObject({
      state: 'stopped',
      owner: 0,
    });
    expect(applyEvents(entry('starting'), [reported(1, 'stopped')]).entry).toMatchObject({
      state: 'stopped',
      owner: 0,
    });
  });

  it('trigger a probe of an uncertain node, and nothing is assumed stopped', () => {
    const doubtful = applyEvents(entry('started'), [reported(1, 'may-run')]);
    expect(doubtful).toMatchObject({ entry: { state: 'checking', owner: 1 }, output: ['probe on 1'] });
    expect(applyEvents(doubtful.entry, [settled(1, 'running')]).entry.state).toBe('started');
    expect(applyEvents(doubtful.entry, [settled(1, 'stopped')]).entry).toMatchObject({
      state: 'stopped',
      owner: 0,
    });
    const unclear = applyEvents(doubtful.entry, [settled(1, 'may-run')]);
    expect(unclear).toMatchObject({ entry: { state: 'stopping', owner: 1 }, output: ['stop on 1'] });
    expect(wantsStart(applyEvents(unclear.entry, [stopped(1)]).entry)).toBe(true);
    expect(applyEvents(unclear.entry, [stopFailed(1)]).entry.state).toBe('failed');
  });

  it('resend a lost stop command, and accept a report of stopped as its result', () => {
    const stopping = entry('stopping', { after: 'relocate', target: 2 });
    expect(applyEvents(stopping, [reported(1, 'running')]).output).toEqual(['stop on 1']);
    expect(applyEvents(stopping, [reported(1, 'may-run')]).output).toEqual(['stop on 1']);
    expect(applyEvents(stopping, [reported(1, 'stopped')]).entry).toMatchObject({
      state: 'stopped',
      target: 2,
    });
  });

  it('stop a disabled service again where it is found', () => {
    const found = applyEvents(entry('disabled'), [reported(2, 'running'), stopped(2)]);
    expect(found).toMatchObject({ entry: { state: 'disabled', owner: 0 }, output: ['stop on 2'] });
    const doubtful = applyEvents(entry('disabled'), [
      reported(2, 'may-run'),
      settled(2, 'running'),
      stopped(2),
    ]);
    expect(doubtful).toMatchObject({ entry: { state: 'disabled' }, output: ['probe on 2', 'stop on 2'] });
  });

  it('leave a frozen, disabled service that was started manually running until it is thawed', () => {
    const found = applyEvents(entry('disabled', { frozen: true }), [reported(2, 'running')]);
    expect(found).toMatchObject({ entry: { state: 'started', owner: 2, frozen: true }, output: [] });
    const later = applyEvents(found.entry, [thaw, stopped(2)]);
    expect(later).toMatchObject({ entry: { state: 'disabled', owner: 0 }, output: ['stop on 2'] });
  });

  it('raise an alarm when it runs in two places, and nothing more is started', () => {
    const twice = applyEvents(entry('started'), [{ type: 'conflict', nodes: [1, 2] }]);
    expect(twice.entry).toMatchObject({ state: 'error', owner: 1 });
    expect(twice.entry.why).toContain('running on both node 1 and node 2');
    expect(
      applyEvents(twice.entry, [start(3), changed, fenced(1), stopped(1), reported(2, 'running')]).output,
    ).toEqual([]);
    expect(applyEvents(entry('stopping'), [reported(2, 'running')]).entry.state).toBe('error');
    expect(applyEvents(twice.entry, [disable]).entry).toMatchObject({ state: 'disabled', owner: 0 });
  });

  it('probe and stop another node that may run the service, without affecting the owner', () => {
    const other = applyEvents(entry('started'), [reported(2, 'may-run'), settled(2, 'may-run')]);
    expect(other).toMatchObject({
      entry: { state: 'started', owner: 1 },
      output: ['probe on 2', 'stop on 2'],
    });
  });
});

describe('operators', () => {
  it('stop a service until something changes', () => {
    const held = applyEvents(entry('started'), [stop, stopped(1)]).entry;
    expect(held.why).toBe('stopped on node 1 by an operator');
    expect(applyEvents(held, [start(1)]).accepted).toBe(false);
    expect(applyEvents(held, [changed, start(1)]).output).toEqual(['start on 1']);
    expect(applyEvents(held, [enable(), start(1)]).output).toEqual(['start on 1']);
  });

  it('disable a service until they enable it', () => {
    const off = applyEvents(entry('started'), [disable, stopped(1)]).entry;
    expect(off.state).toBe('disabled');
    expect(applyEvents(off, [changed, start(1)]).output).toEqual([]);
    expect(applyEvents(off, [enable(3)]).entry).toMatchObject({ state: 'stopped', target: 3, held: false });
  });

  it('restart it in place', () => {
    expect(applyEvents(entry('started'), [restart, stopped(1), started(1)])).toMatchObject({
      entry: { state: 'started', owner: 1 },
      output: ['stop on 1', 'start on 1'],
    });
  });

  it('relocate it by stopping it first and then placing it on the target', () => {
    const moved = applyEvents(entry('started'), [relocate(2), stopped(1)]);
    expect(moved).toMatchObject({ entry: { state: 'stopped', owner: 0, target: 2 }, output: ['stop on 1'] });
    // The target stays recorded until the service runs there, because a new coordinator needs it.
    expect(applyEvents(moved.entry, [start(2)]).entry).toMatchObject({ owner: 2, target: 2 });
    expect(applyEvents(moved.entry, [start(2), started(2)]).entry).toMatchObject({ owner: 2, target: 0 });
  });

  it('can change a stop in progress into a disable, but not a disable into a stop', () => {
    expect(applyEvents(entry('stopping', { after: 'relocate' }), [disable, stopped(1)])).toMatchObject({
      entry: { state: 'disabled' },
      output: [],
    });
    expect(applyEvents(entry('stopping', { after: 'disable' }), [stop, stopped(1)]).entry.state).toBe(
      'disabled',
    );
    expect(applyEvents(entry('recovering', { after: 'restart' }), [stop, stopped(1)])).toMatchObject({
      entry: { state: 'stopped', held: true },
      output: [],
    });
  });

  it('retry a node where the service failed by enabling the service', () => {
    const failed = entry('stopped', { failedOn: [{ node: 1, at: NOW, why: 'x' }], restarts: [NOW] });
    expect(applyEvents(failed, [enable()]).entry).toMatchObject({ failedOn: [], restarts: [] });
    expect(applyEvents(failed, [changed]).entry).toMatchObject({ failedOn: [], restarts: [NOW] });
  });

  const refused = [
    ['started', enable(), 'RUN'],
    ['starting', enable(2), 'RUN'],
    ['started', relocate(1), 'RUN'],
    ['stopping', enable(), 'AGAIN'],
    ['recovering', restart, 'AGAIN'],
    ['checking', relocate(), 'AGAIN'],
    ['starting', freeze, 'AGAIN'],
    ['failed', enable(), 'ABORT'],
    ['failed', restart, 'FAIL'],
    ['error', relocate(2), 'FAIL'],
    ['disabled', restart, 'INVAL'],
    ['disabled', relocate(2), 'INVAL'],
  ] as const;
  it.each(refused)('are refused on a %s service: %o gives %s', (state, event, code) => {
    const before = entry(state);
    const result = applyEvents(before, [event]);
    expect(result).toMatchObject({ accepted: false, orders: [], entry: before, refusal: { code } });
    expect(result.refusal?.message).toContain('service:web');
  });

  it.each([enable(), disable, stop, restart, relocate(2)])('cannot apply %o to a frozen service', (event) => {
    expect(applyEvents(entry('started', { frozen: true }), [event]).refusal).toEqual({
      code: 'FROZEN',
      message: 'service:web is frozen: thaw it first (picket thaw service:web)',
      steps: [{ command: ['picket', 'thaw', 'service:web'] }],
    });
  });

  it('may place or stop a service that waits for a node after its recovery', () => {
    const waiting = entry('recovering', { owner: 0, after: undefined });
    expect(applyEvents(waiting, [stop]).entry).toMatchObject({ state: 'stopped', held: true });
    expect(applyEvents(waiting, [disable]).entry.state).toBe('disabled');
    expect(applyEvents(waiting, [relocate(2)]).entry).toMatchObject({ state: 'stopped', target: 2 });
  });
});

describe('the record of a service', () => {
  it('begins as stopped and wanted, or as disabled without autostart', () => {
    expect(wantsStart(newEntry(service(), NOW))).toBe(true);
    const off = newEntry(service({ autostart: false }), NOW);
    expect(off).toMatchObject({ state: 'disabled', owner: 0 });
    expect(wantsStart(off)).toBe(false);
  });

  it('that is inconsistent is an error and does not allow a start', () => {
    const odd = entry('stopped', { owner: 2 });
    expect(contradiction(odd)).toBe('recorded as stopped, but still has an owner');
    expect(applyEvents(odd, [start(1)])).toMatchObject({ entry: { state: 'error', owner: 2 }, orders: [] });
    expect(applyEvents(entry('started', { owner: 0 }), [died(0)]).entry.state).toBe('error');
  });

  it('uses the node names from the caller', async () => {
    const { step } = await import('#src/resources/rules/service-machine.ts');
    const by = { now: NOW, service: service(), nodeName: (id: number) => `alpha${id}` };
    expect(step(entry('starting'), started(1), by).entry.why).toBe('started on alpha1');
  });
});
