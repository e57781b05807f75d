/** Builds the result of a command that does not involve a service owner. */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { ConfigPushResult } from '#src/api/types/config-results.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import { type Advice, messageOf } from '#src/conditions/advise.ts';

/** A member also lacks an active view while another node joins or leaves. */
export const NO_VIEW =
  'the membership is changing, or this node has not joined yet. Try again, or see picket status';

export function result(code: ResultCode, message: string | Advice): CommandResult {
  return { code, ...(typeof message === 'string' ? { message } : messageOf(message)), owner: null };
}

export function noSuchNode(name: string | undefined): CommandResult {
  return result('NODE', `there is no node ${name} in cluster.xml`);
}

export function pushResult(
  code: ResultCode,
  message: string,
  problems: readonly string[] = [],
): ConfigPushResult {
  return { ok: code === 'SUCCESS', code, message, problems };
}
