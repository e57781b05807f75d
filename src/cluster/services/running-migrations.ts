/**
 * Tracks the progress of live migrations for status. The source broadcasts it at most twice per second, and it is never
 * stored. The ledger records only that a service is migrating.
 */
import type { MigrationProgressStatus } from '#src/api/types/shared-status.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { migrationAddresses } from '#src/config/addresses/migration.ts';
import type { MigrationProgress, MigrationTarget } from '#src/config/agent.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { Ledger } from '#src/membership/types.ts';

export interface RunningMigrationsDeps {
  /** Sends a report to all other members. */
  readonly spread: (report: { readonly service: string; readonly reason: string }) => void;
  readonly clock: Clock;
}

export const PROGRESS_PREFIX = 'journey:';
/** The minimum interval between two reports about one migration. */
const REPORT_INTERVAL_MS: Millis = 500;

export interface RunningMigrations {
  /** Handles a progress report from the local agent. */
  progress(service: string, progress: MigrationProgress): void;
  /** Handles a progress report from another node. */
  onReport(service: string, report: MigrationProgressStatus): void;
  /** The progress of the migrations in the ledger that have had a report. */
  of(ledger: Ledger): ReadonlyMap<string, MigrationProgressStatus>;
}

export function createRunningMigrations({ spread, clock }: RunningMigrationsDeps): RunningMigrations {
  const known = new Map<string, { readonly report: MigrationProgressStatus; readonly at: Millis }>();
  /** Time of the last report for each service, monotonic ms. */
  const spreadAt = new Map<string, Millis>();

  return {
    progress(service, { percent, words, until }) {
      const report = { percent: percent ?? null, words, ...(until !== undefined && { until }) };
      known.set(service, { report, at: clock.wall() });
      const last = spreadAt.get(service);
      if (last !== undefined && clock.now() - last < REPORT_INTERVAL_MS) return;
      spreadAt.set(service, clock.now());
      spread({
        service: `${PROGRESS_PREFIX}${service}`,
        reason: JSON.stringify(report),
      });
    },
    onReport: (service, report) => void known.set(service, { report, at: clock.wall() }),
    of(ledger) {
      const since = (id: string): Millis => serviceEntry(ledger, id)?.migration?.since ?? Infinity;
      return new Map([...known].flatMap(([id, { report, at }]) => (at < since(id) ? [] : [[id, report]])));
    },
  };
}

/** Describes a migration target for the agents. Undefined if the node is not in cluster.xml. */
export function migrationTarget(
  config: ClusterConfig,
  id: number,
  peer: PeerView | undefined,
): MigrationTarget | undefined {
  const node = config.nodes.find((one) => one.id === id);
  // A guest leaves a dead uplink before the deadtime of that link may have passed.
  const isDown = (link: number): boolean => {
    const { up, silentFor = 0, longest } = peer?.links[link] ?? {};
    // A TCP stream stalls on a link that drops large packets.
    return (
      up === false || longest !== undefined || silentFor - (peer?.silentFor ?? 0) >= config.heartbeat.warntime
    );
  };
  return node && { nodeName: node.name, addresses: migrationAddresses(config, node, isDown) };
}
