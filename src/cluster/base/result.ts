/** Builds the result of a command that does not involve a service owner. */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import { type Advice, messageOf } from '#src/conditions/advise.ts';

export function result(code: ResultCode, message: string | Advice): CommandResult {
  return { code, ...(typeof message === 'string' ? { message } : messageOf(message)), owner: null };
}
