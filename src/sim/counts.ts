/** Statistics for a run, which show that faults actually occurred and services actually moved. */
import type { LogFields } from '#src/host/ports.ts';

export interface Counts {
  /** Start operations that agents began. */
  readonly starts: number;
  /** Services that became active on another node after their owner had lost its power. */
  readonly failovers: number;
  /** Start commands that a member refused or a coordinator withheld. */
  readonly startsRefused: number;
  /** Hosts powered off by a fence device. */
  readonly fences: number;
  /** The fences to which no exemption from L2 applied. */
  readonly fencesJudged: number;
  /** Hosts that were sent a power-off command before the deadtime, including those that were already off. */
  readonly earlyFences: number;
  /** Hosts reset by their watchdog. */
  readonly bites: number;
  /** Services that an operator had to clean up at the end because a stop had failed. */
  readonly freed: number;
  /** Completed live migrations. */
  readonly migrations: number;
}

export interface Counter {
  readonly counts: Counts;
  started(): void;
  fenced(isJudged: boolean): void;
  fencedEarly(): void;
  bitten(): void;
  migrated(): void;
  freed(services: number): void;
  active(service: string, node: number, is: boolean): void;
  /** Records a power loss. Call this before the node's services are terminated. */
  lost(node: number): void;
  /** Examines a debug line from a daemon's log, to count withheld starts. */
  logged(fields: LogFields): void;
}

export function createCounter(): Counter {
  const counts = {
    starts: 0,
    failovers: 0,
    startsRefused: 0,
    fences: 0,
    fencesJudged: 0,
    earlyFences: 0,
    bites: 0,
    freed: 0,
    migrations: 0,
  };
  const owners = new Map<string, number>();
  const orphans = new Map<string, number>();
  return {
    counts,
    started: () => void counts.starts++,
    fenced(isJudged) {
      counts.fences++;
      if (isJudged) counts.fencesJudged++;
    },
    fencedEarly: () => void counts.earlyFences++,
    bitten: () => void counts.bites++,
    migrated: () => void counts.migrations++,
    freed(services) {
      counts.freed += services;
    },
    active(service, node, is) {
      if (!is) return void (owners.get(service) === node && owners.delete(service));
      if ((orphans.get(service) ?? node) !== node) counts.failovers++;
      orphans.delete(service);
      owners.set(service, node);
    },
    lost(node) {
      for (const [service, owner] of owners) if (owner === node) orphans.set(service, node);
    },
    logged(fields) {
      if (fields['startsHeldBack'] !== undefined) counts.startsRefused++;
    },
  };
}
