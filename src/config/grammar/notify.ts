/** The grammar of `<notify>`: where event notifications are sent. */
import { element, may, must, PATH, TEXT, time } from './rules.ts';

const SECOND = 1000;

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
