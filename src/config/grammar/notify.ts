/** The grammar of `<notify>` and `<alert>`: where events and alerts are sent. */
import { choice, element, may, must, NAME, PATH, TEXT, time } from './rules.ts';

const SECOND = 1000;
const DAY = 86_400 * SECOND;

export const NOTIFY = element({
  program: may(PATH, 'A program to run for each event. It receives the event as JSON on standard input.'),
  url: may(
    TEXT,
    'An `http://` or `https://` URL that receives each event as JSON in a POST request. Use either this or `program`.',
  ),
  events: must(
    TEXT,
    'Event names separated by spaces. `fence.*` matches all events with that prefix, and `*` matches all events.',
  ),
  timeout: may(time(SECOND, 60 * SECOND), 'The timeout for one notification.', '10s'),
});

export const ALERT_FORMATS = ['slack', 'ntfy', 'json'] as const;
export const ALERT_SEVERITIES = ['warning', 'critical'] as const;

export const ALERT = element({
  name: may(NAME, 'The name of the target in messages and commands.', 'its kind, such as `mail` or `slack`'),
  mail: may(
    TEXT,
    "Email addresses, separated by spaces. The mail is sent with the host's `/usr/sbin/sendmail`.",
  ),
  from: may(TEXT, 'With `mail`, the address of the sender.', 'set by the mail server'),
  url: may(TEXT, 'An `http://` or `https://` URL that receives each alert in a POST request.'),
  format: may(choice(...ALERT_FORMATS), 'The format that `url` expects. It is required with `url`.'),
  token: may(TEXT, 'With `url`, an access token, which is sent as `Authorization: Bearer`.'),
  program: may(PATH, 'A program to run for each alert. It receives the alert as JSON on standard input.'),
  severity: may(choice(...ALERT_SEVERITIES), 'The lowest severity that is sent.', 'warning'),
  remind: may(
    time(0, 7 * DAY),
    'The interval of reminders while a problem persists. `0` disables them.',
    '24h',
  ),
  ping: may(TEXT, "The URL of a dead man's switch, which receives a GET request periodically."),
  interval: may(time(10 * SECOND, DAY), 'With `ping`, the time between two requests.', '1min'),
  timeout: may(time(SECOND, 60 * SECOND), 'The timeout for one delivery.', '10s'),
});
