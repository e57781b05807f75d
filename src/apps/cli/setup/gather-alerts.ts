/** Determines the recipients of a new cluster's alerts. */
import { readAddresses } from '#src/config/alerts.ts';
import { type Asker, askFor, valid } from './ask.ts';
import type { InitOptions } from './options.ts';

export async function gatherAlertMail(
  { alertMail }: InitOptions,
  asker: Asker | undefined,
): Promise<string | undefined> {
  if (alertMail !== undefined) return valid<string>(readAddresses(alertMail.join(' ')), '--alert-mail');
  if (asker === undefined) return undefined;
  const question =
    'Email address for alerts (needs sendmail; press Enter for none, or to add Slack or ntfy later)';
  const answer = await askFor<string>(asker, question, undefined, (text) =>
    text === '' ? '' : readAddresses(text),
  );
  return answer === '' ? undefined : answer;
}
