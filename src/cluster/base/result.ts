/** The result of a command that is not about the owner of a service. */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import { type Advice, messageOf } from '#src/conditions/advise.ts';

export function result(code: ResultCode, message: string | Advice): CommandResult {
  return { code, ...(typeof message === 'string' ? { message } : messageOf(message)), owner: null };
}
