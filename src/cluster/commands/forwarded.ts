/** Operators' commands that this node passed on to the coordinator and that are not answered yet, for its status. */

import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import { commandText } from './queue.ts';

export interface ForwardedCommands {
  /** Lists the command in `waits` until `result` is there. */
  track(command: ServiceCommand, result: Promise<CommandResult>): Promise<CommandResult>;
  waits(): readonly Condition[];
}

export function createForwardedCommands(clock: Clock): ForwardedCommands {
  const asked = new Map<
    Promise<CommandResult>,
    { readonly command: ServiceCommand; readonly since: Millis }
  >();
  return {
    track(command, result) {
      asked.set(result, { command, since: clock.wall() });
      void result.finally(() => asked.delete(result));
      return result;
    },
    waits: () =>
      [...asked.values()].map(({ command, since }) =>
        condition('command.forwarded', { command: commandText(command), since }),
      ),
  };
}
