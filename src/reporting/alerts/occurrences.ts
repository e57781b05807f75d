/**
 * Failures that Picket repairs so quickly that no condition lasts long enough for an alert. Each is treated as a
 * warning for a short time. An outage, in which services were down, also lasts until it is reported (outages.ts).
 */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { aftermath, failoverLine } from '#src/views/derived/failover.ts';
import type { Observed } from './problems.ts';

/** This exceeds the settling time of a warning. */
export const OCCURRENCE_MS: Millis = 60_000;

export interface Occurrence {
  readonly code: string;
  readonly subject: string;
  /** Distinguishes the outages of one subject. It is the same on all members. */
  readonly instance: string;
  readonly text: string;
  readonly remedy: string;
}

export function idOf({ code, subject, instance }: Occurrence): string {
  return `${code} ${subject} ${instance}`.trimEnd();
}

/** Repeated failures of a service are one problem, but each failover is a problem of its own. */
export function seriesOf(one: Pick<Observed, 'id' | 'code' | 'subject'>): string {
  return one.code === 'service.recovering' ? `${one.code} ${one.subject} ` : one.id;
}

export function observed(one: Occurrence): Observed {
  const { code, subject, text, remedy } = one;
  const id = idOf(one);
  // The failure of a service is a result of other problems more often than their cause.
  const rank = code === 'service.recovering' ? 100 : 0;
  const key = seriesOf({ id, code, subject });
  return { key, id, code, severity: 'warning', text, remedies: [remedy], subject, rank, tolerance: 0 };
}

export function failover(node: string, id: string, text: string): Occurrence {
  const remedy = `to find the cause, run: picket why ${node}`;
  return { code: 'node.fenced', subject: node, instance: id, text, remedy };
}

/** The last failover with its details, unless its node has yet to be fenced. */
export function lastFailover(status: StatusDocument): Occurrence | undefined {
  const text = failoverLine(status);
  if (status.lastFailover === undefined || status.view === null || text === undefined) return undefined;
  const { id, node } = status.lastFailover;
  if (status.nodes.some(({ name, standing }) => name === node && standing === 'lost')) return undefined;
  const one = failover(node, id, text);
  return { ...one, remedy: aftermath(status)?.text ?? one.remedy };
}

/** Whether the last failover is recent, or its node has not returned. */
export function isFailoverCurrent({ lastFailover: last, nodes, at }: StatusDocument): boolean {
  if (last === undefined) return false;
  const { standing, reboot } = nodes.find(({ name }) => name === last.node) ?? {};
  return (standing === 'fenced' && reboot?.drill !== true) || at - last.at < 2 * OCCURRENCE_MS;
}

export function recovery(service: string, failedAt: Millis, text: string): Occurrence {
  const remedy = `to find the cause, run: picket why ${service}`;
  return { code: 'service.recovering', subject: service, instance: String(failedAt), text, remedy };
}

export function daemonCrash(node: string): Occurrence {
  const text = `picketd on ${node} exited unexpectedly and was restarted`;
  const remedy = `to find the cause, run on ${node}: journalctl -u picket`;
  return { code: 'daemon.crashed', subject: node, instance: '', text, remedy };
}

/** `boot` identifies a boot that the blackout has ended. */
export function blackout(boot: string): Occurrence {
  const text = 'the cluster has restarted without a shutdown, as after a power loss';
  const remedy = 'to find the cause, run on each node: journalctl -b -1 -n 100';
  return { code: 'cluster.restarted', subject: '', instance: boot, text, remedy };
}

/** Whether services were down, however briefly. Every target is informed, whatever it has received before. */
export function isPastOutage({ code }: { readonly code: string }): boolean {
  return code === 'node.fenced' || code === 'cluster.restarted' || code === 'service.recovering';
}
