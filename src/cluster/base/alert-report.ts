/** What the members exchange in order to send each alert once. New fields must be optional. */
import {
  flag,
  type Infer,
  list,
  number,
  object,
  oneOf,
  optional,
  record,
  text,
} from '#src/api/types/schema.ts';

export type Problem = Infer<typeof Problem>;
export const Problem = object({
  /** Identifies the problem regardless of the figures in its text. */
  id: text(),
  code: text(),
  severity: oneOf(['critical', 'warning']),
  text: text(),
  remedies: list(text()),
  /** The service, resource, link or node that is affected; empty if there is none. */
  subject: text(),
  /** A lower rank is more likely to be the cause of other problems. */
  rank: number(),
  /** When the member first detected the problem, in wall-clock ms. */
  since: number(),
  /** The problem has lasted long enough for an alert. */
  isSettled: flag(),
  /** Planned work or a normal transition explains the problem. */
  isExpected: flag(),
  /** The problem is a past outage, and is listed only because a target has not received it yet. */
  isOver: optional(flag()),
});

/** What a target has received. */
export type Announced = Infer<typeof Announced>;
const Announced = object({
  /** The higher value is the later alert, even if the clocks of the senders differ. */
  order: number(),
  /** When the last alert was sent, in wall-clock ms. */
  at: number(),
  severity: oneOf(['critical', 'warning', 'ok']),
  incident: text(),
  since: number(),
  /** The problems that the alerts of the open incident have reported. */
  ids: list(text()),
  /** The outages that any alert has reported, also in earlier incidents. */
  outages: optional(list(text())),
  /** The number of recent alerts that only added problems. */
  additions: number(),
  /** The number of recent alerts that raised the severity. */
  rises: number(),
});

/** The keys are those of `keyOf` in reporting/alerts/store.ts. */
export const Announcements = record(Announced);

export type AlertReport = Infer<typeof AlertReport>;
export const AlertReport = object({
  problems: list(Problem),
  announced: Announcements,
  /** Why the member cannot deliver, by the name of the target. */
  failures: record(text()),
});
