/** Statistics for a run, which show that faults actually occurred and services actually moved. */
import type { LogFields } from '#src/host/ports.ts';

/** The cases in which a rule is not checked, or in which the run helps Picket. */
export const EXEMPTIONS = {
  'false-off': 'S1, S2, S5, S6: a false report of off could not be detected',
  'frozen-service': 'L1: a service is frozen',
  'failed-service': 'L1: an operator cleaned up a failed service',
  'no-eligible-node': 'L1: a service has no eligible node',
  'blocked-stop': 'L1: a stop waits for a frozen or failed dependent',
  'late-start': 'L1: an operator started a host that was down after the repair',
  'fence-loop': 'L1: an operator admitted a node after a fence loop',
  'split-brain': 'L1: an operator resolved a DRBD split brain',
  'canceled-operation': 'L1: an operator canceled a rolling reboot or a shutdown',
  'withdrawn-node': 'L1: an operator fenced a node whose file system had withdrawn',
  'no-usable-host': 'L1: no host with a daemon, a system disk and a LAN had a complete copy',
  'unreachable-guest':
    'L1: an operator powered off a host whose guest had no LAN or no disk, and could not move',
  'unfenceable-host':
    'L1: an operator powered off a responding host that its peer needed to fence, but could not',
  'stale-copy': 'L1: a command was needed, because the remaining copy was outdated',
  'unproven-copy': 'L1: a command was needed, because nothing proved that a copy was current',
  'unproven-fence': 'L1: a command was needed, because nothing proved that a silent host was off',
  'no-quorum': 'L1: a command was needed, because a host had lost both its peer and the witness',
  'lone-start': 'L1: a command was needed, because a daemon had started alone, and there is no witness',
  'possible-waiver':
    'L1: a rebooted survivor needed a command or six minutes, because its missing peer had power',
  standby: 'L1: a command was needed, because the remaining host was in standby',
  'requested-fence': 'L2: an operator requested the fence',
  'impaired-node': 'L2: heartbeats passed, but a disk, a key, a probe or the sessions were faulty',
  'misreported-node': 'L2: the fenced node had been falsely reported off',
  'storage-fence': 'L2: the fenced node was in contact, but its storage required a fence',
  'mutual-fence': 'L2: two nodes raced, and a device needed more than 5 s, or more than fence_delay allows',
  'lost-daemon': 'L2, L3: a host without a daemon was fenced or reset, and its peer could take over',
  'unreachable-host': 'L2, L3: a host that no link reached was fenced, although its peer could not take over',
  'blocked-writes':
    'L2, L3: a host was fenced to resume suspended I/O, although its peer could not take over',
  'isolated-host': 'L3: a host reached no majority, and stopped its services or was reset',
  'voteless-host':
    "L3: a held or spared host lost its peer, and could not form a view for the witness's vote",
  'unfed-watchdog': 'L3: the watchdog reset a host whose daemon was missing or stalled',
  'lost-feeder': 'L3: the watchdog reset a host that had lost both its feeder and its daemon',
  'suspended-guests':
    'L3: the watchdog reset a host whose guests were all suspended, with no daemon to resume them',
  'stop-after-false-off': 'L3: a service was stopped after a false report of off',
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
