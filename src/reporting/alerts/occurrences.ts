/**
 * Failures that Picket repairs so quickly that no condition lasts long enough for an alert. Each is treated as a
 * warning for a short time.
 */
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { aftermath, failoverLine } from '#src/conditions/derived/failover.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Observed } from './problems.ts';

/** This exceeds the settling time of a warning. */
export const OCCURRENCE_MS: Millis = 60_000;

function occurrence(code: string, subject: string, text: string, remedy: string, id = subject): Observed {
  const key = `${code} ${id}`;
  return {
    key,
    id: key,
    code,
    severity: 'warning',
    text,
    remedies: [remedy],
    subject,
    rank: 0,
    tolerance: 0,
  };
}

/** The last failover if it began after that time, while it is recent or its node has not returned. */
export function failover(status: StatusDocument, after: Millis): readonly Observed[] {
  const { lastFailover, nodes, view, at } = status;
  if (lastFailover === undefined || view === null || lastFailover.at <= after) return [];
  const { id, node } = lastFailover;
  const { standing, reboot } = nodes.find(({ name }) => name === node) ?? {};
  const isCurrent =
    (standing === 'fenced' && reboot?.drill !== true) || at - lastFailover.at < 2 * OCCURRENCE_MS;
  const text = isCurrent ? failoverLine(status) : undefined;
  if (text === undefined) return [];
  const remedy = aftermath(status)?.text ?? `to find the cause, run: picket why ${node}`;
  return [occurrence('node.fenced', node, text, remedy, `${node} ${id}`)];
}

export function recovery({ name, service, message }: ClusterEvent): Observed | undefined {
  if (name !== 'service.recovering' || service === undefined) return undefined;
  // The failure of a service is a result of other problems more often than their cause.
  const rank = 100;
  return { ...occurrence(name, service, message, `to find the cause, run: picket why ${service}`), rank };
}

export function daemonCrash(node: string): Observed {
  const text = `picketd on ${node} exited unexpectedly and was restarted`;
  return occurrence('daemon.crashed', node, text, `to find the cause, run on ${node}: journalctl -u picket`);
}

export function blackout(): Observed {
  const text = 'the cluster has restarted without a shutdown, as after a power loss';
  return occurrence(
    'cluster.restarted',
    '',
    text,
    'to find the cause, run on each node: journalctl -b -1 -n 100',
  );
}

/** Whether services were down, however briefly, so that even a target for critical alerts is informed. */
export function isPastOutage({ code }: { readonly code: string }): boolean {
  return code === 'node.fenced' || code === 'cluster.restarted';
}
