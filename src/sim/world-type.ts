/** A simulated cluster as its faults, its operators and its end use it; created by world.ts. */
import type { ClusterConfig } from '#src/config/model.ts';
import type { Action } from './action.ts';
import type { Counts } from './counts.ts';
import type { DrbdWorld } from './drbd.ts';
import type { SimHost } from './host.ts';
import type { LockWorld } from './lock-manager.ts';
import type { WorldLog } from './log.ts';
import type { Network } from './network.ts';
import type { Outsider } from './outsider.ts';
import type { PowerWorld } from './power.ts';
import type { Dice } from './random.ts';
import type { ServiceWorld } from './services.ts';

/** A line of a run's log: an event of a node's daemon, or what really happened (`who` is `world`). */
export interface WorldEvent {
  /** ms since the beginning. */
  readonly at: number;
  readonly who: string;
  readonly text: string;
}

/** Kind of an action, or of what came of one later: a stop that failed, a migration that lost one of its hosts. */
export type Fault = Action['kind'] | 'stop-failed' | 'torn-migration';

export interface World {
  readonly now: number;
  readonly seed: number;
  readonly config: ClusterConfig;
  readonly dice: Dice;
  readonly network: Network;
  readonly power: PowerWorld;
  readonly services: ServiceWorld;
  readonly drbd: DrbdWorld;
  /** See DirectiveInvariants. */
  lifting(): void;
  readonly locks: Pick<LockWorld, 'wrong' | 'mount' | 'unmount' | 'withdraw' | 'install'>;
  readonly hosts: readonly SimHost[];
  readonly pingTarget: Outsider;
  readonly witness: Outsider;
  readonly log: WorldLog;
  /** All events of all daemons and what really happened, in order. */
  readonly events: readonly WorldEvent[];
  /** Number of actions and consequences that really had an effect, by kind. */
  readonly faults: ReadonlyMap<Fault, number>;
  readonly counts: Counts;
  /** The host with that id; throws when there is none. */
  host(id: number): SimHost;
  /** Switches all hosts on. */
  powerOnAll(): void;
  /** Carries out an action now. What it names must exist. */
  apply(what: Action): void;
  /** Lets that much time pass. Rejects with Violation when a safety rule is broken, with the seed and the last of the log. */
  run(ms: number): Promise<void>;
  /** Lets time pass until `isSo`; rejects after `within` ms. */
  until(what: string, isSo: () => boolean, within?: number): Promise<void>;
  /**
   * Repairs everything and lets time pass until one view has all nodes and everything runs that should; see ending.ts.
   * Rejects with Violation when that takes too long (L1), or when an operator's directive was forgotten (S8).
   */
  mend(): Promise<void>;
  /** Nodes on which the service is really active. */
  where(service: string): readonly number[];
  /** An operator has confirmed that the node is off. */
  confirmOff(node: number): void;
  /** All power goes, and nothing happens any more: what the daemons used can be freed. */
  end(): void;
}
