/** The requests that Slack, ntfy and generic webhooks receive for an alert. */
import type { Alert } from '#src/reporting/alerts/alert.ts';
import { bodyOf, encodedWords, isPlainHeader, subjectOf, withinBytes } from './text.ts';
import { jsonLine } from './transport.ts';

export interface WebhookRequest {
  readonly body: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** ntfy turns a body of 4096 bytes or more into an attachment, and Slack recommends at most 4000 characters. */
const LONGEST_TEXT = 3_900;

const NTFY = {
  critical: { priority: '5', tags: 'rotating_light' },
  warning: { priority: '4', tags: 'warning' },
  ok: { priority: '3', tags: 'white_check_mark' },
} as const satisfies Record<Alert['severity'], object>;

export const WEBHOOK_FORMATS: Readonly<Record<'slack' | 'ntfy' | 'json', (alert: Alert) => WebhookRequest>> =
  {
    slack(alert) {
      // Mentions and links require `<`, unless `link_names` is set. Slack decodes only these three entities.
      const text = withinBytes(`${subjectOf(alert)}\n\n${bodyOf(alert)}`, LONGEST_TEXT)
        .replaceAll('&', '&amp;')
        .replaceAll('<', '&lt;')
        .replaceAll('>', '&gt;');
      return { body: jsonLine({ text, mrkdwn: false, unfurl_links: false, unfurl_media: false }) };
    },
    ntfy(alert) {
      const subject = subjectOf(alert);
      const title = isPlainHeader(subject) ? subject : encodedWords(subject).join(' ');
      const { priority, tags } = NTFY[alert.severity];
      return {
        body: withinBytes(bodyOf(alert), LONGEST_TEXT),
        // Proxies rewrite the header `Priority`, which RFC 9218 also defines.
        headers: {
          'content-type': 'text/plain; charset=utf-8',
          'x-title': title,
          'x-priority': priority,
          'x-tags': tags,
        },
      };
    },
    json: (alert) => ({ body: jsonLine(documentOf(alert)) }),
  };

/** The JSON that programs and generic webhooks receive. Its fields are listed so that none is published by accident. */
export function documentOf(alert: Alert): object {
  const { cluster, sender, phase, severity, incident, since, at, title, notes } = alert;
  const problems = alert.problems.map(({ code, severity, text, remedies }) => ({
    code,
    severity,
    text,
    remedies,
  }));
  const texts = { subject: subjectOf(alert), body: bodyOf(alert) };
  return { cluster, sender, phase, severity, incident, since, at, title, problems, notes, ...texts };
}
