/** The coordinator fences a host that needs a reset, unless an operator must resolve something first. */
import { describe, expect, test } from 'vitest';
import type { DirectiveRecord } from '#src/cluster/ledger/directive-records.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import { createRebootCoordinator } from '#src/cluster/operations/reboot/coordinator.ts';
import { createDrain, type DrainDeps } from '#src/cluster/services/drain.ts';
import { createServiceIndex } from '#src/resources/rules/service-index.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { incarnation, view } from '#test/membership/support/samples.ts';
import { entry, NOW } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const HERE = view(5, 1, 1, 2, 3);

/** Whether node 2, which needs a reset, is fenced while service:web has this entry. */
function isReset(web: ServiceEntry): boolean {
  const clock = createClock(createTimeline(), NOW, { over: false });
  const config = clusterConfig({ nodes: 3, services: [{ name: 'web' }] });
  const target = incarnation(2);
  let directive: DirectiveRecord = {
    on: true,
    who: '',
    since: 0,
    reboot: { target, patience: 60_000, reset: 'GFS2 has withdrawn' },
  };
  const about = (node: number): DirectiveRecord | undefined => (node === 2 ? directive : undefined);
  const directives = {
    standby: about,
    reboot: about,
    maintenance: () => undefined,
    startsBlocked: () => undefined,
    update(_: string, next: DirectiveRecord) {
      directive = next;
    },
  } as unknown as Directives;
  const index = createServiceIndex(config.services, () => web);
  const services = { index, entry: index.entry } as unknown as DrainDeps['services'];
  const members = new Set([1, 2, 3]);
  const drain = createDrain({
    returns: { remember: () => {} },
    services,
    directives,
    members,
    clock,
    config: () => config,
    startsBlocked: () => undefined,
    perform: () => Promise.reject(new Error('unexpected command')),
    changed: () => {},
  });
  const quorum = { quorate: true, reason: '' } as ReturnType<
    Parameters<typeof createRebootCoordinator>[0]['quorum']
  >;
  createRebootCoordinator({
    view: HERE,
    directives,
    drain,
    clock,
    config: () => config,
    quorum: () => quorum,
    services: { index: services.index, inDoubt: () => false },
    unready: () => ({}),
    movesBlocked: () => undefined,
    witnessed: () => false,
    isShuttingDown: () => false,
    leaving: () => new Set(),
    nodeName: String,
  }).check();
  return directive.reboot?.told !== undefined;
}

describe('a host that needs a reset', () => {
  test('is reset although a service failed to stop there', () => {
    expect(isReset(entry('failed', { owner: 2 }))).toBe(true);
  });

  test('waits for the operator who has frozen such a service', () => {
    expect(isReset(entry('failed', { owner: 2, frozen: true }))).toBe(false);
  });

  test.each([1, 2])('waits while a service runs twice, of which node %i is the owner', (owner) => {
    expect(isReset(entry('error', { owner }))).toBe(false);
  });
});
