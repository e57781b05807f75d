/**
 * Nodes whose own watchdog resets them (`<method name="self">`): the coordinator's wait until that must have happened.
 *
 * Such a node feeds its watchdog only while a majority echoes heartbeats that it sent within its patience
 * (watchdog-policy.ts). So when no member of a majority has echoed it for patience + twice its timeout, it has been
 * reset, or it had nothing left that runs. All members are asked at once, and the time that the asking takes is taken
 * off their answers: then there was a span of that length in which none of them echoed it. Twice, because a restarted
 * daemon may open the watchdog once without a majority, which feeds it (watchdog-controller.ts).
 *
 * Fence devices of the node are used meanwhile; whichever is first proves it.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  countedOn,
  fencesItself,
  resetWithin,
  type WatchdogTerms,
} from '#src/cluster/ledger/watchdog-terms.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import type { Ledger, Member, NodeId, View } from '#src/membership/types.ts';
import type { FenceController } from './controller.ts';

export interface SelfFenceTimeoutsDeps extends Pick<NodeContext, 'clock' | 'config' | 'nodeName'> {
  readonly self: NodeId;
  readonly view: View;
  readonly ledger: Ledger;
  readonly fences: Pick<FenceController, 'lost' | 'fencedByTimeout' | 'awaitingTimeout'>;
  /** How long the member has not echoed the node; undefined when it does not say. */
  readonly echoAge: (member: Member, node: NodeId) => Promise<Millis | undefined>;
}

interface Silence {
  /** ms in which no member echoed the node. */
  readonly span: Millis;
  /** Member that echoed it last. */
  readonly by: NodeId;
  /** ms in which this node did not echo it. */
  readonly own: Millis;
}

export interface SelfFenceTimeouts {
  begin(): void;
  stop(): void;
}

/** Deadtimes in which a lost node that is heard can come back; after them it is echoed no more. */
const DEADTIMES_TO_RETURN = 3;

export function createSelfFenceTimeouts(deps: SelfFenceTimeoutsDeps): SelfFenceTimeouts {
  const { clock, ledger, view, fences } = deps;
  const stopped = new AbortController();

  async function silentSpan(node: NodeId): Promise<Silence> {
    const asked = clock.now();
    const said = await Promise.all(
      view.members.map(async (member) => ({ by: member.id, ms: await deps.echoAge(member, node) })),
    );
    const took = clock.now() - asked;
    const spans = said.map(({ by, ms }) => ({ by, span: ms === undefined ? 0 : ms - took }));
    const least = spans.reduce((a, b) => (b.span < a.span ? b : a));
    return { ...least, own: spans.find(({ by }) => by === deps.self)?.span ?? 0 };
  }

  async function waitOut(node: NodeId): Promise<void> {
    const terms = countedOn(ledger, node);
    const name = deps.nodeName(node);
    if (terms === undefined) {
      const words = `${name} has not told that its watchdog is armed, so time proves nothing of it`;
      fences.awaitingTimeout(node, words, null, false);
      return;
    }
    const { deadtime, keepalive } = deps.config().heartbeat;
    const { witness } = deps.config().quorum;
    const needed = resetWithin(terms);
    const began = clock.now();
    /** Since when this node itself hears it, monotonic ms. */
    let heardSince: Millis | undefined;
    let told: Told = 'nothing';
    while (!stopped.signal.aborted && fences.lost().includes(node)) {
      const { span, by, own } = await silentSpan(node);
      if (stopped.signal.aborted || !fences.lost().includes(node)) return;
      // The witness's vote may have been the other side's until this view had it.
      const left = Math.max(
        needed - span,
        witness === undefined ? 0 : 2 * terms.timeout - (clock.now() - began),
      );
      if (left <= 0) {
        await fences.fencedByTimeout(node, evidence(terms, span));
        return;
      }
      const isHeard = span < deadtime;
      if (own >= deadtime) heardSince = undefined;
      else heardSince ??= clock.now();
      const isOverdue = clock.now() - (heardSince ?? began) > DEADTIMES_TO_RETURN * deadtime;
      const next = tellNext(told, isHeard, isOverdue);
      if (next !== told) {
        told = next;
        const words = textFor(told, name, deps.nodeName(by));
        fences.awaitingTimeout(
          node,
          words,
          told === 'heard' ? null : clock.wall() + left,
          told === 'unanswered',
        );
      }
      await pause(clock, Math.max(keepalive, isHeard ? 0 : Math.min(left, deadtime)), stopped.signal);
    }
  }

  return {
    begin() {
      for (const node of fences.lost()) if (fencesItself(deps.config().nodes, node)) void waitOut(node);
    },
    stop: () => stopped.abort(),
  };
}

/** State of the wait that was recorded last. */
type Told = 'nothing' | 'silent' | 'heard' | 'unanswered';

function tellNext(told: Told, isHeard: boolean, isOverdue: boolean): Told {
  if (told === 'unanswered') return told;
  if (!isHeard) return 'silent';
  return isOverdue ? 'unanswered' : 'heard';
}

function textFor(told: Told, name: string, by: string): string {
  switch (told) {
    case 'heard':
      return `${by} still hears ${name}: it may come back`;
    case 'unanswered':
      return `${name} is heard and does not come back: nobody answers it any more, so that its watchdog resets it`;
    case 'silent':
    case 'nothing':
      return `its watchdog resets ${name} meanwhile, unless it runs nothing`;
  }
}

function evidence({ patience, timeout }: WatchdogTerms, span: Millis): string {
  const seconds = (ms: Millis): string => `${Math.round(ms / 100) / 10} s`;
  return `no member has answered it for ${seconds(span)}, and it feeds its watchdog (${seconds(timeout)}) for ${seconds(patience)} at most without an answer`;
}
