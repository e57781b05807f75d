/**
 * Exchanges reports with the other members, so that each of them can send an alert about the whole cluster. The ledger
 * is not used, because alerts matter most when it cannot be written.
 */
import type { Millis } from '#src/base/ports.ts';
import type { AlertReport } from '#src/cluster/base/alert-report.ts';
import { type StoredWarning, warningsOf } from '#src/cluster/ledger/warning-records.ts';
import { sameMember } from '#src/membership/epoch.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { PartContext } from '../part.ts';
import { ROUND_MS } from './settling.ts';

export interface PeerReport extends AlertReport {
  readonly node: string;
  /** The member sends before this node does. */
  readonly isAhead: boolean;
}

export interface Members {
  /** Sends the report to each member that does not have it yet. An idle cluster thus has no traffic. */
  share(report: AlertReport): void;
  receive(from: Member, report: AlertReport): void;
  /** A member whose alerting is down has no report. */
  reports(): readonly PeerReport[];
}

/** While a member warns that its alerting has failed, it sends its report in every round, and the report expires. */
const EXPIRY_MS: Millis = 3 * ROUND_MS;

function isAlertingFault({ code, resource }: Pick<StoredWarning, 'code' | 'resource'>): boolean {
  return code === 'reporting.failed' && (resource === 'alerts' || resource === 'reporter');
}

export function createMembers({ self, state, clock, memo, rpc, nodeName }: PartContext): Members {
  /** A peer does not send its report again when this part restarts. */
  const received = (id: NodeId) =>
    memo<{ readonly from: Member; readonly report: AlertReport }>(`report ${id}`);
  const receivedAt = new Map<NodeId, Millis>();
  const isDown = (id: NodeId): boolean =>
    clock.now() - (receivedAt.get(id) ?? -Infinity) > EXPIRY_MS &&
    warningsOf(state.ledger, id).some(isAlertingFault);
  const sent = new Map<NodeId, string>();
  const busy = new Set<NodeId>();
  const peers = (): readonly Member[] => state.view?.members.filter(({ id }) => id !== self) ?? [];

  async function send(to: Member, report: AlertReport): Promise<void> {
    const text = JSON.stringify([to, report]);
    if (busy.has(to.id) || (sent.get(to.id) === text && !state.faults.some(isAlertingFault))) return;
    busy.add(to.id);
    const reply = await rpc().ask(to, 'alerts', report);
    busy.delete(to.id);
    if (reply instanceof Error) sent.delete(to.id);
    else sent.set(to.id, text);
  }

  return {
    share(report) {
      for (const peer of peers()) void send(peer, report);
    },
    receive(from, report) {
      received(from.id).set({ from, report });
      receivedAt.set(from.id, clock.now());
    },
    reports: () =>
      peers().flatMap((peer) => {
        const { from, report } = received(peer.id).get() ?? {};
        if (from === undefined || report === undefined || !sameMember(from, peer) || isDown(peer.id))
          return [];
        return { ...report, node: nodeName(peer.id), isAhead: peer.id < self };
      }),
  };
}
