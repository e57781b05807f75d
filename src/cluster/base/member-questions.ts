/**
 * Queries that any member answers locally, whether or not it is the coordinator. They are sent as forwarded commands.
 */

/** See fence-tests.ts. */
export type FenceQuestion = 'fence-test-from-here' | 'who-are-you';
/** See guests/commands.ts. */
const GUEST_QUESTIONS = ['guests-here', 'guests-fit-here', 'guest-devices'] as const;
export type GuestQuestion = (typeof GUEST_QUESTIONS)[number];
/** Asks whether a guest is running on that member, regardless of who started it. See guests/manager.ts. */
export const RUNNING_QUESTION = 'guest-runs-here';
/** Asks for the text of a guest's definition; see guests/text-store.ts. */
export const DEFINITION_QUESTION = 'guest-definition';
/** Asks a member to store a guest's definition or other state; see guests/peers.ts. */
export const STORE_QUESTION = 'guest-store';
/** Asks a member to record its changes to a guest now; see guests/peers.ts. */
export const SYNC_QUESTION = 'guest-sync';
/** Asks which disks are in use on that member; see disks/survey.ts. */
export const DISKS_QUESTION = 'disk-users';
/** Passes an operator's decision about DRBD data to the node that has the copy; see drbd/use-data.ts. */
export const USE_DATA_QUESTION = 'drbd-use-data';
/** Asks a member to mark its DRBD copies as Outdated; see drbd/outdate.ts. */
export const OUTDATE_QUESTION = 'drbd-outdate';
/** Asks a member to test whether it is cut off from its clients; see drbd/live-peer.ts. */
export const CUT_OFF_QUESTION = 'cut-off';
/** Asks a member to have the sender fenced, so that its services can fail over; see drbd/claim-requests.ts. */
export const YIELD_QUESTION = 'drbd-yield';
/** Asks for the kernel's state of the member's DRBD resources; see drbd/replication.ts. */
export const REPLICATION_QUESTION = 'drbd-state';
/** Asks a member to perform a lockspace operation; see lockspaces/orders.ts. */
export const LOCKSPACES_QUESTION = 'lockspaces';
/** Asks for the health of the member and its host; see diagnostics/doctor.ts. */
export const DOCTOR_QUESTION = 'doctor';
/** Asks a member to check the fence devices now; see diagnostics/doctor.ts. */
export const DEVICES_QUESTION = 'check-devices';
/** Asks a member to perform a step of a port test; see health/port-tests.ts. */
export const PORTS_QUESTION = 'ports';
/** Asks a member to collect its part of a report and return it in chunks; see report/exchange.ts. */
export const REPORT_QUESTION = 'report';

const MEMBER_QUESTIONS = [
  ...(['fence-test-from-here', 'who-are-you', ...GUEST_QUESTIONS] as const),
  ...([RUNNING_QUESTION, DEFINITION_QUESTION, STORE_QUESTION, SYNC_QUESTION, USE_DATA_QUESTION] as const),
  ...([LOCKSPACES_QUESTION, DOCTOR_QUESTION, DEVICES_QUESTION, PORTS_QUESTION, REPORT_QUESTION] as const),
  DISKS_QUESTION,
  OUTDATE_QUESTION,
  CUT_OFF_QUESTION,
  YIELD_QUESTION,
  REPLICATION_QUESTION,
] as const;
export type MemberQuestion = (typeof MEMBER_QUESTIONS)[number];

export function isGuestQuestion(command: string): command is GuestQuestion {
  return GUEST_QUESTIONS.some((question) => question === command);
}

export function isMemberQuestion(command: string): command is MemberQuestion {
  return MEMBER_QUESTIONS.some((question) => question === command);
}
