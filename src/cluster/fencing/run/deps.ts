/** What the fence controller needs from the rest of the coordinator. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Evidence } from '#src/fencing/evidence.ts';
import type {
  FenceJob,
  FenceProgress,
  FenceRequest,
  RequestedFenceAction,
} from '#src/fencing/fence-types.ts';
import type { Epoch, NodeId } from '#src/membership/types.ts';
import type { AskToFence } from '../fencing-by-others.ts';
import type { RestoringDeps } from '../power-restore.ts';

export type Delay = Pick<FenceRequest, 'delay' | 'shortcut'> & { readonly why: string };

/** The turns of a two-node race. A fence is requested if an operator or DRBD asked for it. */
export interface Turns {
  /** See FenceRequest.untilTurn. */
  untilPowerOff(isRequested: boolean): Millis;
  /** Resolves with whether a requested fence needs no turn, which takes a few keepalives at most. */
  isUncontested(cancel: AbortSignal): Promise<boolean>;
  /** Resolves with true at the deadtime if the peer was declared dead earlier and this node must still wait. */
  waitsAtDeadtime(cancel: AbortSignal): Promise<boolean>;
  /** See WatchdogController. */
  feedBeforeFence(): Promise<void>;
}

export interface FenceControllerDeps
  extends Pick<NodeContext, 'clock' | 'config' | 'emit'>,
    Pick<RestoringDeps, 'ledger' | 'agentsGone' | 'powerOn' | 'submit'> {
  readonly self: NodeId;
  readonly epoch: Epoch;
  readonly forbidden: string | undefined;
  readonly startFence: (request: FenceRequest, observer: (progress: FenceProgress) => void) => FenceJob;
  /** Why the node is not fenced yet. See FenceFacts.spared. */
  readonly whySpared?: (node: NodeId) => string | undefined;
  /** Resolves when `delay` can be called, which takes a few seconds at most. */
  readonly ready?: () => Promise<void>;
  readonly delay: (node: NodeId) => Delay;
  /** See PowerUp.bootTimeLeft. */
  readonly bootTimeLeft?: (node: NodeId) => Millis;
  /** Whether the node's keeper responds, or its heartbeats report that it cannot join and has no working service. It is then not booting. */
  readonly cannotJoin?: (node: NodeId) => boolean;
  /** The check before the first power-off command. See FenceRequest. */
  readonly permit: (node: NodeId) => FenceRequest['permit'];
  readonly turns?: Turns;
  /** Whether the lost node could rejoin if it were not fenced. */
  readonly returned: (node: NodeId) => boolean;
  /** The other members of the view, which are asked to fence if this node fails to. */
  readonly helpers: readonly NodeId[];
  readonly askToFence: AskToFence;
  readonly asked: (node: NodeId) => RequestedFenceAction | undefined;
  /** The time since the node's last heartbeat. */
  readonly silentFor: (node: NodeId) => Millis;
  /** The evidence on which the node was declared dead before the deadtime, if it was. */
  readonly evidence?: (node: NodeId) => Evidence | undefined;
  readonly answersPing: (node: NodeId) => Promise<string | undefined>;
  /** Whether the host failed to respond to a recent ping. */
  readonly isHostSilent?: (node: NodeId) => boolean;
  /** Called synchronously when the proof is recorded, so that the resulting changes are stored in the same batch. */
  readonly fenced: (node: NodeId, why: string) => void;
  /** How long a fenced node stays off so that the takeover can proceed. The default is 0. */
  readonly powerOnAfter?: () => Millis;
  readonly changed: () => void;
}
