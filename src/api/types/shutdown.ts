/** The request of `picket shutdown`. */
import { discardDeleted, operatorName } from './commands.ts';
import { count, type Fields, flag, optional } from './schema.ts';

export type ShutdownCommand = Fields<typeof shutdownFields>;
export const shutdownFields = {
  who: optional(operatorName),
  poweroff: optional(flag('Power off the hosts afterward')),
  within: optional(count('Time after which guests are destroyed, in ms', 86_400_000)),
  wait: optional(flag('Respond only when this daemon is about to exit, or the shutdown needs an operator')),
  force: discardDeleted,
};
