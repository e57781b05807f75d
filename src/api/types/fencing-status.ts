/** What the status document tells of fencing: whether each node can be fenced, past fences, and the last failover. */
import type { Millis } from '#src/host/ports.ts';

export interface NodeFencing {
  /** `yes`: at their last checks all other members reached what one of its methods needs. `partly`: only some did. */
  readonly armed: 'yes' | 'partly' | 'no' | 'unknown';
  /** Obstacles, and the nodes that see them. May be set beside `yes`, when another method works. */
  readonly why: string;
  /** The last proof that fencing this node works; null when none is known. */
  readonly proven: FencingProof | null;
}

export interface FencingProof {
  /** Wall-clock ms. */
  readonly at: Millis;
  /** `test`: `picket fence --test`, from all members. `fence`: the node was fenced. */
  readonly by: 'test' | 'fence';
  /** Duration: of a test, the slowest path; of a fence, the time spent in fence agents; null when that is not known. */
  readonly ms: Millis | null;
}

/** The device that resets a node which does not feed it. */
export interface WatchdogStatus {
  /** The device resets the node unless it is fed. */
  readonly armed: boolean;
  /** Timeout, ms; null while the watchdog is not armed. */
  readonly timeout: Millis | null;
  /** Time of the last feeding, wall-clock ms; null for other nodes than the one that answers. */
  readonly fed: Millis | null;
  /** Why the watchdog is not armed, or not fed; empty when all is well. */
  readonly why: string;
}

export interface FenceStatus {
  readonly id: string;
  readonly node: string;
  readonly state: 'waiting' | 'running' | 'fenced' | 'retrying' | 'called-off';
  readonly by: string;
  readonly method: string;
  /** The last device that was told to switch; empty before that, or when an older version did it. */
  readonly device?: string;
  /** Reason of the fence: why the node counted as lost. */
  readonly why?: string;
  /** An operator asked for it with `picket fence`. */
  readonly asked?: boolean;
  /** Time spent in fence agents, in the attempt that succeeded; null without one, or when none was needed. */
  readonly agentMs?: Millis | null;
  readonly began: Millis;
  readonly ended: Millis | null;
  readonly attempts: number;
  /** Error of the last attempt, without secrets. */
  readonly lastError: string;
  /** Proof that the node is off: "status read off twice", "confirmed down by root" ... */
  readonly evidence: string;
  /** Wall-clock ms of the next try; null when none is planned. */
  readonly retryAt?: Millis | null;
}

/**
 * A loss of a node and what it took until its services ran again. The lengths follow each other without a gap, in this
 * order; each is null while it is not known.
 */
export interface FailoverStatus {
  /** As in the events and in `fences`. */
  readonly id: string;
  /** The node that was lost. */
  readonly node: string;
  /** Its last heartbeat, wall-clock ms; the time of the loss where `notice` is null. */
  readonly at: Millis;
  /** An operator asked for the fence. */
  readonly asked: boolean;
  /** Its host still answered ping after that. */
  readonly hostAnswered?: boolean;
  /** Its host was asked by ping after that, and did not answer. */
  readonly hostSilent?: boolean;
  /** Nor did its fence device, for a time. */
  readonly mute?: boolean;
  /** Its power was off before any fence device was told to switch. */
  readonly foundOff?: boolean;
  /** An operator confirmed that it was off: no fence device proved it. */
  readonly confirmed?: boolean;
  /** It had booted by itself before any fence was proven, and was back then, wall-clock ms. */
  readonly back?: Millis;
  /** Why it was lost, where that was not its silence alone. */
  readonly why?: string;
  /** It was heard all the time, and did not hear the others: links that pass one way only. */
  readonly deaf?: boolean;
  /** From the last heartbeat to the loss. */
  readonly notice: Millis | null;
  /** From the loss to the first order to a fence device; 0 where several attempts or no device were needed. */
  readonly delay: Millis | null;
  /** From then to the proof that the node is off. */
  readonly fence: Millis | null;
  /** From the proof until the last service had started. */
  readonly start: Millis | null;
  /** Services that were taken over, and the nodes on which they started. */
  readonly services: readonly { readonly service: string; readonly node: string }[];
}
