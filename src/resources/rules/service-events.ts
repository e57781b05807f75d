/** The events of a service and the resulting commands: the interface between the coordinator and service-machine.ts. */
import type { Millis } from '#src/base/ports.ts';
import type { Step } from '#src/conditions/step.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type {
  Attribution,
  Choice,
  Evacuation,
  ForcedOff,
  Home,
  LocalState,
  ServiceEntry,
  ServicePart,
} from '#src/resources/service-entry.ts';

export type ServiceEvent = OutcomeEvent | FactEvent | PlacementEvent | OperatorEvent;

/** The outcome of a command. The sender must ensure that it belongs to the current command, not an earlier view. */
export type OutcomeEvent =
  | { readonly type: 'started'; readonly node: number }
  | {
      readonly type: 'start-failed';
      readonly node: number;
      readonly reason: string;
      readonly diskInUse?: true;
    }
  | { readonly type: 'stopped'; readonly node: number }
  /** A graceful stop has left a guest running. `dependent` is set if that guest belongs to a service that needs this one. */
  | {
      readonly type: 'stop-canceled';
      readonly node: number;
      readonly reason: string;
      readonly dependent?: string;
    }
  /** `outside`: the service may be running on a host outside the cluster, even if the node is fenced. */
  | {
      readonly type: 'stop-failed';
      readonly node: number;
      readonly reason: string;
      readonly outside?: boolean;
    }
  /** The response to `probe`, taken after the operations in progress had finished. */
  | { readonly type: 'probed'; readonly node: number; readonly state: LocalState; readonly reason: string }
  /** Both nodes were probed until it was clear which one runs the service. `node` is the owner. */
  | {
      readonly type: 'migrated';
      readonly node: number;
      readonly to: number;
      readonly outcome: MigrationOutcome;
      /** The reason for a failure; otherwise empty. */
      readonly reason: string;
      /** How long the guest was paused, in ms, if that was measured. */
      readonly pause?: number;
    };

/**
 * `moved`: only the target runs the service. `stayed`, `refused` and `interrupted`: only the owner runs it, because the
 * migration failed, the target refused it, or it was aborted through no fault of either node. `gone`: neither node runs
 * it. `unclear`: the location is unknown, or a leftover copy could not be stopped. `twice`: both nodes run it.
 */
export type MigrationOutcome = 'moved' | 'stayed' | 'refused' | 'interrupted' | 'gone' | 'unclear' | 'twice';

/** Facts about a service that are not the outcome of a command. */
export type FactEvent =
  /** A monitor of the running service failed. */
  | {
      readonly type: 'resource-failed';
      readonly node: number;
      readonly reason: string;
      /** The service's guest has powered itself off, and has `on_shutdown="stay"`. */
      readonly poweredOff?: true;
      readonly diskInUse?: true;
    }
  /** The service runs on the node except for these parts, which the node recovers or leaves stopped. */
  | { readonly type: 'parts'; readonly node: number; readonly partial: readonly ServicePart[] }
  /** A stop has destroyed a guest. This is no proof that the whole service has stopped. */
  | { readonly type: 'forced-off'; readonly forcedOff: ForcedOff }
  /** Proof that the node no longer runs anything: it was fenced, left, was confirmed down, or rebooted and rejoined. */
  | { readonly type: 'owner-fenced'; readonly node: number; readonly why: string }
  /** The node has joined with a new boot ID, so a stop that failed there is worth another try. */
  | { readonly type: 'owner-booted'; readonly node: number }
  /** The service was moved to this node outside Picket. It was found before a start or after a failed stop. */
  | { readonly type: 'found-elsewhere'; readonly node: number }
  /** The report of a member that accepted a view. The owner's report must be applied before all others. */
  | {
      readonly type: 'reported';
      readonly node: number;
      readonly state: LocalState;
      /** Why the service may be running there, if known. */
      readonly reason?: string;
    }
  /** The reports show the service running on all of these nodes. */
  | { readonly type: 'conflict'; readonly nodes: readonly number[] }
  /** The guest ran on both nodes, and the copy on `node` was paused. */
  | { readonly type: 'copy-paused'; readonly node: number; readonly kept: number }
  /** A node joined or failed, or the configuration changed, so failed placements are worth retrying. */
  | { readonly type: 'changed'; readonly why: string };

export type PlacementEvent =
  /** The coordinator chose a node (placement.ts) and has proof that no other node runs the service (S3). */
  | {
      readonly type: 'start';
      readonly node: number;
      readonly why: string;
      /** The deciding rule, for the record. */
      readonly choice?: Pick<Choice, 'rule' | 'others'>;
    }
  /** An operator's command ends the retry delay after failures on `target`, or on all nodes if it is 0. */
  | { readonly type: 'retry'; readonly target: number }
  /** An operator cancels the migration that is in progress or pending. */
  | { readonly type: 'cancel-move'; readonly request: Attribution }
  /** The move off a node in standby begins, fails or ends. */
  | { readonly type: 'evacuation'; readonly evacuation: Evacuation | undefined }
  /** Sets or clears the node that the service returns to after a standby. */
  | { readonly type: 'home'; readonly home: Home | undefined }
  /** The cluster is shutting down. The service stops even if it is frozen, and later starts on the same node. */
  | { readonly type: 'shut-down'; readonly why: string }
  /** A dependency is stopping or down. The service stops first, and later starts on the dependency's node. */
  | { readonly type: 'withdraw'; readonly why: string; readonly graceful?: boolean }
  /** The stop in progress can no longer be canceled for a guest that does not shut down. */
  | { readonly type: 'force' };

export type OperatorEvent = OperatorRequest & {
  /** The operator's name. It is empty if unknown, and absent for an automatic action. */
  readonly who?: string;
  /** The command can wait, so it is canceled instead of destroying a guest that does not shut down. */
  readonly graceful?: boolean;
};

/** A `target` of 0 means any node. Failback and draining also use `relocate`, with a reason in `why`. */
type OperatorRequest =
  | { readonly type: 'enable'; readonly target: number }
  | { readonly type: 'disable' }
  | { readonly type: 'stop' }
  | { readonly type: 'restart' }
  | { readonly type: 'relocate'; readonly target: number; readonly why?: string; readonly isOutage?: true }
  /** A live migration; an automatic one sets `why`. The coordinator must have verified that the target is eligible. */
  | { readonly type: 'migrate'; readonly target: number; readonly why?: string; readonly liveOnly?: true }
  /** Starts the independent resources that are down. The command is sent outside the machine. */
  | { readonly type: 'convalesce' }
  | { readonly type: 'freeze' }
  | { readonly type: 'thaw' };

/** A command to a member. It is executed once every member of the view has stored the corresponding entry. */
export interface Order {
  /**
   * `judge` determines whether `node` or `to` runs the service, and is also the last step of a `migrate`. If `to` is
   * set, `stop` applies to both nodes.
   */
  readonly type: 'start' | 'stop' | 'probe' | 'migrate' | 'judge';
  readonly node: number;
  readonly to?: number;
}

export interface StepContext {
  /** Wall-clock ms. */
  readonly now: Millis;
  readonly service: ServiceConfig;
  /** Provides node names for `why`. The default form is `node 2`. */
  readonly nodeName?: (id: number) => string;
  /** Whether the cluster is in maintenance. See unmanaged.ts. */
  readonly maintenance?: boolean;
}

/** Result codes of a refused command, as in clusvcadm. */
export type RefusalCode = 'FROZEN' | 'INVAL' | 'RUN' | 'FAIL' | 'ABORT' | 'AGAIN';

export interface Refusal {
  readonly code: RefusalCode;
  /** One line with the reason and the remedy. */
  readonly message: string;
  /** Commands that `message` proposes, as data. */
  readonly steps?: readonly Step[];
}

export interface StepResult {
  /** The entry after the event. It must be stored unless it is the same object that was passed in. */
  readonly entry: ServiceEntry;
  readonly orders: readonly Order[];
  /** False if the event does not apply in this state. In that case, only an inconsistent entry changes. */
  readonly accepted: boolean;
  /** Set when an operator's command was not accepted. */
  readonly refusal: Refusal | undefined;
}
