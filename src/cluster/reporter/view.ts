/** The read-only view of the core that the reporting parts get. It is plain data, because it is copied to their process. */
import type { WatchdogStatus } from '#src/api/types/fencing-status.ts';
import type { OperationStatus } from '#src/api/types/in-progress.ts';
import type { MigrationProgressStatus } from '#src/api/types/shared-status.ts';
import type { StatusDocument, WitnessStatus } from '#src/api/types/status.ts';
import type { Interfaces, Millis } from '#src/base/ports.ts';
import type { Observation } from '#src/cluster/fencing/signs-of-life.ts';
import type { DeviceFault } from '#src/cluster/ledger/device-records.ts';
import type { Left } from '#src/cluster/services/drain.ts';
import type { NextTry } from '#src/cluster/services/placer.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { SensorFault } from '#src/fencing/drivers/driver.ts';
import type { GuestState } from '#src/libvirt/model.ts';
import type { LinkTiming } from '#src/membership/link-timing.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import type { ProposalDecision } from '#src/membership/proposal-policy.ts';
import type { Ledger, Member, NodeId, View } from '#src/membership/types.ts';
import type { Degraded } from '#src/resources/node/local-types.ts';

/** These values are cheap to read, and accompany every message. Times are wall-clock ms. */
export interface CoreState {
  readonly self: Member;
  readonly version: string;
  readonly config: ClusterConfig;
  readonly configText: string;
  readonly configDigest: string;
  readonly configFile: string;
  readonly ledger: Ledger;
  /** The ledger without the changes that some members may not have stored. */
  readonly committed: Ledger;
  /** The ledger with which the daemon started. */
  readonly initial: Ledger;
  readonly view: View | undefined;
  readonly isCoordinator: boolean;
  readonly quorum: { readonly quorate: boolean; readonly reason: string };
  readonly mayAct: boolean;
  readonly peers: readonly PeerView[];
  /** Whether the node has probed its services, and is ready to join. */
  readonly isStarted: boolean;
  readonly startedAt: Millis;
  readonly viewEnded: Millis | undefined;
  readonly leaving: boolean;
  /** The members that are leaving or waiting to leave. */
  readonly leavers: readonly NodeId[];
  /** The nodes that are restarting their daemon. */
  readonly holds: readonly { readonly node: NodeId; readonly since: Millis; readonly until: Millis }[];
  readonly witness: WitnessStatus | undefined;
  readonly lacksWitness: boolean;
  /** Why this node cannot write its ledger. */
  readonly unstored: string | undefined;
  readonly isDiskFull: boolean;
  /** This node's checks of the fence devices. `checked` has the labels of each node's devices. */
  readonly devices: {
    readonly faults: readonly DeviceFault[];
    readonly checked: ReadonlyMap<string, readonly string[]>;
  };
  /** The confirmed faults of the nodes whose sensors this node reads. */
  readonly sensors: ReadonlyMap<NodeId, readonly SensorFault[]>;
  /** The guests in the local libvirt, including running ones that are not managed. */
  readonly guests: ReadonlyMap<string, GuestState>;
  /** See HostNetwork.current. */
  readonly interfaces: Interfaces | undefined;
  readonly operations: readonly OperationStatus[];
  readonly eventsAfter: number;
  /** The JSON texts that each part has left for its next run, by key. They are copied only when the reporter starts. */
  readonly memos: ReadonlyMap<string, ReadonlyMap<string, string>>;
  /** The warnings about reporting parts that have failed. */
  readonly faults: readonly Condition[];
}

/** The coordinator's reasons for not starting or stopping a service. */
export interface Delay {
  readonly unplaced?: string;
  readonly nextTry?: NextTry | undefined;
  readonly keptByStandby?: readonly string[];
  readonly stop: string | undefined;
}

/** What the parts of the core report about themselves. It is collected only for a call or a timer of a reporting part. */
export interface Observations {
  readonly leavers: readonly Condition[];
  readonly waits: readonly Condition[];
  readonly warnings: readonly Condition[];
  /** When each of this node's warnings first appeared, by its `identityOf`. */
  readonly warnedSince: ReadonlyMap<string, Millis>;
  readonly degraded: readonly Degraded[];
  readonly lockspaces: NonNullable<StatusDocument['lockspaces']>;
  readonly progress: ReadonlyMap<string, MigrationProgressStatus | undefined>;
  /** Undefined except on the coordinator. */
  readonly placement:
    | { readonly delays: ReadonlyMap<string, Delay>; readonly left: ReadonlyMap<NodeId, Left> }
    | undefined;
  readonly watchdog: WatchdogStatus | undefined;
  readonly offFor: ReadonlyMap<NodeId, Millis | undefined>;
  readonly power: Pick<Observation, 'booting' | 'powered' | 'silent' | 'deaf' | 'firewall'>;
  readonly isContained: boolean;
  readonly unbound: ReadonlyMap<number, string>;
  /** The time since a firewall last rejected a heartbeat to each peer, by link. */
  readonly rejectedFor: ReadonlyMap<NodeId, readonly (Millis | undefined)[]>;
  readonly decision: ProposalDecision;
  readonly doubtSince: Millis | undefined;
  readonly timing: {
    readonly links: readonly LinkTiming[];
    readonly traffic: { readonly longestPause: Millis; readonly failed: number };
    readonly feedsBmc: boolean;
    /** Whether this node's `<watchdog>` is the timer of its BMC. */
    readonly bmcResets: boolean;
  };
}
