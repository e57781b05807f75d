/**
 * Decides whether a node without a view forms one with all nodes, continues alone as the last survivor, or waits.
 *
 * After a boot, no service starts until each missing node has joined, been fenced during this startup, or been confirmed
 * down. Stored state only decides whether this node may fence on its own. If an old record were enough to continue, two
 * disconnected nodes would both continue after a power outage. The state of a daemon that restarted quickly within one
 * boot is not stale, so it keeps the proofs that its predecessor relied on. In a two-node cluster, it may also fence just
 * as its predecessor could.
 */
import type { Millis } from '#src/base/ports.ts';
import { nodeRecord } from './ledger.ts';
import { isProvenDown } from './lost.ts';
import { MISSED_KEEPALIVES } from './peer-machine.ts';
import type { Ledger, Member, NodeId } from './types.ts';

export interface StartUpInput {
  readonly self: NodeId;
  readonly configured: readonly NodeId[];
  /** Other nodes that are up and also have no view. */
  readonly joining: readonly NodeId[];
  /** Live nodes that cannot participate yet because they are probing their services or have no session. */
  readonly arriving: readonly NodeId[];
  /** The nodes in `arriving` that report a state that only a newer Picket version knows. */
  readonly foreign?: readonly NodeId[];
  /** The nodes in `arriving` that cannot join because their disks refuse writes. See Heartbeat.unwritable. */
  readonly unwritable?: readonly NodeId[];
  /** The peers that cannot join before a reboot. See Heartbeat.contained. */
  readonly contained?: readonly NodeId[];
  /** Nodes whose addresses send unreadable datagrams. They are alive but use a different key. */
  readonly unread?: readonly NodeId[];
  readonly confirmedDown: readonly NodeId[];
  /** Whether an operator has requested that this node fence the missing node. */
  readonly isToBeFenced?: (node: NodeId) => boolean;
  /** Milliseconds since this daemon started listening. */
  readonly waited: Millis;
  /** When the wait for a node that has announced a daemon restart ends, on the same scale as `waited`. */
  readonly heldUntil?: (node: NodeId) => Millis;
  readonly initdead: Millis;
  readonly ledger: Ledger;
  /** Stored members of the proposals promised since the last view that was active. */
  readonly known: readonly Member[];
  /** Whether this node and the joining nodes have quorum without the two-node rule. */
  readonly quorateByVotes: boolean;
  /** Whether the view could fence, by votes or the two-node rule. Only then may it form without the missing nodes. */
  readonly quorate?: boolean;
  readonly startupFencing: boolean;
  /** Whether the present nodes would have quorum with the witness's vote. */
  readonly quorateWithWitness?: boolean;
  /** Set if this daemon replaces one that was in a view with quorum a moment ago. */
  readonly resumes?: Resumed | undefined;
}

export interface Resumed {
  /** Whether the two-node rule applies, under which that daemon could have fenced its peer on its own. */
  readonly isTwoNode: boolean;
  readonly keepalive: Millis;
  readonly deadtime: Millis;
  readonly restartHold: Millis;
  /** Nodes whose kernel reports a closed port. Their daemons may be restarting too. */
  readonly refusing: readonly NodeId[];
}

export type StartUpDecision =
  /** With `keepsProofs`, the view continues the previous daemon's view, and the missing nodes are not fenced. */
  | { readonly kind: 'form'; readonly why: string; readonly keepsProofs?: true }
  /** The wait ends `timeout` ms after the daemon started listening. If `alone` is set, this node then continues. */
  | {
      readonly kind: 'wait-initdead';
      readonly missing: readonly NodeId[];
      readonly timeout: Millis;
      readonly alone: boolean;
      /** This node then requests the witness's vote, and continues if it is granted. */
      readonly needsVote?: true;
    }
  /** This wait ends only when the missing nodes join, the witness grants its vote, or an operator intervenes. */
  | { readonly kind: 'wait-for-all'; readonly missing: readonly NodeId[]; readonly keepsProofs?: true };

export function decideStartUp(input: StartUpInput): StartUpDecision {
  const here = new Set([input.self, ...input.joining, ...input.confirmedDown]);
  const missing = input.configured.filter((id) => !here.has(id));
  if (missing.length === 0) return { kind: 'form', why: 'all nodes are present' };
  if (input.quorate !== false && missing.every((id) => input.contained?.includes(id)))
    return { kind: 'form', why: 'the missing nodes are waiting to be fenced again' };
  if (input.quorate !== false && missing.every((id) => input.isToBeFenced?.(id)))
    return { kind: 'form', why: 'an operator requested that the missing nodes be fenced' };
  // A live node gets twice the time, because it must not be fenced for being slow to probe its services.
  const arriving = missing.some((id) => input.arriving.includes(id));
  const canJoin = (id: NodeId): boolean => input.arriving.includes(id) && !staysOut(input, id);
  const resumed = missing.some(canJoin) ? undefined : input.resumes;
  const wasOut = (id: NodeId): boolean => wasGone(input, id) || staysOut(input, id);
  // Only a start-up view records confirmations.
  if (resumed && input.confirmedDown.length === 0 && missing.every(wasOut))
    return resumeWithProofs(input, missing, resumed);
  const mayFence = resumed?.isTwoNode === true && input.quorate !== false;
  const usual = mayFence ? resumeTimeout(resumed, missing) : (arriving ? 2 : 1) * input.initdead;
  const then = withoutMissing(input, missing, mayFence);
  // The first view would fence a node that is restarting its daemon, because it cannot record that node as held.
  const holds = then.kind === 'form' ? missing.map((id) => input.heldUntil?.(id) ?? 0) : [];
  const timeout = Math.max(usual, ...holds);
  if (input.waited >= timeout) return then;
  const alone = then.kind === 'form';
  const needsVote = !alone && input.startupFencing && input.quorateWithWitness === true;
  return { kind: 'wait-initdead', missing, timeout, alone, ...(needsVote && { needsVote }) };
}

/**
 * Continues the view of a previous daemon, which had proof that the missing nodes had left or were fenced. For a node
 * that cannot write, see `staysOut`.
 *
 * They cannot have started anything since. A view with this node requires a promise, which would be in `known`. A view
 * without this node, in any version and even with an empty ledger, requires that this host is fenced or confirmed down,
 * but the host is still in the same boot. A missing node cannot resume either, because its last view included this node.
 * The previous daemon would have relied on the same facts during a partition. A fence by timeout needs no reboot, so the
 * merge checks for that as it does in every view.
 *
 * The short wait detects a node that is alive despite the proof. It must stay well below a deadtime, and the witness's
 * vote is requested immediately, because a strict watchdog is not fed without a view.
 */
function resumeWithProofs(
  { waited, quorate }: StartUpInput,
  missing: readonly NodeId[],
  { keepalive }: Resumed,
): StartUpDecision {
  if (quorate === false) return { kind: 'wait-for-all', missing, keepsProofs: true };
  const timeout = MISSED_KEEPALIVES * keepalive;
  if (waited < timeout) return { kind: 'wait-initdead', missing, timeout, alone: true };
  return { kind: 'form', why: 'the previous daemon ran without the missing nodes', keepsProofs: true };
}

function withoutMissing(
  input: StartUpInput,
  missing: readonly NodeId[],
  resumes: boolean,
): Extract<StartUpDecision, { readonly kind: 'form' | 'wait-for-all' }> {
  // A node that reports an unknown state is alive, and a view without it would fence it.
  if (missing.some((id) => input.foreign?.includes(id))) return { kind: 'wait-for-all', missing };
  if (resumes)
    return { kind: 'form', why: 'the previous daemon could have continued without the missing nodes' };
  if (input.quorate !== false && missing.every((id) => isLastSurvivorOver(input, id))) {
    return { kind: 'form', why: 'this node fenced the missing nodes and ran alone before it stopped' };
  }
  if (input.quorateByVotes && input.startupFencing) {
    return { kind: 'form', why: 'quorate by votes after initdead' };
  }
  return { kind: 'wait-for-all', missing };
}

function resumeTimeout({ deadtime, restartHold, refusing }: Resumed, missing: readonly NodeId[]): Millis {
  return missing.some((id) => refusing.includes(id)) ? Math.max(deadtime, restartHold) : deadtime;
}

/**
 * Whether the previous daemon would have continued without this live node. That needs no proof, because the view records
 * the node as held or lost, and no service starts while it is either.
 */
function staysOut({ ledger, unwritable = [] }: StartUpInput, missing: NodeId): boolean {
  return (
    unwritable.includes(missing) && ['member', 'held', 'lost'].includes(nodeRecord(ledger, missing).standing)
  );
}

/** Whether the node left or was fenced, and no later incarnation of it has been in a proposal since. */
function wasGone({ ledger, known }: StartUpInput, missing: NodeId): boolean {
  const record = nodeRecord(ledger, missing);
  const isDown = record.standing === 'left' || record.standing === 'fenced';
  return isDown && known.every((member) => member.id !== missing || isProvenDown(record, member));
}

/** Whether the missing node is recorded as fenced, is in no proposal promised since, and has not returned. */
function isLastSurvivorOver(input: StartUpInput, missing: NodeId): boolean {
  const promised = input.known.some((member) => member.id === missing);
  const isBack = input.unread?.includes(missing) === true;
  return nodeRecord(input.ledger, missing).standing === 'fenced' && !promised && !isBack;
}
