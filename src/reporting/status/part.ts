/** The reporting part that collects the status from the core and the other parts. builder.ts builds the document. */

import type { DegradedStatus, StatusDocument } from '#src/api/types/status.ts';
import { unknownReadiness } from '#src/cluster/reporter/summary.ts';
import { identityOf } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeId } from '#src/membership/types.ts';
import { migratableAmong } from '#src/resources/migratable.ts';
import type { Degraded } from '#src/resources/node/local-types.ts';
import { publishedStates } from '#src/views/derived/states.ts';
import { lastFailover } from '#src/views/last-failover.ts';
import type { Part, PartContext } from '../part.ts';
import { buildStatus } from './builder.ts';
import { expectedFailovers } from './failover-times.ts';
import { ownDevices } from './fencing.ts';
import { drillWarnings } from './planned-reboots.ts';
import { createRecentStatus } from './recent.ts';
import { speedups } from './speedups.ts';
import { timingStatus } from './timing.ts';

export function createStatus(context: PartContext): Part<'status'> {
  return {
    methods: {
      document: () => nodeStatus(context),
      recent: createRecentStatus(context, () => nodeStatus(context)),
      localErrors: () =>
        context.observe().warnings.flatMap(({ code, severity }) => (severity === 'error' ? code : [])),
    },
  };
}

function nodeStatus(context: PartContext): StatusDocument {
  const { self, boot, state, clock, nodeName, use } = context;
  const { config, view, ledger, operations } = state;
  const observed = context.observe();
  const { leavers, waits, watchdog, isContained, unbound, doubtSince, placement, degraded, lockspaces } =
    observed;
  const { backups, warnings = [] } = use('backups', (part) => part.shown()) ?? {};
  const document = buildStatus({
    ...state,
    self,
    boot,
    leavers,
    waits,
    watchdog,
    isContained,
    unbound,
    doubtSince,
    ...observed.power,
    now: clock.wall(),
    running: operations.map(({ kind }) => kind),
    progress: (service) => observed.progress.get(service),
    canMigrate: (service) => migratableAmong(config.services, service, context.agents).can,
    offFor: (node) => observed.offFor.get(node),
    startUp: { decision: observed.decision, since: state.startedAt },
    placement,
    devices: ownDevices(state),
    sinceOf: (warning) => observed.warnedSince.get(identityOf(warning)),
    warnings: [
      ...observed.warnings,
      ...drillWarnings(config.nodes, ledger),
      ...state.faults,
      ...context.warnings(),
      ...warnings,
    ],
  });
  let conditions: readonly Condition[] | undefined;
  return {
    ...document,
    operations,
    eventsAfter: state.eventsAfter,
    ...(degraded.length > 0 && { degraded: degraded.map(degradedStatus) }),
    ...(lockspaces.length > 0 && { lockspaces }),
    ...(backups && { backups }),
    // Computed only on access.
    get conditions() {
      conditions ??= [
        ...(document.conditions ?? []),
        ...publishedStates({ ...document, readiness: this.readiness, lastFailover: this.lastFailover }),
      ];
      return conditions;
    },
    get timing() {
      const { links, traffic, feedsBmc: isFeeding, bmcResets } = observed.timing;
      const feedsBmc = (id: NodeId): boolean =>
        id === self ? isFeeding : context.peer(id)?.heartbeat?.feedsBmc === true;
      const isAbsent = (id: NodeId): boolean =>
        id !== self && view?.members.some((member) => member.id === id) !== true;
      const input = { config, ledger, feedsBmc };
      return {
        ...timingStatus({ heartbeat: config.heartbeat, links, traffic, nodeName }),
        failover: expectedFailovers({ ...input, isAbsent, bmcResets: (id) => id === self && bmcResets }),
        speedups: speedups(input),
      };
    },
    get readiness() {
      return use('readiness', (part) => part.current()) ?? unknownReadiness(state);
    },
    get rebalance() {
      const suggestion =
        document.view?.mayStart === true ? use('readiness', (part) => part.suggestion()) : undefined;
      const isBroken = document.conditions?.some(
        (one) =>
          ['migration.unreachable', 'migration.cpu-differs'].includes(one.code) &&
          one.node === suggestion?.node,
      );
      return isBroken ? undefined : suggestion;
    },
    get lastFailover() {
      return lastFailover(ledger, context.events(), nodeName, view !== undefined);
    },
  };
}

function degradedStatus({ service, resource, reason, progress }: Degraded): DegradedStatus {
  return { service, resource, why: reason, percent: progress?.percent ?? null };
}
