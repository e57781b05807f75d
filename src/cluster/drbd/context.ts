/** What the parts in this directory need from the rest of the node. wiring/drbd.ts supplies it. */
import type { DrbdModel, Files, Millis } from '#src/base/ports.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import type { NodeCommands } from '#src/cluster/commands/node-commands.ts';
import type { Waiver } from '#src/cluster/commands/waiver.ts';
import type { FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import type { PowerUp } from '#src/cluster/fencing/power-up.ts';
import type { NodeConfig, ServiceConfig } from '#src/config/model.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { WitnessClient } from '#src/membership/witness-client.ts';
import type { KnownPrerequisite, LocalServices } from '#src/resources/node/local-types.ts';

export interface DrbdContext
  extends Omit<NodeContext, 'self' | 'nextChange'>,
    Pick<NodeDeps, 'self' | 'runDirectory'>,
    Pick<ClusterRpc, 'ask' | 'forward'>,
    Pick<WitnessClient, 'formerHolders'> {
  readonly drbd: DrbdModel;
  readonly files: Files;
  readonly inSyncPath: NodeDeps['inSyncPath'];
  readonly survivalPath: NodeDeps['survivalPath'];
  /** The DRBD resources of cluster.xml. */
  readonly known: () => readonly KnownPrerequisite[];
  readonly isConfigured: (resource: string) => boolean;
  readonly isGuest: (service: ServiceConfig) => boolean;
  readonly local: Pick<LocalServices, 'breakOff' | 'control' | 'stop'>;
  readonly operators: () => NodeCommands;
  readonly waiver: () => Waiver;
  readonly power: () => PowerUp;
  readonly quorum: () => QuorumVerdict;
  readonly fencedAt: FenceTimes['of'];
  /** See QuorumController. */
  readonly hasTimedOut: (node: NodeId) => boolean;
  /** See WatchdogController. */
  readonly overdueAt: () => Millis | undefined;
  /** Returns proof that the node is powered off; undefined if it is on or its state is unknown. */
  readonly powerOff: (node: NodeConfig) => Promise<string | undefined>;
  /** Whether a fence device reports that the node is on. */
  readonly readsOn: (node: NodeConfig) => Promise<boolean>;
  /** Unlike `readsOn`, this also accepts a reply to ping. */
  readonly hasPower: (node: NodeConfig) => Promise<boolean>;
  /** Call this when the node may be failing, so that its fence devices are checked in advance. */
  readonly suspect: (node: NodeId) => void;
  /** Tests the fence devices, so that the ledger shows which node could fence the other. */
  readonly checkDevices: () => void;
  /** Resolves with the evidence that this node is cut off. It is more recent than the ledger, whose updates a failed link delays. */
  readonly cutOff: () => Promise<string | undefined>;
  readonly stallsChanged: () => void;
  /** Resolves at the next ledger change, or after `longest` ms. */
  readonly nextChange: (longest: Millis) => Promise<void>;
  /** Aborted when the daemon stops. */
  readonly cancel: AbortSignal;
}
