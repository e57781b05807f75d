/** Statistics for a run, which show that faults actually occurred and services actually moved. */
import type { LogFields } from '#src/base/ports.ts';

/** The cases in which a rule is not checked, or in which the run helps Picket. The first five are the price of safety. */
export const EXEMPTIONS = {
  'isolated-host': 'L2, L3: a host heard no majority, and was reset, was fenced, or stopped its services',
  'lost-daemon': 'L2, L3: a host without a daemon was fenced, because a service was down or suspended',
  'no-proof':
    'L1: a command was needed, because nothing proved that a host was off or that a copy was current',
  'differing-copy': 'S6: a guest failed over to a copy in which a verification had found a difference',
  standby: 'L1: a command was needed, because the remaining host was in standby',
  'false-off': 'S1, S2, S5, S6, L3: a false report of off could not be detected',
  'failed-service': 'L1: an operator cleaned up a failed service',
  'late-start': 'L1: an operator started a host that was down after the repair',
  'fence-loop': 'L1: an operator admitted a node after a fence loop',
  'withdrawn-node': 'L1: an operator fenced a node whose file system had withdrawn',
  'unwritable-disk': 'L1: a guest stayed down until an operator repaired a system disk, as status advised',
  'impaired-node': 'L2: heartbeats passed, but a disk, a key, a probe or the sessions were faulty',
  'storage-fence': 'L2: the fenced node was in contact, but its storage required a fence',
  'mutual-fence': 'L2: two nodes raced, and a device needed more than 5 s, or more than fence_delay allows',
  'no-keeper': 'L2: a daemon hung, and its host was fenced because it had no watchdog and thus no keeper',
  'reported-limit': 'L4: pulled power cords needed a command, as status had reported in advance',
} as const;

export type Exemption = keyof typeof EXEMPTIONS;
/** Records that an exemption has applied. */
export type Exempt = (exemption: Exemption) => void;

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
  /** The exemptions that have applied at least once. */
  readonly exemptions: readonly Exemption[];
}

export interface Counter {
  readonly counts: Counts;
  readonly exempt: Exempt;
  started(): void;
  fenced(isJudged: boolean): void;
  fencedEarly(): void;
  bitten(): void;
  migrated(): void;
  freed(services: number): void;
  /** Returns true for a failover. */
  active(service: string, node: number, is: boolean): boolean;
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
    exemptions: [] as Exemption[],
  };
  const owners = new Map<string, number>();
  const orphans = new Map<string, number>();
  return {
    counts,
    exempt(exemption) {
      if (!counts.exemptions.includes(exemption)) counts.exemptions.push(exemption);
    },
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
      const isFailover = is && (orphans.get(service) ?? node) !== node;
      if (isFailover) counts.failovers++;
      if (is) {
        orphans.delete(service);
        owners.set(service, node);
      } else if (owners.get(service) === node) owners.delete(service);
      return isFailover;
    },
    lost(node) {
      for (const [service, owner] of owners) if (owner === node) orphans.set(service, node);
    },
    logged(fields) {
      if (fields['startsHeldBack'] !== undefined) counts.startsRefused++;
    },
  };
}
