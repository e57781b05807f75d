/** Events of a service and the orders that follow: the interface between the coordinator and service-machine.ts. */
import type { Step } from '#src/conditions/step.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Choice, LocalState, ServiceEntry, ServicePart } from '#src/resources/service-entry.ts';

export type ServiceEvent = OutcomeEvent | FactEvent | PlacementEvent | OperatorEvent;

/** Outcome of an order. The sender makes sure that it answers the order in progress, not one of an earlier view. */
export type OutcomeEvent =
  | { readonly type: 'started'; readonly node: number }
  | { readonly type: 'start-failed'; readonly node: number; readonly reason: string }
  | { readonly type: 'stopped'; readonly node: number }
  /** `outside`: it may run on a host outside the cluster, whatever becomes of the node. */
  | {
      readonly type: 'stop-failed';
      readonly node: number;
      readonly reason: string;
      readonly outside?: boolean;
    }
  /** Answer to `probe`: the node waited for operations in progress, then looked. */
  | { readonly type: 'probed'; readonly node: number; readonly state: LocalState; readonly reason: string }
  /** Both nodes were probed until it was clear which of them runs the service. `node`: the owner. */
  | {
      readonly type: 'migrated';
      readonly node: number;
      readonly to: number;
      readonly outcome: MigrationOutcome;
      /** Reason of a failure, in words; empty when nothing went wrong. */
      readonly reason: string;
    };

/**
 * `moved`: only the target runs the service. `stayed`, `refused`, `interrupted`: only the owner does, because the
 * migration failed, the target could not take it, or it was broken off and neither node is to blame. `gone`: neither
 * runs it. `unclear`: that could not be found out, or a copy left behind could not be stopped. `twice`: both run it.
 */
export type MigrationOutcome = 'moved' | 'stayed' | 'refused' | 'interrupted' | 'gone' | 'unclear' | 'twice';

/** Facts about a service that are not the outcome of an order. */
export type FactEvent =
  /** A monitor of the running service failed. */
  | { readonly type: 'resource-failed'; readonly node: number; readonly reason: string }
  /** The service runs there except for these parts, which its node recovers or leaves stopped on its own. */
  | { readonly type: 'parts'; readonly node: number; readonly partial: readonly ServicePart[] }
  /** Proof that the node runs nothing any more: fenced, left, confirmed down, or rebooted and admitted. */
  | { readonly type: 'owner-fenced'; readonly node: number; readonly why: string }
  /** The service runs there, moved without Picket: found before a start, which is dropped, or after a failed stop. */
  | { readonly type: 'found-elsewhere'; readonly node: number }
  /** Report of a member that accepted a view. The owner's report must be applied before all others. */
  | {
      readonly type: 'reported';
      readonly node: number;
      readonly state: LocalState;
      /** Why the service may run there, if known. */
      readonly reason?: string;
    }
  /** The reports show the service running on all of these nodes. */
  | { readonly type: 'conflict'; readonly nodes: readonly number[] }
  /** The guest ran on both nodes, and the copy on `node` was paused. */
  | { readonly type: 'copy-paused'; readonly node: number; readonly kept: number }
  /** A node joined or died, or the configuration changed: what was tried in vain deserves another try. */
  | { readonly type: 'changed'; readonly why: string };

export type PlacementEvent =
  /** The coordinator chose a node (placement.ts) and has proof that no other node runs the service (S3). */
  | {
      readonly type: 'start';
      readonly node: number;
      readonly why: string;
      /** What decided, for the record. */
      readonly choice?: Pick<Choice, 'rule' | 'others'>;
    }
  /** A dependency goes or went down: the service stops first, and starts again where its dependency is up again. */
  | { readonly type: 'withdraw'; readonly why: string };

export type OperatorEvent = OperatorWish & {
  /** Name of the operator, for the record; empty when not known, absent where nobody asked. */
  readonly who?: string;
};

/** `target` 0: no node in particular. Failback and draining a node use `relocate` too, and say so in `why`. */
type OperatorWish =
  | { readonly type: 'enable'; readonly target: number }
  | { readonly type: 'disable' }
  | { readonly type: 'stop' }
  | { readonly type: 'restart' }
  | { readonly type: 'relocate'; readonly target: number; readonly why?: string }
  /** Live migration; Picket's own says so in `why`. The coordinator must know that the target can take the service. */
  | { readonly type: 'migrate'; readonly target: number; readonly why?: string }
  /** Resources that are down on their own are to be started. The order is given outside the machine (repair.ts). */
  | { readonly type: 'convalesce' }
  | { readonly type: 'freeze' }
  | { readonly type: 'thaw' };

/** Order to a member, carried out once every member of the view has stored the entry that goes with it. */
export interface Order {
  /** `migrate` ends with what `judge` does: find out whether `node` or `to` runs it. `stop` with `to`: stop both. */
  readonly type: 'start' | 'stop' | 'probe' | 'migrate' | 'judge';
  readonly node: number;
  readonly to?: number;
}

export interface StepContext {
  /** Wall-clock ms. */
  readonly now: Millis;
  readonly service: ServiceConfig;
  /** Names of nodes for `why`; `node 2` without it. */
  readonly nodeName?: (id: number) => string;
  /** Whether the cluster is in maintenance: see unmanaged.ts. */
  readonly maintenance?: boolean;
}

/** Result codes of a refused command, as in clusvcadm. */
export type RefusalCode = 'FROZEN' | 'INVAL' | 'RUN' | 'FAIL' | 'ABORT' | 'AGAIN';

export interface Refusal {
  readonly code: RefusalCode;
  /** Why the command is refused, and what to do, in one line for the operator. */
  readonly message: string;
  /** Commands that `message` proposes, as data. */
  readonly steps?: readonly Step[];
}

export interface StepResult {
  /** Entry after the event; must be stored unless it is the very object passed in. */
  readonly entry: ServiceEntry;
  readonly orders: readonly Order[];
  /** False when the event has no meaning in this state; then only an entry that contradicted itself changes. */
  readonly accepted: boolean;
  /** Set when an operator's command was not accepted. */
  readonly refusal: Refusal | undefined;
}
