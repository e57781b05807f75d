/** Tracks pending operator commands that this node forwarded to the coordinator, so that its status can show them. */
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { commandText } from './queue.ts';

export interface ForwardedCommands {
  /** Lists the command in `waits` until `result` settles. */
  track(command: ServiceCommand, result: Promise<CommandResult>): Promise<CommandResult>;
  waits(): readonly Condition[];
}

export function createForwardedCommands(clock: Clock): ForwardedCommands {
  const pending = new Map<
    Promise<CommandResult>,
    { readonly command: ServiceCommand; readonly since: Millis }
  >();
  return {
    track(command, result) {
      pending.set(result, { command, since: clock.wall() });
      void result.finally(() => pending.delete(result));
      return result;
    },
    waits: () =>
      [...pending.values()].map(({ command, since }) =>
        condition('command.forwarded', { command: commandText(command), since }),
      ),
  };
}
