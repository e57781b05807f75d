/** Sends one alert or one ping. Each function makes one attempt within the target's timeout, and never rejects. */

import type { AlertTarget, PingTarget } from '#src/config/model.ts';
import type { Alert } from '#src/reporting/alerts/alert.ts';
import { sendMail } from './mail.ts';
import { bodyOf, subjectOf, withinBytes } from './text.ts';
import { type ChannelPorts, type Delivery, request, runProgram } from './transport.ts';
import { documentOf, WEBHOOK_FORMATS } from './webhook.ts';

/** Linux refuses to start a program with a variable of more than 128 KiB. */
const LONGEST_VARIABLE = 32_000;

export function deliver(ports: ChannelPorts, target: AlertTarget, alert: Alert): Delivery {
  const { kind, token, timeout } = target;
  if (kind === 'mail') return sendMail(ports, target, alert);
  if (kind === 'program') return runProgram(ports, target, variablesOf(alert), documentOf(alert));
  const { body, headers } = WEBHOOK_FORMATS[kind](alert);
  const all = { ...headers, ...(token !== undefined && { authorization: `Bearer ${token}` }) };
  return request(ports, (webhooks) => webhooks.post(target.target, body, timeout, all));
}

export function ping(ports: ChannelPorts, { target, timeout }: PingTarget): Delivery {
  return request(ports, (webhooks) => webhooks.get(target, timeout));
}

function variablesOf(alert: Alert): Readonly<Record<string, string>> {
  return {
    PICKET_CLUSTER: alert.cluster,
    PICKET_SENDER: alert.sender,
    PICKET_PHASE: alert.phase,
    PICKET_SEVERITY: alert.severity,
    PICKET_INCIDENT: alert.incident,
    PICKET_SUBJECT: subjectOf(alert),
    PICKET_MESSAGE: withinBytes(bodyOf(alert), LONGEST_VARIABLE),
  };
}
