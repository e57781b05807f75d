/**
 * Waits on the coordinator until a node with `<method name="self">` must have been reset by its own watchdog.
 *
 * Such a node feeds its watchdog only while a majority has acknowledged (echoed) one of its heartbeats that is less
 * than its lease old (watchdog-policy.ts). If no member of a majority has acknowledged a heartbeat for the lease plus
 * three watchdog timeouts, the node has been reset or was running nothing (see `resetWithin`).
 *
 * All members are asked concurrently how long ago they last acknowledged a heartbeat, and the duration of the query is
 * subtracted from their replies. The smallest result is a period in which no member acknowledged any.
 *
 * If the members are a majority only with the witness, its grants to the node are acknowledgments too. The witness
 * reports the age of the last one. For an older witness, the time counts from when this view obtained the vote.
 *
 * The node's fence devices are tried in parallel, and whichever proof comes first is used.
 */
import { type Millis, pause } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  awaitsDrill,
  countedOn,
  deviceTimeoutOf,
  fencesItself,
  resetAfterGrant,
  resetWithin,
  type WatchdogTerms,
} from '#src/cluster/ledger/watchdog-terms.ts';
import { mayBeIndependent } from '#src/cluster/ledger/witness-role.ts';
import type { Ledger, Member, NodeId, View } from '#src/membership/types.ts';
import type { FenceController } from './controller.ts';

export interface SelfFenceTimeoutsDeps extends Pick<NodeContext, 'clock' | 'config' | 'nodeName'> {
  readonly self: NodeId;
  readonly view: View;
  readonly ledger: Ledger;
  /** See QuorumController. */
  readonly isBoundByTerms: (node: NodeId) => boolean;
  readonly fences: Pick<FenceController, 'lost' | 'job' | 'isSpared' | 'fencedByTimeout' | 'awaitingTimeout'>;
  /**
   * The time since the member last acknowledged a heartbeat from the node. Undefined if the member does not report it.
   */
  readonly echoAge: (member: Member, node: NodeId) => Promise<Millis | undefined>;
  /** See QuorumWatch.witnessSilence. */
  readonly witnessSilence: (view: View, node: NodeId) => Millis;
}

interface Silence {
  /** The time since any member last acknowledged a heartbeat from the lost node. */
  readonly span: Millis;
  /** The member that sent that last acknowledgment. */
  readonly by: NodeId;
  /** The time since this node last acknowledged a heartbeat from the lost node. */
  readonly own: Millis;
}

export interface SelfFenceTimeouts {
  begin(): void;
  stop(): void;
}

/**
 * How many deadtimes a lost node that sends heartbeats is given to rejoin. After that, the members stop acknowledging
 * its heartbeats.
 */
const DEADTIMES_TO_RETURN = 3;

export function createSelfFenceTimeouts(deps: SelfFenceTimeoutsDeps): SelfFenceTimeouts {
  const { clock, ledger, view, fences } = deps;
  const stopped = new AbortController();

  async function silentSpan(node: NodeId): Promise<Silence> {
    const asked = clock.now();
    const replies = await Promise.all(
      view.members.map(async (member) => ({ by: member.id, ms: await deps.echoAge(member, node) })),
    );
    const took = clock.now() - asked;
    const spans = replies.map(({ by, ms }) => ({ by, span: ms === undefined ? 0 : ms - took }));
    const least = spans.reduce((a, b) => (b.span < a.span ? b : a));
    return { ...least, own: spans.find(({ by }) => by === deps.self)?.span ?? 0 };
  }

  async function waitOut(node: NodeId): Promise<void> {
    const terms = countedOn(ledger, node);
    const name = deps.nodeName(node);
    if (terms === undefined) {
      const flaw = awaitsDrill(ledger, node) ? 'untested' : 'unarmed';
      fences.awaitingTimeout(
        node,
        textFor(mayBeIndependent(ledger, node) ? 'independent' : flaw, name),
        null,
        false,
      );
      return;
    }
    const { deadtime, keepalive } = deps.config().heartbeat;
    const needed = resetWithin(terms);
    // The replies vary by a few milliseconds, which must not add a whole keepalive to the short wait for a feeder.
    const shortestPause = terms.deviceTimeout === undefined ? keepalive : keepalive / 10;
    let began = clock.now();
    /** Since when this node has been receiving the target's heartbeats, monotonic ms. */
    let heardSince: Millis | undefined;
    let recorded: WaitState = 'nothing';
    while (!stopped.signal.aborted && fences.lost().includes(node)) {
      // This is read first, so that it covers a period that ends when the members' periods end.
      const ungranted = deps.witnessSilence(view, node);
      // The witness's report is unavailable once the grant has expired, so it must be read together with `ungranted`.
      const isBound = deps.isBoundByTerms(node);
      const { span, by, own } = await silentSpan(node);
      if (stopped.signal.aborted || !fences.lost().includes(node)) return;
      if (fences.isSpared(node)) {
        await pause(clock, keepalive, stopped.signal);
        [recorded, heardSince, began] = ['nothing', undefined, clock.now()];
        continue;
      }
      if (!isBound || !deps.isBoundByTerms(node)) {
        if (recorded !== 'independent')
          fences.awaitingTimeout(node, textFor('independent', name), null, false);
        recorded = 'independent';
        await pause(clock, keepalive, stopped.signal);
        continue;
      }
      const left = Math.max(needed - span, resetAfterGrant(terms, deadtime) - ungranted);
      if (left <= 0) {
        await fences.fencedByTimeout(node, evidence(terms, span));
        return;
      }
      const isHeard = span < deadtime;
      if (own >= deadtime) heardSince = undefined;
      else heardSince ??= clock.now();
      // The node cannot be admitted while a command to its fence device may still take effect.
      if (heardSince !== undefined && fences.job(node)?.state.what === 'settling') heardSince += keepalive;
      const isOverdue = clock.now() - (heardSince ?? began) > DEADTIMES_TO_RETURN * deadtime;
      const next = nextState(recorded, isHeard, isOverdue);
      if (next !== recorded) {
        recorded = next;
        const message = textFor(recorded, name, deps.nodeName(by));
        fences.awaitingTimeout(
          node,
          message,
          recorded === 'heard' ? null : clock.wall() + left,
          recorded === 'unanswered',
        );
      }
      await pause(
        clock,
        isHeard ? keepalive : Math.max(shortestPause, Math.min(left, deadtime)),
        stopped.signal,
      );
    }
  }

  return {
    begin() {
      for (const node of fences.lost()) if (fencesItself(deps.config().nodes, node)) void waitOut(node);
    },
    stop: () => stopped.abort(),
  };
}

/** The last recorded state of the wait. */
type WaitState = 'nothing' | 'silent' | 'heard' | 'unanswered' | 'unarmed' | 'untested' | 'independent';

function nextState(recorded: WaitState, isHeard: boolean, isOverdue: boolean): Exclude<WaitState, 'nothing'> {
  if (recorded === 'unanswered') return recorded;
  if (!isHeard) return 'silent';
  return isOverdue ? 'unanswered' : 'heard';
}

function textFor(recorded: Exclude<WaitState, 'nothing'>, name: string, by = ''): string {
  return {
    unarmed: `${name} has not reported a suitable armed watchdog, so a timeout cannot prove that it is off`,
    untested: `the watchdog of ${name} has not passed a drill, so a timeout cannot prove that ${name} is off`,
    independent: `${name} may have continued on its own without relying on its watchdog, so a timeout cannot prove that it is off`,
    heard: `${by} still receives heartbeats from ${name}, which may rejoin`,
    unanswered: `${name} sends heartbeats but has not rejoined; they are no longer acknowledged, so that its watchdog resets it`,
    silent: `${name} will be reset by its watchdog, unless it is running no services`,
  }[recorded];
}

function evidence(terms: WatchdogTerms, span: Millis): string {
  const seconds = (ms: Millis): string => `${Math.round(ms / 100) / 10} s`;
  return `no member has acknowledged its heartbeats for ${seconds(span)}, and it stops feeding its watchdog (timeout ${seconds(deviceTimeoutOf(terms))}) after ${seconds(terms.patience)} without an acknowledgment`;
}
