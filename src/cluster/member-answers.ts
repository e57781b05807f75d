/** Answers what other members ask of this node, whether or not it coordinates. */
import {
  DOCTOR_QUESTION,
  LOCKSPACES_QUESTION,
  type MemberQuestion,
  REPORT_QUESTION,
  USE_DATA_QUESTION,
} from '#src/cluster/base/member-questions.ts';
import type { DrbdController } from '#src/cluster/drbd/controller.ts';
import type { GuestManager } from '#src/cluster/guests/manager.ts';
import type { LockspaceOrder } from '#src/cluster/lockspaces/orders.ts';
import type { ReportDesk } from '#src/cluster/report/desk.ts';
import type { NodeDoctor } from './node-doctor.ts';
import type { NodeLockspaces } from './node-lockspaces.ts';

export interface Answering {
  readonly drbd: Pick<DrbdController, 'decided'>;
  readonly guests: Pick<GuestManager, 'answer'>;
  readonly doctor: Pick<NodeDoctor, 'answer'>;
  readonly report: Pick<ReportDesk, 'answer'>;
}

export async function answerMember(
  { drbd, guests, doctor, report }: Answering,
  lockspaces: Pick<NodeLockspaces, 'answer'>,
  question: MemberQuestion,
  argument: unknown,
): Promise<object> {
  if (question === USE_DATA_QUESTION) return drbd.decided(argument);
  if (question === REPORT_QUESTION) return report.answer(argument);
  // Only the coordinator asks, and only members hold the key.
  if (question === LOCKSPACES_QUESTION) return lockspaces.answer(argument as LockspaceOrder);
  if (question === DOCTOR_QUESTION) return doctor.answer();
  return guests.answer(question, argument);
}
