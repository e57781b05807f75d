/** What each kind of target receives for an alert, and how a failed delivery is explained. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Command, CommandOutcome, PostOutcome } from '#src/base/ports.ts';
import type { AlertTarget } from '#src/config/model.ts';
import type { Alert } from '#src/reporting/alerts/alert.ts';
import { deliver } from '#src/reporting/alerts/channels/deliver.ts';
import { bodyOf, subjectOf } from '#src/reporting/alerts/channels/text.ts';
import { ALERT, alertTarget } from './sample-alert.ts';

const MAIL = alertTarget('mail', 'a@example.com root');
const URL = 'https://hooks.example.com/secret';

async function sent(
  target: AlertTarget,
  alert: Alert,
  outcome: CommandOutcome = { kind: 'exited', code: 0, stdout: '', stderr: '' },
  response: PostOutcome = { kind: 'answered', status: 200 },
) {
  const seen: { body: string; headers: Record<string, string>; command?: Command } = {
    body: '',
    headers: {},
  };
  const failure = await deliver(
    {
      commands: {
        async run(command) {
          Object.assign(seen, { command, body: command.input });
          return outcome;
        },
      },
      webhooks: {
        get: async () => response,
        async post(_url, body, _timeout, headers) {
          Object.assign(seen, { body, headers });
          return response;
        },
      },
    },
    target,
    alert,
  );
  return { ...seen, failure };
}

/** Decodes each encoded word separately, as RFC 2047 requires. */
function decoded(header: string): string {
  return header.replace(/=\?UTF-8\?B\?([^?]*)\?=(?:\s+(?==\?))?/g, (_word, data: string) =>
    Buffer.from(data, 'base64').toString(),
  );
}

function parseMail(text: string): { readonly headers: ReadonlyMap<string, string>; readonly body: string } {
  const end = text.indexOf('\n\n');
  const lines = text.slice(0, end).replaceAll('\n ', ' ').split('\n');
  const headers = new Map(lines.map((line) => [line.split(':')[0] ?? '', line.slice(line.indexOf(':') + 2)]));
  expect(headers.size).toBe(lines.length);
  const body = text.slice(end + 2);
  const isEncoded = headers.get('Content-Transfer-Encoding') === 'base64';
  return {
    headers,
    body: isEncoded ? Buffer.from(body, 'base64').toString().replaceAll('\r\n', '\n') : body,
  };
}

test('a mail has the cause and the remedies, and its recipients are not arguments', async () => {
  const { command, body } = await sent({ ...MAIL, from: 'picket@example.com' }, ALERT);
  expect([command?.file, ...(command?.args ?? [])].join(' ')).toBe(
    '/usr/sbin/sendmail -t -i -f picket@example.com',
  );
  expect(body.replace(/<\w{32}@/g, '<ID@')).toBe(`From: Picket <picket@example.com>
To: a@example.com,
 root
Subject: [shop] CRITICAL: Cannot fence n1
Date: Sat, 21 Nov 2026 02:13:18 +0000
Message-ID: <ID@picket.invalid>
In-Reply-To: <ID@picket.invalid>
References: <ID@picket.invalid>
Auto-Submitted: auto-generated
MIME-Version: 1.0
Content-Type: text/plain; charset=utf-8
Content-Transfer-Encoding: 7bit

CRITICAL  Cannot fence n1: its BMC rejected the password
  Fix: correct the password with: picket config edit
  Or:  run: picket confirm-down n1

vm:db is running on n2.

Sent by n2 of the cluster shop at 2026-11-21 02:13:18 UTC. The incident began at 2026-11-21 02:13:08 UTC.
`);
});

test('the mails of an incident form a thread, even if different nodes send them', async () => {
  const alerts: Alert[] = [
    ALERT,
    { ...ALERT, sender: 'n1' },
    { ...ALERT, phase: 'cleared' },
    { ...ALERT, incident: '1' },
  ];
  const mails = await Promise.all(
    alerts.map(async (alert) => parseMail((await sent(MAIL, alert)).body).headers),
  );
  const threads = mails.map((headers) => headers.get('References'));
  expect(threads.map((thread) => thread === threads[0])).toEqual([true, true, true, false]);
  expect(new Set(mails.map((headers) => headers.get('Message-ID'))).size).toBe(4);
});

test('the fields of the JSON and the variables of a program are stable', async () => {
  const { body, command } = await sent(alertTarget('program', '/bin/page'), ALERT);
  expect(JSON.parse(body)).toEqual({
    ...ALERT,
    subject: '[shop] CRITICAL: Cannot fence n1',
    body: bodyOf(ALERT),
  });
  expect((await sent(alertTarget('json', URL), ALERT)).body).toBe(body);
  expect(command?.env).toMatchObject({
    PICKET_CLUSTER: 'shop',
    PICKET_SENDER: 'n2',
    PICKET_PHASE: 'began',
    PICKET_SEVERITY: 'critical',
    PICKET_INCIDENT: '1795227188123-2',
    PICKET_SUBJECT: '[shop] CRITICAL: Cannot fence n1',
    PICKET_MESSAGE: expect.stringContaining('picket confirm-down n1'),
  });
});

test.each<[CommandOutcome, string, boolean]>([
  [{ kind: 'not-started', reason: 'ENOENT', missing: true }, '/usr/sbin/sendmail does not exist', false],
  [
    { kind: 'exited', code: 75, stdout: '', stderr: 'no\nspace\n' },
    'sendmail exited with code 75: “no space”',
    true,
  ],
  [{ kind: 'exited', code: 78, stdout: '', stderr: '' }, 'sendmail exited with code 78', false],
  [{ kind: 'timed-out', stdout: '', stderr: '' }, 'sendmail timed out after 60 s and was killed', true],
])('a failure of sendmail is explained: %j', async (outcome, message, retry) => {
  expect((await sent(MAIL, ALERT, outcome)).failure).toMatchObject({ message, retry });
});

test.each([
  [301, false, 'redirects are not followed'],
  [401, false, 'access token'],
  [410, false, 'still exists'],
  [429, true, 'rate limit'],
  [503, true, 'try again later'],
])('HTTP status %i has a remedy', async (status, retry, remedy) => {
  const { failure } = await sent(alertTarget('slack', URL), ALERT, undefined, { kind: 'answered', status });
  expect(failure).toMatchObject({ retry, remedy: expect.stringContaining(remedy) });
});

const hostile = fc
  .array(
    fc.oneof(
      fc.constantFrom(
        ...[
          '\r\nBcc: x@example.com',
          '\n\n',
          '\n.\n',
          '\0',
          '\u001b[31m',
          '\u202e',
          '\u2028',
          '\ud83d',
          '😀',
          'ü',
        ],
        ...[
          '=?UTF-8?B?QQ==?=',
          '<!channel>',
          '<https://example.com|x>',
          '&amp;',
          '*x*',
          '"}',
          '$&',
          '  ',
          ' ',
        ],
        ...['x'.repeat(1_200), 'word '.repeat(20), '😀'.repeat(1_100)],
      ),
      fc.string(),
    ),
    { maxLength: 5 },
  )
  .map((parts) => parts.join(''));

const hostileAlert = fc.tuple(hostile, hostile, hostile, hostile, hostile).map(
  ([name, title, text, remedy, note]): Alert => ({
    ...ALERT,
    cluster: name,
    sender: name,
    title,
    problems: [{ code: 'service.down', severity: 'critical', text, remedies: [remedy] }],
    notes: [note],
  }),
);

/** Whether `shown` is the text or its truncated beginning. */
const isText = (shown: string, text: string): boolean =>
  shown === text || (shown.endsWith('…') && text.startsWith(shown.slice(0, -1)));

test('names and messages stay text in every format', async () => {
  const usual = [...parseMail((await sent(MAIL, ALERT)).body).headers.keys()];
  await fc.assert(
    fc.property(hostileAlert, async (alert) => {
      const [subject, text] = [subjectOf(alert), bodyOf(alert)];
      expect(`${subject}${text}`).not.toMatch(/(?!\n)[\p{Cc}\p{Cs}\u2028\u202e]/u);
      expect(`${subject}\n${text}`.split('\n')).toHaveLength(7);

      const raw = (await sent(MAIL, alert)).body;
      const mail = parseMail(raw);
      expect(raw.split('\n').filter((line) => !/^[ -~]{0,998}$/.test(line))).toEqual([]);
      expect(raw.split('\n\n')[0]).not.toMatch(/^ +$|^(?=.*=\?).{77}/m);
      expect([...mail.headers.keys()]).toEqual(usual);
      expect([decoded(mail.headers.get('Subject') ?? ''), mail.body]).toEqual([subject, `${text}\n`]);

      const slack = JSON.parse((await sent(alertTarget('slack', URL), alert)).body) as { text: string };
      expect(slack).toMatchObject({
        mrkdwn: false,
        text: expect.not.stringMatching(/[<>]|&(?!amp;|lt;|gt;)/),
      });
      const shown = slack.text.replaceAll('&lt;', '<').replaceAll('&gt;', '>').replaceAll('&amp;', '&');
      expect(isText(shown, `${subject}\n\n${text}`) && shown.length <= 4_000).toBe(true);

      const ntfy = await sent(alertTarget('ntfy', URL), alert);
      expect(ntfy.headers['x-title']).toMatch(/^[ -~]+$/);
      expect(decoded(ntfy.headers['x-title'] ?? '')).toBe(subject);
      expect(
        isText(ntfy.body, text) && ntfy.body.isWellFormed() && Buffer.byteLength(ntfy.body) < 4_096,
      ).toBe(true);

      const { body, command } = await sent(alertTarget('program', '/bin/page'), alert);
      expect(body).toMatch(/^\P{Cc}+\n$/u);
      expect(JSON.parse(body)).toMatchObject(alert);
      expect(Object.values(command?.env ?? {}).join('')).not.toMatch(/\p{Cc}/u);
    }),
    { numRuns: 200 },
  );
});
