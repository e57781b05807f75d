/** The interface of a simulated cluster, as used by faults, operators and the final checks. See world.ts. */

import type { ClusterEvent } from '#src/api/types/status.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Bridges } from '#src/sim/bridges.ts';
import type { Dice } from '#src/sim/random.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import type { LockWorld } from '#test/simulator/lock-manager.ts';
import type { WorldLog } from '#test/simulator/log.ts';
import type { Counts, Exempt } from '#test/simulator/rules/counts.ts';
import type { TestDrbd } from './drbd.ts';
import type { TestHost } from './host.ts';
import type { TestNetwork } from './network.ts';
import type { Outsider } from './outsider.ts';
import type { PowerWorld } from './power.ts';
import type { CheckedMemory } from './rules/memory.ts';
import type { PairHistory } from './rules/pair-history.ts';
import type { TestServices } from './services.ts';
import type { TestWitness } from './witness.ts';

/** A log line: a daemon's event, or a ground-truth event if `who` is `world`. */
export interface WorldEvent {
  /** Milliseconds since the start. */
  readonly at: number;
  readonly who: string;
  readonly text: string;
  /** Absent for the events of the world itself. */
  readonly event?: ClusterEvent;
}

/** The kind of an action or of a later consequence, such as a failed stop or a migration that lost a host. */
export type Fault = Action['kind'] | 'stop-failed' | 'torn-migration';

export interface World {
  readonly now: number;
  readonly seed: number;
  readonly config: ClusterConfig;
  readonly dice: Dice;
  readonly network: TestNetwork;
  readonly bridges: Pick<
    Bridges,
    'setFiltering' | 'setUplinks' | 'setReadable' | 'override' | 'reaches' | 'restart'
  >;
  readonly power: PowerWorld;
  readonly services: TestServices;
  readonly drbd: TestDrbd;
  readonly memory: Pick<CheckedMemory, 'set' | 'fits'>;
  /** See DirectiveInvariants. */
  lifting(): void;
  readonly locks: Pick<LockWorld, 'wrong' | 'mount' | 'unmount' | 'withdraw' | 'install'>;
  readonly hosts: readonly TestHost[];
  readonly pingTarget: Outsider;
  readonly witness: Outsider & Pick<TestWitness, 'replace' | 'restart' | 'setDisk'>;
  readonly log: WorldLog;
  /** All daemon events and ground-truth events, in order. */
  readonly events: readonly WorldEvent[];
  /** Number of actions and consequences that really had an effect, by kind. */
  readonly faults: ReadonlyMap<Fault, number>;
  readonly counts: Counts;
  readonly exempt: Exempt;
  /** Only a world that `judgesTakeover` records this. */
  readonly history: PairHistory;
  /** Whether an operator's standby, reboot or stop of the node may still apply. */
  isEvacuated(node: number): boolean;
  /** The host with that id; throws when there is none. */
  host(id: number): TestHost;
  powerOnAll(): void;
  /** Applies an action immediately. The nodes and services that it names must exist. */
  apply(what: Action): void;
  /** Adds a ground-truth event to the log. */
  report(text: string): void;
  /** Advances time. Rejects with a Violation, including the seed and the end of the log, if a rule is violated. */
  run(ms: number): Promise<void>;
  /** Advances time until the predicate holds. Rejects after `within` ms. A status is expensive, so poll it with a longer `interval` in a long wait. */
  until(what: string, predicate: () => boolean, within?: number, interval?: number): Promise<void>;
  /**
   * Repairs all faults and runs until all nodes are in one view and all enabled services are running; see ending.ts.
   * Rejects with Violation if that takes too long (L1) or a directive was lost (S8).
   */
  repair(): Promise<void>;
  /** Nodes on which the service is really active. */
  where(service: string): readonly number[];
  /** An operator has confirmed that the node is off. */
  confirmOff(node: number): void;
  /** An operator confirms a running node as off, which exempts it like a false reading. */
  confirmWrongly(node: number): void;
  /** Powers off all hosts and drops pending events, so that the daemons' memory can be freed. */
  end(): void;
}
