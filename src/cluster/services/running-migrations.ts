/**
 * Progress of live migrations, for status: the source node tells it to all others, twice a second at most, and nobody
 * stores it. Whether a service migrates at all is in the ledger.
 */

import type { MigrationProgress, MigrationTarget } from '#src/agents/agent.ts';
import type { MigrationProgressStatus } from '#src/api/types/status.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface RunningMigrationsDeps {
  /** Sends a report to all other members. */
  readonly spread: (report: { readonly service: string; readonly reason: string }) => void;
  readonly clock: Clock;
}

export interface RunningMigrations {
  /** Takes the progress that the agent here reports. */
  progress(service: string, progress: MigrationProgress): void;
  /** Takes the progress that another node reports. */
  told(key: string, text: string): void;
  /** Progress of a service that migrates since then (wall-clock ms); undefined while nothing is known. */
  of(service: string, since: Millis): MigrationProgressStatus | undefined;
}

const KEY = 'journey:';
/** Pause between two reports about one migration. */
const TELL_EVERY_MS: Millis = 500;

export function isProgressKey(key: string): boolean {
  return key.startsWith(KEY);
}

export function createRunningMigrations({ spread, clock }: RunningMigrationsDeps): RunningMigrations {
  const known = new Map<string, MigrationProgressStatus & { readonly at: Millis }>();
  /** Time of the last report for each service, monotonic ms. */
  const spreadAt = new Map<string, Millis>();

  return {
    progress(service, { percent, words }) {
      known.set(service, { percent: percent ?? null, words, at: clock.wall() });
      const last = spreadAt.get(service);
      if (last !== undefined && clock.now() - last < TELL_EVERY_MS) return;
      spreadAt.set(service, clock.now());
      spread({ service: `${KEY}${service}`, reason: JSON.stringify({ percent: percent ?? null, words }) });
    },
    told(key, text) {
      const read = readProgress(text);
      if (read !== undefined) known.set(key.slice(KEY.length), { ...read, at: clock.wall() });
    },
    of(service, since) {
      const found = known.get(service);
      return found === undefined || found.at < since
        ? undefined
        : { percent: found.percent, words: found.words };
    },
  };
}

/** Wait for a service that migrates, for status; undefined when it does not. `longest`: time limit of the migration. */
export function migrationWait(
  id: string,
  { state, owner, migration, since }: ServiceEntry,
  progress: MigrationProgressStatus | undefined,
  longest: Millis | undefined,
  nodeName: (id: number) => string,
): Condition | undefined {
  if (state !== 'migrating' || migration === undefined) return undefined;
  const { percent = null, words: said = '' } = progress ?? {};
  const far = [percent === null ? '' : `${Math.floor(percent)} %`, said].filter((part) => part !== '');
  return condition('migration.running', {
    service: id,
    from: nodeName(owner),
    to: nodeName(migration.to),
    progress: far.join(', '),
    since,
    until: longest === undefined ? null : since + longest,
  });
}

/** Node as agents need it for a migration there; undefined when cluster.xml has no such node. */
export function migrationTarget({ nodes }: ClusterConfig, id: number): MigrationTarget | undefined {
  const node = nodes.find((one) => one.id === id);
  return node && { nodeName: node.name, addresses: node.addresses.map(({ ip }) => ip) };
}

function readProgress(text: string): MigrationProgressStatus | undefined {
  try {
    const { percent, words } = JSON.parse(text) as MigrationProgressStatus;
    const isSound = (percent === null || typeof percent === 'number') && typeof words === 'string';
    return isSound ? { percent, words } : undefined;
  } catch {
    return undefined;
  }
}
