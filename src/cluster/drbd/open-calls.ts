/** The open calls of DRBD's fence-peer handler. They are saved, so that the next daemon can continue them. */
import type { DrbdPeerHints } from '#src/api/types/commands.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import type { NodeConfig } from '#src/config/model.ts';
import { type DrbdCall, drbdCallKey, forgetPeerCopy, newDrbdCall, noteFences } from './call.ts';
import type { DrbdContext } from './context.ts';
import { proofKey } from './facts.ts';
import type { DrbdNote, DrbdNotes } from './notes.ts';
import { findDrbdPeer } from './peer.ts';

export interface OpenCalls {
  all(): readonly DrbdCall[];
  /** The calls for the resource that are not over. */
  of(resource: string): readonly DrbdCall[];
  has(note: DrbdNote): boolean;
  /** Returns the open call for the note, or a new one in that state. */
  take(note: DrbdNote, state: 'held' | 'frozen'): DrbdCall;
  remove(call: DrbdCall): void;
  /** Call this when DRBD has lost the peer again. */
  begin(call: DrbdCall): void;
  discardFindings(call: DrbdCall, peer: NodeConfig): void;
  peerOf(hints: DrbdPeerHints): NodeConfig | { readonly problem: string };
  nameOf(call: DrbdCall): string;
  emit(call: DrbdCall, name: EventFields['name'], text: string): void;
  save(): Promise<void>;
}

export function createOpenCalls(deps: DrbdContext, notes: DrbdNotes): OpenCalls {
  const { clock, config, membership } = deps;
  const calls = new Map<string, DrbdCall>();

  const peerOf = (hints: DrbdPeerHints): ReturnType<typeof findDrbdPeer> =>
    findDrbdPeer(config().nodes, deps.self.id, hints);

  function nameOf({ note }: DrbdCall): string {
    const peer = peerOf(note);
    return 'problem' in peer ? note.names.join(', ') || note.address || 'its peer' : peer.name;
  }

  /** The findings about one loss do not apply to the next one. */
  function discardFindings(call: DrbdCall, peer: NodeConfig): void {
    call.proof = undefined;
    call.power = undefined;
    forgetPeerCopy(call);
    call.beforeIsKnown = false;
    // DRBD makes a new call only if it has reconnected to the peer since the last one.
    notes.forgetHere(proofKey(call.note.resource, peer.id));
    noteFences(call, membership().agreement, peer.id);
  }

  return {
    all: () => [...calls.values()],
    of: (resource) =>
      [...calls.values()].filter(({ note, state }) => note.resource === resource && state !== 'over'),
    has: (note) => calls.has(drbdCallKey(note)),
    take(note, state) {
      const known = calls.get(drbdCallKey(note));
      if (known !== undefined && known.state !== 'over') return known;
      const call = newDrbdCall(note, clock, state);
      calls.set(drbdCallKey(note), call);
      return call;
    },
    remove(call) {
      if (calls.get(drbdCallKey(call.note)) === call) calls.delete(drbdCallKey(call.note));
    },
    begin(call) {
      const peer = peerOf(call.note);
      if ('problem' in peer) return;
      discardFindings(call, peer);
      deps.suspect(peer.id);
    },
    discardFindings,
    peerOf,
    nameOf,
    emit(call, name, text) {
      const data = { resource: call.note.resource, why: call.decision?.why ?? '' };
      deps.emit({ name, node: nameOf(call), message: `DRBD ${call.note.resource} ${text}`, data });
    },
    async save() {
      // The next daemon detects the missed calls itself.
      const open = [...calls.values()].filter(({ state, isMissed }) => state !== 'over' && !isMissed);
      await notes.write(open.map(({ note }) => note));
    },
  };
}
