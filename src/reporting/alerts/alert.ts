/** One message about the problems of the cluster, before it is formatted for a target. */
import type { Millis } from '#src/base/ports.ts';

export type AlertSeverity = 'critical' | 'warning';

export interface AlertProblem {
  /** The code of the condition, as in `picket status --json`. */
  readonly code: string;
  readonly severity: AlertSeverity;
  /** The problem and its cause, without the remedies. */
  readonly text: string;
  /** The alternative remedies, best first. Each is an instruction that includes its commands. */
  readonly remedies: readonly string[];
}

export interface Alert {
  readonly cluster: string;
  /** The name of the node that sends the alert. */
  readonly sender: string;
  readonly phase: 'began' | 'changed' | 'persists' | 'cleared' | 'test';
  /** The worst of the current problems; `ok` if there are none. */
  readonly severity: AlertSeverity | 'ok';
  /** The same in all alerts of one incident. It consists of digits and hyphens. */
  readonly incident: string;
  /** The start of the incident, in wall-clock ms. */
  readonly since: Millis;
  /** When the alert was created, in wall-clock ms. */
  readonly at: Millis;
  /** A summary without the name of the cluster and the severity. It may contain users' text. */
  readonly title: string;
  /** The current problems, with the cause first. */
  readonly problems: readonly AlertProblem[];
  /** Sentences about what is already over, such as a completed failover. They follow the problems. */
  readonly notes: readonly string[];
}

/** Why a delivery or a ping failed. The message must not contain a secret. */
export interface DeliveryFailure {
  readonly message: string;
  /** False if the target refused the request, so that an early retry is pointless. */
  readonly retry: boolean;
}
