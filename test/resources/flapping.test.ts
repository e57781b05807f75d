/** A flapping service: growing pauses, an accurate count, and relocation after repeated failures. */
import { describe, expect, it } from 'vitest';
import type { ServiceConfig } from '#src/config/model.ts';
import { currentFlapping } from '#src/reporting/status/flapping.ts';
import { pausedUntil } from '#src/resources/flapping.ts';
import { failureStanding } from '#src/resources/rules/failed-starts.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { step } from '#src/resources/rules/service-machine.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { entry, NOW, service } from '#test/resources/service-samples.ts';

/** Restarts a service on the same node as soon as allowed, and lets it run for a given time. */
class Life {
  entry: ServiceEntry = entry('started');
  now = NOW;
  private readonly config: ServiceConfig;

  constructor(config: ServiceConfig = service()) {
    this.config = config;
  }

  send(event: ServiceEvent): void {
    this.entry = step(this.entry, event, { now: this.now, service: this.config }).entry;
  }

  /** The pause before the next start. */
  dies(after: number, node = 1): number {
    this.now += after;
    this.send({ type: 'resource-failed', node, reason: 'exit code 1' });
    this.send({ type: 'stopped', node });
    const pause = (pausedUntil(this.entry, node, this.now) ?? this.now) - this.now;
    this.now += pause;
    if (this.entry.state !== 'starting') {
      expect(wantsStart(this.entry)).toBe(true);
      this.send({ type: 'start', node, why: '' });
    }
    this.send({ type: 'started', node });
    expect(this.entry).toMatchObject({ state: 'started', owner: node });
    return pause / 1000;
  }
}

describe('restarts', () => {
  it('follow pauses that grow to a minute, and are immediate again after a minute of uptime', () => {
    const life = new Life();
    const pauses = Array.from({ length: 10 }, () => life.dies(300));
    expect(pauses).toEqual([0, 1, 2, 4, 8, 16, 32, 60, 60, 60]);
    expect(life.dies(60_000)).toBe(0);
    expect(life.dies(59_000)).toBe(1);
  });

  it('are counted, and reported with the first failure time and last reason until a minute of uptime', () => {
    const life = new Life();
    for (let count = 0; count < 57; count += 1) life.dies(300);
    expect(currentFlapping(life.entry, life.now)).toMatchObject({
      since: NOW + 300,
      count: 57,
      total: 57,
      why: 'exit code 1',
    });
    expect(currentFlapping(life.entry, life.now + 60_000)).toBeUndefined();
    life.dies(100_000);
    expect(currentFlapping(life.entry, life.now)).toBeUndefined();
    expect(life.entry.unsteady).toMatchObject({ count: 1, total: 58 });
  });

  it('wait on the previous node, to which the pause applies and which is tried first', () => {
    const life = new Life();
    life.dies(300);
    life.now += 300;
    life.send({ type: 'resource-failed', node: 1, reason: 'exit code 1' });
    life.send({ type: 'stopped', node: 1 });
    expect(life.entry).toMatchObject({ state: 'recovering', owner: 0, target: 1 });
    expect(pausedUntil(life.entry, 1, life.now)).toBe(life.now + 1_000);
    expect(pausedUntil(life.entry, 2, life.now)).toBeUndefined();
    // Setting the clock back does not extend the pause.
    expect(pausedUntil(life.entry, 1, life.now - 3_600_000)).toBeUndefined();
  });

  it('keep the record that an operator moved the service, so that it does not fail back', () => {
    const life = new Life();
    life.entry = entry('started', { targetBy: 'operator' });
    expect([life.dies(300), life.dies(300), life.dies(300)]).toEqual([0, 1, 2]);
    expect(life.entry).toMatchObject({ target: 0, targetBy: 'operator' });
  });

  it('do not wait after an operator request or a cluster change', () => {
    for (const event of [
      { type: 'enable', target: 0 },
      { type: 'changed', why: 'a node joined' },
    ] as const) {
      const life = new Life();
      life.dies(300);
      life.now += 300;
      life.send({ type: 'resource-failed', node: 1, reason: 'exit code 1' });
      life.send({ type: 'stopped', node: 1 });
      life.send(event);
      expect(wantsStart(life.entry)).toBe(true);
      expect(pausedUntil(life.entry, 1, life.now)).toBeUndefined();
    }
  });
});

describe('after some failures in a row', () => {
  const standing = ({ entry: now, now: at }: Life) => failureStanding(now, 1, at);

  it('other nodes are preferred, and without them this node is retried', () => {
    const life = new Life();
    for (let count = 0; count < 4; count += 1) life.dies(300);
    expect(standing(life)).toBeUndefined();
    life.now += 300;
    life.send({ type: 'resource-failed', node: 1, reason: 'exit code 1' });
    life.send({ type: 'stopped', node: 1 });
    expect(life.entry).toMatchObject({ state: 'recovering', owner: 0, target: 0 });
    expect(standing(life)).toMatchObject({ recent: true, retryAt: life.now });
    expect(pausedUntil(life.entry, 1, life.now)).toBe(life.now + 8_000);
  });

  it('but not if the configuration keeps the service in place or sets its own limit', () => {
    for (const config of [{ recovery: 'restart-disable' }, { maxRestarts: 20 }] as const) {
      const life = new Life(service(config));
      for (let count = 0; count < 8; count += 1) life.dies(300);
      expect(standing(life)).toBeUndefined();
    }
  });
});

describe('an old failure on another node', () => {
  const failed = entry('started', { failedOn: [{ node: 2, at: NOW, why: 'no licence' }] });
  const standingAfter = (...events: readonly ServiceEvent[]) => {
    const by = { now: NOW + 5_000, service: service({ recovery: 'relocate' }) };
    const now = events.reduce((one, event) => step(one, event, by).entry, failed);
    return failureStanding(now, 2, by.now);
  };

  it('does not delay the service when its owner is lost, although other nodes are preferred', () => {
    const standing = standingAfter({ type: 'owner-fenced', node: 1, why: 'fenced' });
    expect(standing).toMatchObject({ retryAt: NOW, recent: true });
  });

  it('keeps its pause as long as nothing changes', () => {
    expect(failureStanding(failed, 2, NOW + 5_000)?.retryAt).toBe(NOW + 60_000);
  });

  it('is replaced by a new failure, which applies again', () => {
    const standing = standingAfter(
      { type: 'owner-fenced', node: 1, why: 'fenced' },
      { type: 'start', node: 2, why: '' },
      { type: 'start-failed', node: 2, reason: 'no licence' },
      { type: 'stopped', node: 2 },
    );
    expect(standing?.retryAt).toBeGreaterThan(NOW + 60_000);
  });
});
