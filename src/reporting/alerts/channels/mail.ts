/** Sends an alert as mail through the host's sendmail, which queues and retries it. */

import { checksum } from '#src/base/checksum.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { quotedOutput } from '#src/base/secrets/quoted-output.ts';
import { INSTALL_SENDMAIL, SENDMAIL } from '#src/config/alert-targets.ts';
import type { AlertTarget } from '#src/config/model.ts';
import type { Alert } from '#src/reporting/alerts/alert.ts';
import { bodyOf, encodedWords, isPlainHeader, subjectOf } from './text.ts';
import { type ChannelPorts, commandProblem, type Delivery, environmentWith } from './transport.ts';

/** The limit of RFC 5322. */
const LONGEST_LINE = 998;
const LONGEST_ERROR = 200;
/** The exit codes of sysexits.h for wrong usage, an unknown user or host, missing permission and a wrong configuration. */
const PERMANENT: ReadonlySet<number> = new Set([64, 67, 68, 77, 78]);

export async function sendMail({ commands }: ChannelPorts, target: AlertTarget, alert: Alert): Delivery {
  const { from, timeout } = target;
  // With -t, the recipients are read from the header. With -i, a line with a single dot does not end the message.
  const args = ['-t', '-i', ...(from === undefined ? [] : ['-f', from])];
  const input = messageOf(target, alert);
  const outcome = await commands.run({ file: SENDMAIL, args, env: environmentWith({}), input, timeout });
  const problem = commandProblem('sendmail', outcome, timeout);
  if (problem === undefined) return undefined;
  if (outcome.kind === 'not-started') {
    const message = outcome.missing ? `${SENDMAIL} does not exist` : problem;
    return { message, retry: !outcome.missing, remedy: INSTALL_SENDMAIL };
  }
  const error = abridgedOutput(oneLine(outcome.stderr).trim(), LONGEST_ERROR);
  return {
    message: error === '' ? problem : `${problem}: ${quotedOutput(error)}`,
    retry: outcome.kind !== 'exited' || !PERMANENT.has(outcome.code),
    remedy: "check the configuration and the log of the node's mail server",
  };
}

/** Without `from`, sendmail adds that header, because only the mail server has the host's mail domain. */
function messageOf({ name, target, from }: AlertTarget, alert: Alert): string {
  const { cluster, sender, incident, phase, at } = alert;
  const subject = subjectOf(alert);
  const body = `${bodyOf(alert)}\n`;
  const isPlain = /^[ -~\n]*$/.test(body) && body.split('\n').every(({ length }) => length <= LONGEST_LINE);
  // No message has this ID. If the first alert had it, a mail server could drop another node's first alert as a duplicate.
  const thread = messageId(cluster, incident);
  const headers = [
    ...(from === undefined ? [] : [`From: Picket <${from}>`]),
    `To: ${target.replaceAll(' ', ',\n ')}`,
    `Subject: ${isPlainHeader(subject) ? folded(subject) : encodedWords(subject).join('\n ')}`,
    `Date: ${new Date(at).toUTCString().replace('GMT', '+0000')}`,
    `Message-ID: ${messageId(cluster, incident, sender, name, phase, String(at))}`,
    ...(phase === 'test' ? [] : [`In-Reply-To: ${thread}`, `References: ${thread}`]),
    'Auto-Submitted: auto-generated',
    'MIME-Version: 1.0',
    'Content-Type: text/plain; charset=utf-8',
    `Content-Transfer-Encoding: ${isPlain ? '7bit' : 'base64'}`,
  ];
  return `${headers.join('\n')}\n\n${isPlain ? body : base64Lines(body)}`;
}

/** Breaks a header before spaces, so that its lines stay within 78 characters unless a word is longer. */
function folded(text: string): string {
  return text.replace(/(?=.{69})(.{0,67}\S)(?= )/g, '$1\n');
}

function base64Lines(text: string): string {
  return Buffer.from(text.replaceAll('\n', '\r\n'))
    .toString('base64')
    .replace(/.{1,76}/g, '$&\n');
}

function messageId(...parts: readonly string[]): string {
  return `<${checksum(parts.join('\n')).slice(0, 32)}@picket.invalid>`;
}
