/** Runs a program or sends an HTTP request once, for both `<alert>` and `<notify>`, and explains a failure. */
import type { CommandOutcome, Commands, Millis, PostOutcome, Webhooks } from '#src/base/ports.ts';
import { escapeControls, oneLine } from '#src/base/safe-text.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import type { DeliveryFailure } from '#src/reporting/alerts/alert.ts';

export interface ChannelPorts {
  readonly commands: Pick<Commands, 'run'>;
  /** Absent in environments that have only the cluster network. */
  readonly webhooks?: Webhooks;
}

export interface ChannelFailure extends DeliveryFailure {
  /** A lowercase instruction for the operator of the sending node. */
  readonly remedy: string;
}

export type Delivery = Promise<ChannelFailure | undefined>;

/** The document as one line of JSON. */
export function jsonLine(document: object): string {
  return escapeControls(`${JSON.stringify(document)}\n`);
}

/** The complete environment of a program. */
export function environmentWith(
  variables: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  // Agent output is arbitrary, but a variable cannot contain NUL, and scripts pass the value on to terminals and email.
  const clean = Object.entries(variables).map(([name, value]) => [name, oneLine(value)] as const);
  return { PATH: USUAL_PATH, LC_ALL: 'C', ...Object.fromEntries(clean) };
}

/** The program's output is not reported, because it may contain a secret. */
export async function runProgram(
  { commands }: ChannelPorts,
  { target, timeout }: { readonly target: string; readonly timeout: Millis },
  variables: Readonly<Record<string, string>>,
  document: object,
): Delivery {
  const env = environmentWith(variables);
  const outcome = await commands.run({ file: target, args: [], env, input: jsonLine(document), timeout });
  const message = commandProblem('the program', outcome, timeout);
  if (message === undefined) return undefined;
  const remedy =
    outcome.kind === 'not-started'
      ? `install ${target} on every node, and make it executable`
      : `run ${target} manually to see its output`;
  return { message, retry: outcome.kind !== 'not-started', remedy };
}

export function commandProblem(
  subject: string,
  outcome: CommandOutcome,
  timeout: Millis,
): string | undefined {
  switch (outcome.kind) {
    case 'exited':
      return outcome.code === 0 ? undefined : `${subject} exited with code ${outcome.code}`;
    case 'signalled':
      return `${subject} was killed by ${outcome.signal}`;
    case 'timed-out':
      return `${subject} timed out after ${timeout / 1000} s and was killed`;
    case 'cancelled':
      return `${subject} was canceled`;
    case 'not-started':
      return outcome.reason;
  }
}

export async function request(
  { webhooks }: ChannelPorts,
  send: (webhooks: Webhooks) => Promise<PostOutcome>,
): Delivery {
  if (webhooks === undefined)
    return {
      message: 'webhooks are not available in this environment',
      retry: false,
      remedy: 'use a program',
    };
  const outcome = await send(webhooks);
  if (outcome.kind === 'failed')
    return { message: outcome.reason, retry: true, remedy: connectionRemedy(outcome.reason) };
  const { status } = outcome;
  if (status >= 200 && status < 300) return undefined;
  const retry = status >= 500 || status === 429;
  return { message: `the server returned HTTP status ${status}`, retry, remedy: statusRemedy(status) };
}

/** `systemError` is the text of Node.js or OpenSSL. */
function connectionRemedy(systemError: string): string {
  if (/certificate/i.test(systemError))
    return "renew the server's certificate, or set NODE_EXTRA_CA_CERTS for picket.service to the file of its CA";
  return "verify the server's name and port, and that the node's DNS and firewall allow the connection";
}

function statusRemedy(status: number): string {
  if (status >= 500) return 'check the server, or try again later';
  if (status === 429) return 'wait until the rate limit of the server has expired';
  if (status < 400) return 'set the final URL with picket config edit, because redirects are not followed';
  if (status === 401 || status === 403) return 'correct the URL or the access token with picket config edit';
  if (status === 404 || status === 410)
    return 'verify that the webhook still exists, and correct its URL with picket config edit';
  return 'correct the URL or the format with picket config edit';
}
