/**
 * Reports the guests that this node has destroyed to the coordinator, until the ledger records them. The reply to the
 * stop cannot carry this fact, because a stop may outlive its view or happen without a coordinator.
 */

import { factReport } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { ForcedOff } from '#src/resources/service-entry.ts';

export interface ForcedOffReportsDeps
  extends Pick<NodeContext, 'self' | 'clock' | 'emit' | 'nodeName' | 'sendReport'> {
  readonly agreement: () => Agreement;
}

export const FORCED_OFF_PREFIX = 'forced-off:';

export function forcedOffEvent(service: string, node: string, reason: string): EventFields {
  const message = `${service} was forcibly powered off on ${node}: ${reason}`;
  return { name: 'service.forced-off', service, node, message };
}

export function createForcedOffReports(deps: ForcedOffReportsDeps): {
  add(service: string, reason: string): void;
  /** The service's report that is being sent, if any. */
  sending(service: string): Promise<unknown> | undefined;
  /** Must be called when the ledger has changed. */
  follow(): void;
} {
  const pending = new Map<string, ForcedOff>();
  const sending = new Map<string, Promise<boolean>>();

  function send(service: string, fact: ForcedOff): Promise<boolean> {
    const epoch = deps.agreement().activeView?.epoch;
    if (epoch === undefined) return Promise.resolve(false);
    const sent = deps
      .sendReport(factReport(epoch, FORCED_OFF_PREFIX + service, fact))
      .finally(() => sending.delete(service));
    sending.set(service, sent);
    return sent;
  }

  return {
    add(service, reason) {
      const fact = { node: deps.self, at: deps.clock.wall(), reason };
      pending.set(service, fact);
      void send(service, fact).then((isDelivered) => {
        // The event normally comes from the ledger, but there may be no coordinator.
        if (!isDelivered) deps.emit(forcedOffEvent(service, deps.nodeName(deps.self), reason));
      });
    },
    sending: (service) => sending.get(service),
    follow() {
      for (const [service, fact] of pending) {
        const entry = serviceEntry(committedLedger(deps.agreement()), service);
        if (entry === undefined || entry.forcedOff?.at === fact.at) pending.delete(service);
        else if (!sending.has(service)) void send(service, fact);
      }
    },
  };
}
