/** The controller's record of a call of DRBD's fence-peer handler: its state, waiting handlers, and status texts. */
import type { DrbdFencePeerCommand, DrbdFencePeerResult } from '#src/api/types/commands.ts';
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { confirmDown, picket } from '#src/conditions/picket.ts';
import { run } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { NodeId } from '#src/membership/types.ts';
import { type DrbdCallEvent, type DrbdCallState, nextDrbdState } from './call-machine.ts';
import type { DrbdDecision } from './decision.ts';
import { type LastFence, lastFence } from './facts.ts';
import type { DrbdNote } from './notes.ts';

export interface PeerReply {
  /** `silent`: the request failed. See PeerCopy and OutdateResult for the others. */
  readonly state: 'outdated' | 'connected' | 'refused' | 'silent' | 'healthier';
  readonly why: string;
  /** Whether a stalled disk has caused this refusal or an earlier one. */
  readonly isStalled?: boolean | undefined;
}

export interface DrbdCall {
  readonly note: DrbdNote;
  /**
   * Whether the call was taken over from an earlier daemon, and no handler has contacted this daemon about it yet. A
   * handler that does so later joins this call.
   */
  inherited: boolean;
  /** Whether the daemon opened the call itself, because no handler did (missed-calls.ts). */
  isMissed: boolean;
  state: DrbdCallState;
  /** Since when the resource has been without that peer, wall-clock ms. */
  since: Millis;
  /** When DRBD last asked, and when it was answered, in monotonic ms. */
  askedAt: Millis;
  answeredAt: Millis;
  /**
   * The peer's most recent fence when DRBD made the call. If this node did not have the full ledger history then, the
   * value is taken in the next view that has it. Fences older than this one prove nothing about the call.
   */
  before: LastFence;
  /** Whether `before` was taken in a view with the full ledger history. */
  beforeIsKnown: boolean;
  proof: string | undefined;
  /** Since when the peer has continuously been a live member of this node's view, in monotonic ms. */
  liveSince: Millis | undefined;
  /** When the peer was last unable to take over this node's services, in monotonic ms. */
  irreplaceableAt?: Millis;
  /** Changes whenever a reply from the peer that is still in flight no longer applies. */
  loss: number;
  /** The peer's last reply about its copy, and since when it has been the same, in monotonic ms. */
  reply: (PeerReply & { readonly since: Millis }) | undefined;
  power: { readonly at: Millis; readonly off: string | undefined; readonly isOn: boolean } | undefined;
  readingPower: boolean;
  resumeTries: number;
  resumeProblem: string;
  decision: DrbdDecision | undefined;
  /** The last reported reason why I/O remains suspended. */
  lastFrozenReason: string;
  /** Whether the resource's I/O was suspended at the last check. */
  frozen: boolean;
  /** Whether the resource was Primary and writable at the last check, as when a slow handler follows a missed call. */
  isWritable: boolean;
  /** Waiting handlers. There is at most one per resource, unless DRBD's handler was killed. */
  readonly handlers: Set<(result: DrbdFencePeerResult) => void>;
  impatient: Cancel;
  /** Triggers a reevaluation. Must be called when anything about the call changes. */
  poke: () => void;
}

/**
 * Records the peer's last fence before the call. This is repeated until the result is reliable, because a node may not
 * know all fences while it has no view, or while it is alone after losing its ledger.
 */
export function noteFences(
  call: DrbdCall,
  agreement: Parameters<typeof committedLedger>[0] & Pick<Agreement, 'activeView' | 'knowsPast'>,
  peer: NodeId,
): void {
  if (call.beforeIsKnown) return;
  call.before = lastFence(committedLedger(agreement), peer);
  call.beforeIsKnown = agreement.activeView !== undefined && agreement.knowsPast;
}

export function newDrbdCall(note: DrbdNote, clock: Clock, state: DrbdCallState): DrbdCall {
  return {
    note,
    inherited: false,
    isMissed: false,
    state,
    since: clock.wall(),
    askedAt: clock.now(),
    answeredAt: clock.now(),
    before: undefined,
    beforeIsKnown: false,
    proof: undefined,
    liveSince: undefined,
    loss: 0,
    reply: undefined,
    power: undefined,
    readingPower: false,
    resumeTries: 0,
    resumeProblem: '',
    decision: undefined,
    lastFrozenReason: '',
    frozen: true,
    isWritable: false,
    handlers: new Set(),
    impatient: () => {},
    poke: () => {},
  };
}

/** The peer's copy is Outdated only until DRBD reconnects, so each answer to DRBD needs a new reply from the peer. */
export function forgetPeerCopy(call: DrbdCall): void {
  call.loss += 1;
  call.reply = undefined;
}

/** Returns whether the event changed the call's state. */
export function step(call: DrbdCall, event: DrbdCallEvent): boolean {
  const before = call.state;
  call.state = nextDrbdState(before, event);
  return call.state !== before;
}

/** Calls for the same resource and peer share a key. */
export function drbdCallKey({ resource, names, address, peerId }: DrbdNote): string {
  return [resource, peerId ?? '', ...names, address].join(' ');
}

/** Adds a handler that waits for the answer. */
export function hold(
  call: DrbdCall,
  { patience }: Pick<DrbdFencePeerCommand, 'patience'>,
  clock: Clock,
  impatient: () => void,
): Promise<DrbdFencePeerResult> {
  if (call.state !== 'held' || call.handlers.size === 0) {
    call.askedAt = clock.now();
    call.resumeTries = 0;
  }
  forgetPeerCopy(call);
  step(call, 'asked');
  call.impatient();
  call.impatient = clock.after(patience, impatient);
  const { promise, resolve } = Promise.withResolvers<DrbdFencePeerResult>();
  call.handlers.add(resolve);
  return promise;
}

/** Answers all handlers that wait. */
export function answer(call: DrbdCall, clock: Clock, outcome: DrbdFencePeerResult['outcome']): void {
  call.impatient();
  call.answeredAt = clock.now();
  const message = call.decision === undefined ? 'not decided yet' : call.decision.why;
  for (const respond of call.handlers) respond({ outcome, message });
  call.handlers.clear();
}

/** The waits that status shows for this node's DRBD. Resources that wait for the same event are reported together. */
export function drbdWaits(
  calls: Iterable<DrbdCall>,
  self: string,
  peerOf: (call: DrbdCall) => string,
): readonly Condition[] {
  const waiting = [...calls].filter(
    ({ state, frozen, isWritable }) => state !== 'over' && !isWritable && (state !== 'answered' || frozen),
  );
  const causeOf = ({ decision }: DrbdCall): string => decision?.why ?? 'checking';
  const groups = Map.groupBy(waiting, (call) =>
    [call.frozen, peerOf(call), `${causeOf(call)}\n${endOf(call)}`.replaceAll(call.note.resource, '*')].join(
      '\n',
    ),
  );
  return [...groups.values()].flatMap((group) => {
    const [call] = group;
    if (call === undefined) return [];
    return condition('drbd.suspended', {
      node: self,
      nodes: [peerOf(call)],
      resources: group.map(({ note }) => note.resource),
      isFrozen: call.frozen,
      cause: causeOf(call),
      end: endOf(call),
      remedies: remediesOf(call, self, peerOf(call)),
      since: call.since,
    });
  });
}

export function confirmPeer(peer: string): Advice {
  return advise`if you have verified that ${peer} is off, run: ${confirmDown(peer)}`;
}

function remediesOf({ decision }: DrbdCall, self: string, peer: string): readonly Advice[] {
  if (decision?.remedy === undefined) return [];
  if (decision.remedy === 'confirm-peer') return [confirmPeer(peer)];
  if (decision.remedy === 'reset-this-node') {
    const reset = run(self, 'systemctl', 'reboot', '--force', '--force');
    return [advise`if ${peer} will not return, reset ${self} so that it checks its file system: ${reset}`];
  }
  const fence = { ...picket('fence', self), on: peer };
  return [advise`to restart the services of ${self} from the copies on ${peer}, run there: ${fence}`];
}

function endOf({ state, decision }: DrbdCall): string {
  if (state === 'stuck' || state === 'pausing') return 'drbdadm resume-io succeeds';
  return (state !== 'answered' && decision?.ends) || 'DRBD resumes I/O';
}

export function warningsOfCall(
  { state, note, decision, resumeProblem }: DrbdCall,
  node: string,
): readonly Condition[] {
  if (state !== 'stuck') return [];
  return [
    condition('drbd.resume-failed', {
      node,
      resource: note.resource,
      proof: decision?.why ?? '',
      cause: resumeProblem,
    }),
  ];
}
