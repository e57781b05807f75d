/** An isolated coordinator of two nodes. The test decides when its submissions are committed. */

import {
  type Coordinator,
  type CoordinatorDeps,
  createCoordinator,
} from '#src/cluster/coordinator/coordinator.ts';
import { NO_TIMER } from '#src/cluster/quorum/bmc-timer.ts';
import type { Ledger } from '#src/membership/types.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { NOW } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { view } from '../../membership/support/samples.ts';
import { UNHINDERED } from './unhindered.ts';

export interface CoordinatorFixture {
  readonly coordinator: Coordinator;
  /** The last value submitted for each key. */
  readonly submitted: ReadonlyMap<string, unknown>;
  /** Commands as text: `stop service:web on 1`. */
  readonly orders: readonly string[];
}

/** One service, web. With `committed`, every submission is committed immediately. */
export function coordinatorOn(
  ledger: Ledger,
  options: { readonly committed?: boolean } & Partial<Pick<CoordinatorDeps, 'leaving'>> = {},
): CoordinatorFixture {
  const config = clusterConfig({ nodes: 2, services: [{ name: 'web' }] });
  const submitted = new Map<string, unknown>();
  const orders: string[] = [];
  const coordinator = createCoordinator({
    self: 1,
    view: view(3, 1, 1, 2),
    config: () => config,
    configuration: {
      startsBlocked: () => undefined,
      heldBack: () => undefined,
      isChanging: () => false,
      notReady: () => undefined,
    },
    ledger,
    currentLedger: () => ledger,
    ledgerBeforeReports: ledger,
    ledgerBeforeDoubt: undefined,
    doubts: [],
    shutdownDeadline: { remaining: () => Infinity, isHalfOver: () => false },
    quorum: {
      verdict: () => ({ quorate: true, reason: 'two-node rule', isContested: true }),
      lacksWitness: () => false,
      isIndependent: () => false,
      isBoundByTerms: () => true,
      bmcTimer: NO_TIMER,
      witnessSilence: () => Infinity,
      permit: () => undefined,
      afterGrace: () => async () => undefined,
      cutOff: () => Promise.resolve({ sign: undefined, reached: false }),
    },
    membership: {
      peer: () => undefined,
      couldJoin: () => false,
      lacksDaemon: () => false,
      keeperBoot: () => undefined,
      isHeldUnwritable: () => false,
      membersSince: 0,
    },
    storageAwaitsFence: () => false,
    silentNetworks: () => [],
    rpc: {
      fence: () => Promise.resolve(new Error('no node is lost')),
      echoAge: async () => undefined,
    },
    agents: { types: [], find: () => undefined },
    submit: (values) => {
      for (const [key, value] of values) submitted.set(key, value);
      return options.committed === true ? Promise.resolve(true) : new Promise(() => {});
    },
    perform: (node, service, operation) => {
      orders.push(`${operation} ${service} on ${node}`);
      return new Promise(() => {});
    },
    startFence: () => {
      throw new Error('no node is lost');
    },
    readBmcTimer: async () => 'it has none',
    agentsGone: Promise.resolve(),
    powerOn: () => Promise.resolve({ kind: 'on', verified: true }),
    fenceAsked: () => undefined,
    answersPing: () => Promise.resolve(undefined),
    knowsPast: () => true,
    resumedSince: () => undefined,
    toLeave: UNHINDERED.toLeave,
    reportMigrationProgress: UNHINDERED.reportMigrationProgress,
    leaving: options.leaving ?? (() => new Set()),
    held: () => [],
    falseFence: () => undefined,
    clock: createClock(createTimeline(), NOW, { over: false }),
    log: SILENT,
    emit: () => {},
    changed: () => {},
  });
  return { coordinator, submitted, orders };
}
