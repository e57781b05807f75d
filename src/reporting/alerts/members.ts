/**
 * Exchanges reports with the other members, so that each of them can send an alert about the whole cluster. The ledger
 * is not used, because alerts matter most when it cannot be written, and a coordinator of an older release would refuse
 * the record.
 */

import type { AlertReport } from '#src/cluster/base/alert-report.ts';
import { sameMember } from '#src/membership/epoch.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { PartContext } from '../part.ts';

export interface PeerReport extends AlertReport {
  readonly node: string;
  /** The member sends before this node does. */
  readonly isAhead: boolean;
}

export interface Members {
  /** Sends the report to each member that does not have it yet. An idle cluster thus has no traffic. */
  share(report: AlertReport): void;
  receive(from: Member, report: AlertReport): void;
  /** A member of an older release has no report. */
  reports(): readonly PeerReport[];
}

export function createMembers({ self, state, rpc, nodeName }: PartContext): Members {
  const received = new Map<NodeId, { readonly from: Member; readonly report: AlertReport }>();
  const sent = new Map<NodeId, string>();
  const busy = new Set<NodeId>();
  const peers = (): readonly Member[] => state.view?.members.filter(({ id }) => id !== self) ?? [];

  async function send(to: Member, report: AlertReport): Promise<void> {
    const text = JSON.stringify([to, report]);
    if (busy.has(to.id) || sent.get(to.id) === text) return;
    busy.add(to.id);
    const reply = await rpc().ask(to, 'alerts', report);
    busy.delete(to.id);
    if (reply instanceof Error && reply.kind !== 'too-old') sent.delete(to.id);
    else sent.set(to.id, text);
  }

  return {
    share(report) {
      for (const peer of peers()) void send(peer, report);
    },
    receive: (from, report) => void received.set(from.id, { from, report }),
    reports: () =>
      peers().flatMap((peer) => {
        const { from, report } = received.get(peer.id) ?? {};
        if (from === undefined || report === undefined || !sameMember(from, peer)) return [];
        return { ...report, node: nodeName(peer.id), isAhead: peer.id < self };
      }),
  };
}
