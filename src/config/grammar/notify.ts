/** The grammar of `<notify>` and `<alert>`: where events and alerts are sent. */

import { DAY, SECOND } from '#src/base/duration.ts';
import { choice, element, may, must, NAME, PATH, TEXT, time } from './rules.ts';

export const NOTIFY = element({
  program: may(PATH),
  url: may(TEXT),
  events: must(TEXT),
  timeout: may(time(SECOND, 60 * SECOND)),
});

export const ALERT_FORMATS = ['slack', 'ntfy', 'json'] as const;
export const ALERT_SEVERITIES = ['warning', 'critical'] as const;

export const ALERT = element({
  name: may(NAME),
  mail: may(TEXT),
  from: may(TEXT),
  url: may(TEXT),
  format: may(choice(...ALERT_FORMATS)),
  token: may(TEXT),
  program: may(PATH),
  severity: may(choice(...ALERT_SEVERITIES)),
  remind: may(time(0, 7 * DAY)),
  ping: may(TEXT),
  interval: may(time(10 * SECOND, DAY)),
  timeout: may(time(SECOND, 60 * SECOND)),
});
