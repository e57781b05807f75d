/**
 * Decides what a node without a view may do: form one with everybody, go on alone as the last survivor, or wait. Pure.
 *
 * Nothing is started before each missing node is here, fenced in this start-up, or confirmed down. What is stored only
 * decides whether this node may fence on its own: if it could go on from an old record alone, two nodes that lost each
 * other would both go on after a power cut. A daemon that was away for a moment within one boot has no old record: it
 * may fence as the one before it.
 */
import type { Millis } from '#src/host/ports.ts';
import { nodeRecord } from './ledger.ts';
import type { Ledger, Member, NodeId } from './types.ts';

export interface StartUpInput {
  readonly self: NodeId;
  readonly configured: readonly NodeId[];
  /** Nodes that are up and have no view either; without self. */
  readonly joining: readonly NodeId[];
  /** Nodes that are heard, but can't take part yet: still looking at what runs there, or without a session. */
  readonly arriving: readonly NodeId[];
  /** Arriving nodes in a state that only a later version knows. */
  readonly foreign?: readonly NodeId[];
  /** Nodes from whose addresses datagrams come that this one can't read: they are alive, with another key. */
  readonly unread?: readonly NodeId[];
  readonly confirmedDown: readonly NodeId[];
  /** ms since this daemon began to listen. */
  readonly waited: Millis;
  readonly initdead: Millis;
  readonly ledger: Ledger;
  /** Stored members of the proposals promised since the last view that was active. */
  readonly known: readonly Member[];
  /** Votes of self and the joining suffice without the two-node rule. */
  readonly quorateByVotes: boolean;
  /** The view could fence: by votes, or by the two-node rule. Only then may it be formed without the missing. */
  readonly quorate?: boolean;
  readonly startupFencing: boolean;
  /** This daemon takes the place of another, which could have gone on without the missing a moment ago. */
  readonly resumes?: Resumed | undefined;
  /** This daemon takes the place of another, which had the witness's vote a moment ago. */
  readonly wasWitnessed?: boolean;
}

export interface Resumed {
  readonly deadtime: Millis;
  readonly restartHold: Millis;
  /** Nodes whose kernel answers that no daemon listens there: it may restart as well. */
  readonly refusing: readonly NodeId[];
}

export type StartUpDecision =
  | { readonly kind: 'form'; readonly why: string }
  /** `patience`: ms after the daemon began to listen when this wait is over. `alone`: this node goes on then. */
  | {
      readonly kind: 'wait-initdead';
      readonly missing: readonly NodeId[];
      readonly patience: Millis;
      readonly alone: boolean;
    }
  /** Only the missing nodes or an operator end this. */
  | { readonly kind: 'wait-for-all'; readonly missing: readonly NodeId[] };

export function decideStartUp(input: StartUpInput): StartUpDecision {
  const here = new Set([input.self, ...input.joining, ...input.confirmedDown]);
  const missing = input.configured.filter((id) => !here.has(id));
  if (missing.length === 0) return { kind: 'form', why: 'every node is here' };
  // A node that is heard gets twice the time: it must not be fenced for being slow to probe its services.
  const arriving = missing.some((id) => input.arriving.includes(id));
  const resumed = arriving || input.quorate === false ? undefined : input.resumes;
  // Nobody is about to come who was gone a moment ago, and the watchdog is not fed before the witness has been asked.
  const wasAlone = !arriving && input.wasWitnessed === true && missing.every((id) => wasGone(input, id));
  const initdead = wasAlone ? 0 : (arriving ? 2 : 1) * input.initdead;
  const patience = resumed ? patienceOf(resumed, missing) : initdead;
  const then = withoutMissing(input, missing, resumed !== undefined);
  return input.waited < patience
    ? { kind: 'wait-initdead', missing, patience, alone: then.kind === 'form' }
    : then;
}

function withoutMissing(
  input: StartUpInput,
  missing: readonly NodeId[],
  resumes: boolean,
): Extract<StartUpDecision, { readonly kind: 'form' | 'wait-for-all' }> {
  // That node is alive, and a view without it would have it fenced.
  if (missing.some((id) => input.foreign?.includes(id))) return { kind: 'wait-for-all', missing };
  if (resumes)
    return { kind: 'form', why: 'the daemon before this one could have gone on without the missing' };
  if (input.quorate !== false && missing.every((id) => isLastSurvivorOver(input, id))) {
    return { kind: 'form', why: 'this node fenced the missing ones and went on alone before it stopped' };
  }
  if (input.quorateByVotes && input.startupFencing) {
    return { kind: 'form', why: 'quorate by votes after initdead' };
  }
  return { kind: 'wait-for-all', missing };
}

function patienceOf({ deadtime, restartHold, refusing }: Resumed, missing: readonly NodeId[]): Millis {
  return missing.some((id) => refusing.includes(id)) ? Math.max(deadtime, restartHold) : deadtime;
}

function wasGone({ ledger, known }: StartUpInput, missing: NodeId): boolean {
  const { standing } = nodeRecord(ledger, missing);
  return (standing === 'left' || standing === 'fenced') && !known.some(({ id }) => id === missing);
}

/** Whether the missing node is stored as fenced, nothing was promised with it since, and it has not come back. */
function isLastSurvivorOver(input: StartUpInput, missing: NodeId): boolean {
  const promised = input.known.some((member) => member.id === missing);
  const isBack = input.unread?.includes(missing) === true;
  return nodeRecord(input.ledger, missing).standing === 'fenced' && !promised && !isBack;
}
