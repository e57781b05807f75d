/** What `picket doctor` gets from the daemons. Fields are only added: members may be of different versions. */
import type { ConfigProblem } from '#src/config/model.ts';
import type { DrbdProblem, DrbdResource, Millis } from '#src/host/ports.ts';
import type { HostFacts } from '#src/preflight/host-facts.ts';
import type { StatusDocument } from './status.ts';

export interface DoctorControl {
  /** Has every member look at itself, each within a deadline. Never rejects. */
  look(): Promise<DoctorResult>;
}

export interface DoctorResult {
  /** Every node of cluster.xml. */
  readonly nodes: readonly DoctorNode[];
  /** Number of guests in cluster.xml. */
  readonly guests: number;
}

export interface DoctorNode {
  readonly node: string;
  /** Why there is no look; empty when there is one. */
  readonly problem: string;
  readonly look: MemberLook | null;
  /** Clock of the node against that of the node that was asked; null for that one, and without an answer. */
  readonly clock: ClockDifference | null;
}

export interface ClockDifference {
  /** How far it is ahead, ms; negative when it is behind. */
  readonly ahead: Millis;
  /** How far that may be wrong, as the answer took its time on the way. */
  readonly unsure: Millis;
}

/** Answer of a member about itself. */
export interface MemberLook {
  /** When the question came and when the answer left, by the member's own clock (wall-clock ms). */
  readonly came: Millis;
  readonly left: Millis;
  /** When this daemon was started, wall-clock ms. */
  readonly started: Millis;
  readonly status: StatusDocument;
  readonly host: HostFacts;
  readonly key: KeyFacts;
  /** DRBD of the host; absent where there is none. */
  readonly drbd?: readonly DrbdResource[] | DrbdProblem;
  /** What the host lacks for the cluster.xml in force. */
  readonly problems: readonly ConfigProblem[];
  /** Services that are active on this member although it does not own them; absent if there are none. */
  readonly strays?: readonly StrayCopy[];
}

export interface StrayCopy {
  readonly service: string;
  /** The active resources, as `type:name`. */
  readonly resources: readonly string[];
}

export interface KeyFacts {
  readonly path: string;
  /** Why the file can't be used; empty when it can. */
  readonly problem: string;
  /** Nodes that a daemon started with this file would not understand. */
  readonly foreign: readonly string[];
}
