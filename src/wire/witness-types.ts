/** Messages between a node and the witness. Data only. */
import type { Millis } from '#src/base/ports.ts';
import type { Epoch, Incarnation, Member, NodeId } from './types.ts';

/** `sequence` increases with every request, so (node, incarnation, sequence) identifies a request. */
export interface WitnessRequest {
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly sequence: number;
  /** The random name that the witness chose at startup, as 32 hex digits, or empty if unknown. */
  readonly witness: string;
  readonly vote: VoteWish | undefined;
  /** The nodes outside the view that the sender still acknowledges, and that the witness may acknowledge too. */
  readonly vouched?: readonly NodeId[];
}

/** The view or proposed view for which the vote is requested. */
export interface VoteWish {
  readonly epoch: Epoch;
  readonly members: readonly NodeId[];
  /** The incarnations of the members, as far as they are known. */
  readonly incarnations?: readonly Member[];
  /** How long the view keeps the vote without contact from any of its members. */
  readonly lease: Millis;
}

export interface WitnessAnswer {
  /** The node, incarnation and sequence are copied from the request. */
  readonly node: NodeId;
  readonly incarnation: Incarnation;
  readonly sequence: number;
  readonly witness: string;
  readonly granted: boolean;
  /** Why the vote was not granted. */
  readonly why: string;
  /** View that has the vote now. */
  readonly holder: { readonly epoch: Epoch; readonly members: readonly NodeId[] } | undefined;
  /** Nothing is known about a node that is not listed. Older witnesses list none. */
  readonly former: readonly FormerHolder[];
  /** Older witnesses do not report this. */
  readonly history?: GrantHistory;
  /** Why the witness may be unable to store its next vote. Older witnesses do not report this. */
  readonly diskFault?: string | undefined;
  /** The node that answers a keeper. Absent from the witness. */
  readonly peer?: NodeId;
  /** The holder vouches for the node, so this answer renews its lease as a grant does. It gives no vote. */
  readonly vouched?: true;
}

/** When the witness last granted each node a request. A node that is not listed has had no grant for `uptime`. */
export interface GrantHistory {
  readonly uptime: Millis;
  readonly grants: readonly { readonly node: NodeId; readonly age: Millis }[];
}

/** A node that no longer holds the vote, and the last view with that node that was granted the vote. */
export interface FormerHolder {
  readonly node: NodeId;
  readonly epoch: Epoch;
  /** The last boots in which the node held the vote. Older witnesses report none. */
  readonly boots?: readonly GrantedBoot[];
}

export interface GrantedBoot {
  readonly boot: string;
  /** The number of the last view with this boot that was granted the vote. */
  readonly view: number;
}
