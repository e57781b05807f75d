/** Runs fence agents and accepts their results only while the coordinator's view is confirmed. See StallCheck. */
import type { Commands } from '#src/base/ports.ts';

/**
 * Wraps the commands so that each waits for `confirmed` before it starts and before it returns. If the view is
 * abandoned during a wait, the fence is canceled first, which also discards the command or its outcome.
 */
export function confirmedCommands(commands: Commands, confirmed: () => Promise<void> | undefined): Commands {
  return {
    ...commands,
    async run(command, cancel) {
      await confirmed();
      const outcome = await commands.run(command, cancel);
      await confirmed();
      return outcome;
    },
  };
}
